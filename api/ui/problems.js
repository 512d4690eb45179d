// What needs a person, each with the command that helps. The daemon has judged it, and this only shows it.

import { html, sentence, sign } from "./dom.js";
import { counted, word } from "./format.js";
import { leaderOf, titleOf } from "./views.js";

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
        return { subject: "Pause", headline: `The cluster is paused for an unfinished ${subject}` };
    case "cluster_paused":
        return { subject: "Pause", text, headline: "The cluster is paused", commands: [`pgbatonctl resume ${word(cluster.scope)}`] };
    case "failover_impossible":
        return {
            subject: "Failover", headline: `If ${leaderOf(cluster)?.name} fails, no node will take over`,
            text: `no node can take over if ${leaderOf(cluster)?.name} fails: ${textOf(finding)}`,
        };
    case "site_at_risk":
        return { subject: subject ?? "Site" };
    default: {
        const fault = cluster.verdict?.level === "wrong" ? "clients are not served" : "it is not receiving WAL";
        /* A backtick in a name would end the command early, and people paste these commands. */
        const reinit = target.includes("`") ? "`pgbatonctl reinit`" : `\`pgbatonctl reinit ${target}\``;
        return member ? {
            text: textOf(finding).replace("`pgbatonctl reinit`", () => reinit),
            ...(urgent && { headline: `${primary}, but ${fault}` }),
        } : {};
    }
    }
}

/**
 * One command restarts all of these members, in the right order.
 * @param {Cluster} cluster
 * @param {Finding[]} pending
 * @returns {Problem[]}
 */
function restartOf(cluster, pending) {
    const members = cluster.members.filter(({ name }) => pending.some(({ member }) => member === name));
    const settings = new Set(members.flatMap((member) => Object.keys(member.pending_restart_reason ?? {})));
    return pending.length === 0 ? [] : [{
        level: "busy",
        subject: pending.map(({ member }) => member).join(", "),
        text: `PostgreSQL must be restarted to apply ${[...settings].join(", ") || "new settings"}`,
        code: "restart_pending",
        commands: [`pgbatonctl restart ${word(cluster.scope)} --pending`],
    }];
}

/**
 * The worst problem comes first.
 * @param {Cluster} cluster
 */
export function findProblems(cluster) {
    const order = ["wrong", "warning", "busy"];
    const findings = [...cluster.outlook ?? [], ...cluster.findings ?? []].filter(({ level }) => level !== "note");
    const pending = findings.filter(({ code }) => code === "restart_pending");
    /** @type {Problem[]} */
    const all = findings.filter((finding) => !pending.includes(finding)).map((finding) => ({
        level: finding.urgent ? "wrong" : "warning",
        subject: finding.member ?? "Cluster",
        text: textOf(finding),
        code: finding.code,
        commands: [],
        ...wordsOf(cluster, finding),
    }));
    return [...all, ...restartOf(cluster, pending)].sort((a, b) => order.indexOf(a.level) - order.indexOf(b.level));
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
        Boolean(leftOut) && html("p", "quiet", `${counted(leftOut ?? 0, "more finding is", "more findings are")} not shown, because the list is full.`),
    ];
}
