// The first thing that a person reads: is all well, and if not, what is the worst?

import { html, sentence, sign } from "./dom.js";
import { keyOf } from "./events.js";
import { capital, clock, counted, listed } from "./format.js";
import { leaderOf, levelOf, Refusal, titleOf } from "./views.js";

/** @import { Cluster, ClusterEvent, Present } from "./views.js" */
/** @import { Problem } from "./problems.js" */

/**
 * @typedef {object} Verdict
 * @property {import("./dom.js").Level} level
 * @property {string} headline
 * @property {string} detail
 * @property {boolean} [isBlind] This node cannot tell how the cluster is now.
 * @property {ClusterEvent} [failover] The event that explains this state.
 */

const SERVING = ["running", "streaming", "in archive recovery"];

/**
 * @param {unknown} error
 * @param {Present | null} last What the node said last.
 * @returns {Verdict}
 */
export function judgeSilence(error, last) {
    const name = last?.state.name ?? "This node";
    const age = last ? ` The information below is from ${clock(last.state.time_ms)}.` : "";
    const why = error instanceof Refusal
        ? `${capital(error.message.trim())}.`
        : "Its daemon is down, or your browser cannot reach it. The rest of the cluster may be healthy.";
    const headline = `${name} ${error instanceof Refusal ? "refused the request" : "is not responding"}`;
    return { level: "wrong", headline, detail: why + age, isBlind: true };
}

/**
 * A node without a majority cannot tell whether the others are down, or have a primary.
 * @param {Present} present
 * @returns {Verdict | null}
 */
function judgeMajority({ cluster, state }) {
    const voters = state.members.filter((member) => member.voter);
    const missing = voters.filter((member) => !member.fresh && member.name !== state.name);
    const heard = voters.length - missing.length;
    /* A lease that runs proves that no other node is the primary. */
    if (voters.length === 0 || 2 * heard > voters.length || state.lease.runs) {
        return null;
    }
    const leader = leaderOf(cluster);
    const title = titleOf(cluster);
    const [names, are, them] = [listed(missing.map(({ name }) => name)), ...missing.length === 1 ? ["is", "it"] : ["are", "them"]];
    const reach = `${state.name} reaches only ${heard} of ${counted(voters.length, "voter")}, so it has no quorum.`;
    /* In a pause, or with failsafe_mode, a primary needs no majority. */
    if (leader && SERVING.includes(leader.state) && cluster.forecast?.state !== "no_primary") {
        return {
            level: "wrong",
            headline: `${state.name} has no quorum`,
            detail: `${reach} The ${title} ${leader.name} is still running. Start ${names}, or fix the network.`,
            isBlind: true,
        };
    }
    const stopped = title === "primary" ? ", and writes have stopped" : "";
    const isSelf = leader?.name === state.name;
    const server = leader?.state === "suspended" ? "suspended, and its clients are waiting" : leader?.state;
    return {
        level: "wrong",
        headline: isSelf && stopped
            ? `No primary is reachable, and writes to ${state.name} have stopped`
            : `No ${title} is reachable from ${state.name}`,
        detail: `${reach}${isSelf ? ` Its PostgreSQL is ${server}.` : ""} ` +
            `If ${names} ${are} down, there is no ${title}${stopped}: start ${them}. ` +
            `Otherwise fix the network. Another node may be the ${title}, and this page may be out of date.`,
        isBlind: true,
    };
}

/**
 * The last change of primary, if it was a failover and the node that it replaced is still down.
 * @param {Present} present
 * @param {ClusterEvent[]} events The newest one first.
 */
function findFailover({ cluster, state }, events) {
    const change = events.find(({ kind }) => kind === "change");
    const old = cluster.members.find(({ name }) => name === change?.from);
    const heardAgoMs = state.members.find(({ name }) => name === old?.name)?.heard_ago_ms ?? Infinity;
    return change && change.epoch === state.epoch.number && change.to === leaderOf(cluster)?.name &&
        change.cause !== "switchover" && old?.state === "unknown" && state.time_ms - heardAgoMs <= change.time_ms
        ? change
        : undefined;
}

/**
 * @param {Cluster} cluster
 * @param {Problem[]} problems The worst one first, and at least one.
 * @param {ClusterEvent | undefined} failover
 * @returns {Verdict}
 */
