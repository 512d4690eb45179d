// What needs a person, each with the command that helps. The daemon has judged it, and this only shows it.

import { html, sentence, sign } from "./dom.js";
import { word } from "./format.js";
import { leaderOf } from "./views.js";

/** @import { Cluster, Finding } from "./views.js" */

/**
 * @typedef {object} Problem
 * @property {import("./dom.js").Level} level
 * @property {string} subject
 * @property {string} text
 * @property {string[]} commands
 * @property {string} [code] Of its finding.
 * @property {string} [headline] For the top of the page, if this problem is the worst one.
 */

/** @param {Finding} finding */
function textOf({ text, remedy }) {
    return remedy ? `${text}; ${remedy}` : text;
}

/** @param {Cluster} cluster */
function titleOf(cluster) {
    return leaderOf(cluster)?.role === "standby_leader" ? "standby leader" : "primary";
}

/**
 * Some findings have a headline of their own, or commands to copy in the place of their remedy.
 * @param {Cluster} cluster
 * @param {Finding} finding
 * @returns {Partial<Problem>}
 */
function wordsOf(cluster, finding) {
    const { code, member, subject, text, urgent } = finding;
    const target = `${word(cluster.scope)} ${word(member ?? "")}`;
    const primary = `${leaderOf(cluster)?.name} is the ${titleOf(cluster)}`;
    switch (code) {
    case "loss_unacknowledged":
        return {
            subject: "Loss", text, headline: urgent ? "Commits were lost" : "Commits may have been lost",
            commands: ["pgbatonctl lost", "pgbatonctl lost --acknowledge  # afterwards"],
        };
    case "operation_unfinished":
        return { subject: "Pause", headline: `The cluster is paused for its ${subject}` };
    case "cluster_paused":
        return { subject: "Pause", text, headline: "The cluster is paused", commands: [`pgbatonctl resume ${word(cluster.scope)}`] };
    case "failover_impossible":
        return { subject: "Failover", headline: `${primary}, but nobody would take over` };
    case "site_at_risk":
        return { subject: subject ?? "Site" };
    case "restart_pending": {
        const reasons = cluster.members.find(({ name }) => name === member)?.pending_restart_reason ?? {};
        return {
            level: "busy", text: `needs a restart for ${Object.keys(reasons).join(", ") || "many new settings"}`,
            commands: [`pgbatonctl restart ${target} --pending`],
        };
    }
    default: {
        const fault = cluster.verdict?.level === "wrong" ? "clients are not served" : "it gets no WAL";
        return member ? {
            text: textOf(finding).replace("`pgbatonctl reinit`", () => `\`pgbatonctl reinit ${target}\``),
            ...(urgent && { headline: `${primary}, but ${fault}` }),
        } : {};
    }
    }
}

/**
 * The worst problem comes first.
 * @param {Cluster} cluster
 */
export function findProblems(cluster) {
    const order = ["wrong", "warning", "busy"];
    /** @type {Problem[]} */
    const all = [...cluster.outlook ?? [], ...cluster.findings ?? []].filter(({ level }) => level !== "note").map((finding) => ({
        level: finding.urgent ? "wrong" : "warning",
        subject: finding.member ?? "Cluster",
        text: textOf(finding),
        code: finding.code,
        commands: [],
        ...wordsOf(cluster, finding),
    }));
    return all.sort((a, b) => order.indexOf(a.level) - order.indexOf(b.level));
}

/** @param {Problem[]} problems */
export function drawProblems(problems) {
    const rows = problems.map((problem) => html("li", "",
        sign(problem.level),
        html("strong", "", problem.subject),
        html("div", "",
            html("p", "", ...sentence(problem.text), problem.code && html("span", "quiet", ` [${problem.code}]`)),
            ...problem.commands.map((command) => html("code", "command", command)))));
    return rows.length === 0 ? [] : [html("h2", "", "What to do"), html("ul", "rows", ...rows)];
}

/**
 * Advice, and states that may be meant. They change no verdict. What several members have stands once.
 * @param {Cluster} cluster
 */
export function drawNotes({ outlook = [], findings = [], findings_left_out: leftOut }) {
    /** @type {Map<string, {finding: Finding, names: string[]}>} */
    const notes = new Map();
    for (const finding of [...outlook, ...findings].filter(({ level }) => level === "note")) {
        const key = `${finding.code} ${finding.accepted} ${finding.text}`;
        notes.set(key, { finding, names: [...(notes.get(key)?.names ?? []), finding.member ?? "Cluster"] });
    }
    const rows = [...notes.values()].map(({ finding, names }) => html("div", "",
        html("dt", "", names.join(", ")),
        html("dd", "", ...sentence(textOf(finding)),
            html("span", "quiet", ` [${finding.code}${finding.accepted ? ", accepted" : ""}]`))));
    return rows.length === 0 && !leftOut ? [] : [
        html("h2", "", "Notes"),
        html("dl", "lines", ...rows),
        Boolean(leftOut) && html("p", "quiet", `The daemons have no room to tell ${leftOut} more findings.`),
    ];
}
