// The first thing that a person reads: is all well, and if not, what is the worst?

import { html, sentence, sign } from "./dom.js";
import { capital, clock, counted } from "./format.js";
import { leaderOf, levelOf, Refusal } from "./views.js";

/** @import { Present } from "./views.js" */
/** @import { Problem } from "./problems.js" */

/**
 * @typedef {object} Verdict
 * @property {import("./dom.js").Level} level
 * @property {string} headline
 * @property {string} detail
 * @property {boolean} [isBlind] This node cannot tell how the cluster is now.
 */

/**
 * @param {unknown} error
 * @param {Present | null} last What the node said last.
 * @returns {Verdict}
 */
export function judgeSilence(error, last) {
    const name = last?.state.name ?? "This node";
    const age = last ? ` What you see below is from ${clock(last.state.time_ms)}.` : "";
    const why = error instanceof Refusal
        ? `${capital(error.message)}.`
        : "Its daemon is down, or your browser cannot reach it. The cluster may be well.";
    const headline = `${name} does not ${error instanceof Refusal ? "show the cluster" : "answer"}`;
    return { level: "wrong", headline, detail: why + age, isBlind: true };
}

/**
 * @param {Present} present
 * @returns {Verdict | null}
 */
function judgeMajority({ cluster, state }) {
    const voters = state.members.filter((member) => member.voter);
    const heard = voters.filter((member) => member.fresh || member.name === state.name).length;
    /* A lease that runs proves that no other node is the primary. */
    if (voters.length === 0 || 2 * heard > voters.length || state.lease.runs) {
        return null;
    }
    const self = cluster.members.find((member) => member.name === state.name);
    return {
        level: "wrong",
        headline: `${state.name} is cut off from the majority`,
        detail: `It hears ${heard} of ${voters.length} voters. The others are down, or they go on ` +
            "without it, so what you see below may be out of date." +
            (self?.state === "suspended" ? " Its PostgreSQL is suspended, and its clients wait." : ""),
        isBlind: true,
    };
}

/**
 * @param {Present} present
 * @param {Problem[]} problems The worst one first.
 * @returns {Verdict}
 */
export function judge(present, problems) {
    const { cluster } = present;
    const leader = leaderOf(cluster);
    const worst = problems[0];
    const detail = worst ? `${worst.subject}: ${worst.text}` : "";
    const cutOff = judgeMajority(present);
    if (cutOff) {
        return cutOff;
    }
    if (!leader) {
        return { level: "wrong", headline: "There is no primary", detail: capital(cluster.problem ?? "") };
    }
    const title = leader.role === "leader" ? "primary" : "standby leader";
    if (!["running", "streaming", "in archive recovery"].includes(leader.state)) {
        const state = leader.state === "unknown" ? "not heard" : leader.state;
        return { level: "wrong", headline: `The ${title} ${leader.name} is ${state}`, detail };
    }
    if (worst) {
        const count = counted(problems.length, "thing needs", "things need");
        return {
            level: worst.level,
            headline: worst.headline ?? `${leader.name} is the ${title}, and ${count} attention`,
            detail: worst.headline ? worst.text : detail,
        };
    }
    const unready = cluster.members.filter((member) => levelOf(member) !== "good");
    if (unready.length > 0) {
        return {
            level: "busy",
            headline: `${leader.name} is the ${title}, and not all members are ready`,
            detail: unready.map((member) => `${member.name}: ${member.state}`).join(", "),
        };
    }
    const address = leader.vip ? ` ${leader.name} has the address ${leader.vip}.` : "";
    const streaming = cluster.members.filter((member) => member !== leader && member.state === "streaming");
    return {
        level: "good",
        headline: "No problem found",
        detail: `${leader.name} is the ${title}, and ` +
            `${counted(streaming.length, "replica streams", "replicas stream")}.` + address,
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
            `Ask ${member.name}`));
}

/**
 * @param {Verdict} verdict
 * @param {Present | null} present
 * @param {Problem[]} problems
 */
export function drawVerdict(verdict, present, problems) {
    const links = verdict.isBlind && present ? otherPages(present) : [];
    if (!verdict.isBlind && problems.length > 0) {
        links.push(html("a", { href: "#problems" }, "What to do"));
    }
    return [html("div", `verdict ${verdict.level}`,
        sign(verdict.level),
        html("div", "words", html("h1", "", verdict.headline), html("p", "", ...sentence(verdict.detail))),
        links.length > 0 && html("nav", "", ...links))];
}