function judgeProblems(cluster, problems, failover) {
    const worst = problems[0];
    const count = counted(problems.length, "problem needs", "problems need");
    const headline = worst.headline ?? `${leaderOf(cluster)?.name} is the ${titleOf(cluster)}, and ${count} attention`;
    const detail = worst.headline ? capital(worst.text) : `${worst.subject}: ${worst.text}`;
    if (!failover) {
        return { level: worst.level, headline, detail };
    }
    const tookOver = `${failover.from} is down, and ${failover.to} took over`;
    /* Lost commits, a pause and an outage matter more than how the primary got there. */
    return worst.headline && worst.code !== "failover_impossible"
        ? { level: worst.level, headline, detail: `${tookOver}. ${detail}`, failover }
        : { level: worst.level, headline: tookOver, detail, failover };
}

/**
 * @param {Present} present
 * @param {Problem[]} problems The worst one first.
 * @param {ClusterEvent[]} events The newest one first.
 * @returns {Verdict}
 */
export function judge(present, problems, events) {
    const { cluster } = present;
    const leader = leaderOf(cluster);
    const title = titleOf(cluster);
    const cutOff = judgeMajority(present);
    if (cutOff) {
        return cutOff;
    }
    if (!leader) {
        /* Without a leader only the events tell whether this is a standby cluster, which has no writes. */
        const tookWrites = events.some((event) => event.ongoing && !event.standby_cluster);
        const headline = `There is no primary${tookWrites ? ", and writes have stopped" : ""}`;
        return { level: "wrong", headline, detail: capital(cluster.problem ?? "") };
    }
    if (!SERVING.includes(leader.state)) {
        const worst = problems.find(({ subject }) => subject === leader.name) ?? problems[0];
        const stopped = title === "primary" && /stopped|crashed|suspended/.test(leader.state) ? ", and writes have stopped" : "";
        return {
            level: "wrong",
            headline: `The ${title} ${leader.name} is ${leader.state === "unknown" ? "unreachable" : leader.state}${stopped}`,
            detail: worst ? `${worst.subject}: ${worst.text}` : "",
        };
    }
    if (problems.length > 0) {
        return judgeProblems(cluster, problems, findFailover(present, events));
    }
    const unready = cluster.members.filter((member) => levelOf(member) !== "good");
    if (unready.length > 0) {
        return {
            level: "busy",
            headline: `${leader.name} is the ${title}, but not all members are ready`,
            detail: unready.map((member) => `${member.name}: ${member.state}`).join(", "),
        };
    }
    const address = leader.vip ? ` ${leader.name} holds the virtual IP ${leader.vip}.` : "";
    const streaming = cluster.members.filter((member) => member !== leader && member.state === "streaming");
    return {
        level: "good",
        headline: "No problem found",
        detail: `${leader.name} is the ${title}, and ` +
            `${counted(streaming.length, "replica is", "replicas are")} streaming.` + address,
    };
}

/**
 * Links to the pages of the other nodes. A node chooses its own api_url, so only HTTP is taken.
 * @param {Present} present
 */
function otherPages({ cluster, state }) {
    return cluster.members
        .filter((member) => member.name !== state.name && /^https?:\/\//.test(member.api_url))
        .map((member) => html("a", { href: member.api_url.replace(/(\/patroni)?\/?$/, "/ui") },
            `Open ${member.name}`));
}

/**
 * @param {Verdict} verdict
 * @param {Present | null} present
 * @param {Problem[]} problems
 */
export function drawVerdict(verdict, present, problems) {
    const links = verdict.isBlind && present ? otherPages(present) : [];
    if (verdict.failover) {
        const key = keyOf(verdict.failover);
        links.push(html("a", { href: `#${key}`, "data-key": "why", "data-event": key }, "What happened"));
    }
    if (!verdict.isBlind && problems.length > 0) {
        links.push(html("a", { href: "#problems", "data-key": "problems" }, "What to do"));
    }
    return [html("div", `verdict ${verdict.level}`,
        sign(verdict.level),
        html("div", "words", html("h1", "", verdict.headline), html("p", "", ...sentence(verdict.detail))),
        links.length > 0 && html("nav", "", ...links))];
}
