// The members as a tree: each one hangs on the member from which it gets its WAL.

import { html, sign } from "./dom.js";
import { bytes, duration } from "./format.js";
import { leaderOf, levelOf } from "./views.js";

/** @import { Member, Present, State } from "./views.js" */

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

/**
 * @param {Member} member
 * @param {State} state
 */
function stateText(member, state) {
    const heardAgoMs = state.members.find((other) => other.name === member.name)?.heard_ago_ms;
    if (member.state !== "unknown") {
        return member.role === "witness" ? "votes" : member.state;
    }
    return heardAgoMs === undefined ? "not heard" : `not heard for ${duration(heardAgoMs)}`;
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
 * @param {Present} present
 */
function box(member, { cluster, state }) {
    const level = levelOf(member);
    const host = member.host?.includes(":") ? `[${member.host}]` : member.host;
    const facts = [host && `${host}:${member.port}`, member.timeline && `timeline ${member.timeline}`];
    const kind = member === leaderOf(cluster) ? "node leader" : "node";
    return html("div", { class: `${kind} ${level}`, "data-name": member.name },
        html("div", "title",
            html("strong", "", member.name),
            html("span", "role", ROLES[member.role] ?? (member.state === "unknown" ? "" : "Replica")),
            member.name === cluster.forecast?.successor && html("span", "next", "next in line")),
        html("div", "state", sign(level), stateText(member, state)),
        html("div", "facts", facts.filter(Boolean).join(" · ")),
        tags(member));
}

/**
 * The line that leads to a member, with the kind of replication above it and the lag below.
 * @param {Member} member
 * @param {boolean} hasLeader Without one, no lag is known.
 */
function wire(member, hasLeader) {
    const { lag, replay_lag: replayLag } = member;
    if (member.role === "witness") {
        return html("div", "wire idle", html("span", "mode", "no data"), html("span", "lag"));
    }
    const flows = member.state === "streaming";
    const [mode, style] = flows && member.role in MODES
        ? [MODES[member.role], "waits"]
        : WIRES[member.state] ?? ["no stream", "broken"];
    const texts = [];
    /* For a member that is not heard, the view has the whole WAL as its lag. */
    if (hasLeader && member.state !== "unknown" && typeof lag === "number" && (flows || lag > 0)) {
        texts.push(lag === 0 ? "no lag" : `${bytes(lag)} behind`);
        if (typeof replayLag === "number" && (replayLag - lag >= 1024 * 1024 || member.slow_replay)) {
            texts.push(`replay ${bytes(replayLag)}`);
        }
        if (member.slow_replay) {
            texts.push(`needs ${duration(member.slow_replay.ms)}`);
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

/** @param {Present} present */
export function drawNodes(present) {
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
                html("div", "branch", wire(member, Boolean(leader)), box(member, present)),
                branches(member)));
        return items.length > 0 && html("ul", "branches", ...items);
    }

    const root = leader ? box(leader, present) : html("div", "node vacant", "No primary");
    return [html("h2", "", "Nodes"), html("div", "tree", root, branches(undefined))];
}
