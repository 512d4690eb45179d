// The members as a tree: each one hangs on the member from which it gets its WAL. Members in several
// sites stand in a group for each site.

import { html, sign } from "./dom.js";
import { answer } from "./forecast.js";
import { bytes, counted, duration } from "./format.js";
import { leaderOf, levelOf, titleOf } from "./views.js";

/** @import { Cluster, Member, Present, Site, State } from "./views.js" */

/** @type {Record<string, string>} */
const ROLES = { leader: "Primary", standby_leader: "Standby leader", witness: "Witness" };

/** @type {Record<string, string>} */
const MODES = { sync_standby: "sync", quorum_standby: "quorum" };

/** @type {Record<string, [string, string]>} For a state, the word and the style of the wire. */
const WIRES = {
    "streaming": ["async", "flows"],
    "creating replica": ["copying", "flows"],
    "in archive recovery": ["archive", "idle"],
    "unknown": ["unknown", "broken"],
};

const WAL_PAGE_BYTES = 8192; /* Replay may rest before a part of a record. */

/**
 * @param {Member} member
 * @param {State} state
 */
function stateText(member, state) {
    const { heard_ago_ms: heardAgoMs, voter } = state.members.find((other) => other.name === member.name) ?? {};
    if (member.role === "witness" && member.state === "running") {
        return voter ? "votes" : "has no vote";
    }
    if (member.state !== "unknown") {
        return member.state;
    }
    return heardAgoMs === undefined ? "unreachable" : `unreachable for ${duration(heardAgoMs)}`;
}

/** @param {Member} member */
function tags(member) {
    const all = Object.entries(member.tags ?? {}).map(([key, value]) => {
        const text = typeof value === "string" ? value : JSON.stringify(value);
        return html("li", "", value === true ? key : `${key}: ${text}`);
    });
    return all.length > 0 && html("ul", "tags", ...all);
}

/**
 * @param {Member} member
 * @param {Cluster} cluster
 */
function isCascading(member, cluster) {
    return member.state === "streaming" && Boolean(member.upstream) && member.upstream !== leaderOf(cluster)?.name;
}

/**
 * @param {Member} member
 * @param {Present} present
 */
function box(member, { cluster, state }) {
    const level = levelOf(member);
    const host = member.host?.includes(":") ? `[${member.host}]` : member.host;
    const facts = [host && `${host}:${member.port}`, member.timeline && `timeline ${member.timeline}`,
        cluster.forecast?.sites ? isCascading(member, cluster) && `from ${member.upstream}` : member.site,
        member.vip && `VIP ${member.vip}`];
    const kind = member === leaderOf(cluster) ? "node leader" : "node";
    const role = member === leaderOf(cluster) && cluster.forecast?.state === "no_primary"
        ? `Last ${titleOf(cluster)}`
        : ROLES[member.role] ?? (member.state === "unknown" ? "" : "Replica");
    return html("div", { class: `${kind} ${level}`, "data-name": member.name },
        html("div", "title",
            html("strong", "", member.name),
            html("span", "role", role),
            member.name === cluster.forecast?.successor && html("span", "next", "next in line")),
        html("div", "state", sign(level), stateText(member, state)),
        html("div", "facts", facts.filter(Boolean).join(" · ")),
        tags(member));
}

/**
 * The line that leads to a member, with the kind of replication above it and the lag below.
 * @param {Member} member
 * @param {Cluster} cluster
 */
function wire(member, cluster) {
    /* The member's own report may be a second older than the primary's, which looks like a lag. The
     * forecast has both positions from one moment. */
    const lag = cluster.forecast?.candidates.find(({ name }) => name === member.name)?.lag_bytes ?? member.lag;
    const unreplayed = typeof member.replay_lag === "number" && typeof member.lag === "number" ? member.replay_lag - member.lag : 0;
    if (member.role === "witness") {
        return html("div", "wire idle", html("span", "mode", "needs no WAL"), html("span", "lag"));
    }
    const flows = member.state === "streaming";
    const [mode, style] = flows && member.role in MODES
        ? [MODES[member.role], "waits"]
        : WIRES[member.state] ?? ["not streaming", "broken"];
    const texts = [];
    /* For a member that is not heard, the view has the whole WAL as its lag. */
    if (leaderOf(cluster) && member.lsn !== "unknown" && typeof lag === "number" && (flows || lag + unreplayed > 0)) {
        if (unreplayed >= WAL_PAGE_BYTES) {
            texts.push(`${bytes(lag + unreplayed)} replay lag`, lag === 0 ? "all WAL received" : `${bytes(lag)} not received`);
        } else {
            texts.push(lag === 0 ? "no lag" : `${bytes(lag)} behind`);
        }
        if (member.slow_replay) {
            texts.push(`${duration(member.slow_replay.ms)} to replay`);
        }
    }
    return html("div", `wire ${style}`, html("span", "mode", mode), html("span", "lag", texts.join("\n")));
}

/**
 * Gives each member its place. Two replicas may name each other for a moment, so a member whose
 * chain does not end hangs on the root.
 * @param {Member[]} replicas
 * @returns {(member: Member) => Member | undefined}
 */
function parents(replicas) {
    /** @param {Member | undefined} member */
    const named = (member) => replicas.find((other) => other.name === member?.upstream);
    return (member) => (replicas.reduce(named, member) ? undefined : named(member));
}

/**
 * The members of a site, and what would happen if it were lost.
 * @param {Site | undefined} site Without one, the members that have no site.
 * @param {Present} present
 */
function group(site, present) {
    const { cluster } = present;
    const leader = leaderOf(cluster);
    const members = cluster.members.filter((member) => member.site === site?.name);
    return members.length > 0 && html("section", { class: "site", "data-site": site?.name ?? "" },
        html("h3", "", site?.name ?? "No site",
            site && html("span", "", `${site.votes} of ${counted(cluster.forecast?.votes ?? 0, "vote")}`)),
        leader && members.includes(leader) && box(leader, present),
        ...members.filter((member) => member !== leader).map((member) =>
            html("div", "branch", wire(member, cluster), box(member, present))),
        site && site.state !== "no_primary" && answer(site, members.every((member) => levelOf(member) === "wrong")));
}

/** @param {Present} present */
export function drawNodes(present) {
    const sites = present.cluster.forecast?.sites;
    const drawn = sites ? [...sites, undefined].map((site) => group(site, present)) : [tree(present)];
    return [html("h2", "", "Nodes"), ...drawn];
}

/** @param {Present} present */
function tree(present) {
    const leader = leaderOf(present.cluster);
    const replicas = present.cluster.members.filter((member) => member !== leader);
    const parentOf = parents(replicas);

    /**
     * @param {Member | undefined} parent
     * @returns {Element | false}
     */
    function branches(parent) {
        const items = replicas.filter((member) => parentOf(member) === parent).map((member) =>
            html("li", "",
                html("div", "branch", wire(member, present.cluster), box(member, present)),
                branches(member)));
        return items.length > 0 && html("ul", "branches", ...items);
    }

    const root = leader ? box(leader, present) : html("div", "node vacant", "No primary");
    return html("div", "tree", root, branches(undefined));
}
