// Work that takes long, with the time that is left, and work that is scheduled.

import { html, sign } from "./dom.js";
import { bytes, capital, clock, day, duration } from "./format.js";
import { leaderOf } from "./views.js";

/** @import { Member, Present } from "./views.js" */

const WINDOW_MS = 60000;
const MEASURE_MS = 2000;

/** @type {Map<string, {ms: number, done: number}[]>} The last minute of each member's work. */
const reports = new Map();

/**
 * @param {string} name
 * @param {number} ms
 * @param {number} done
 * @param {number} total
 */
function timeLeft(name, ms, done, total) {
    const recent = (reports.get(name) ?? []).filter((old) => old.ms >= ms - WINDOW_MS && old.done <= done);
    reports.set(name, [...recent, { ms, done }]);
    const first = recent[0];
    if (!first || ms - first.ms < MEASURE_MS || done === first.done || done >= total) {
        return "";
    }
    return `, ${duration((total - done) / (done - first.done) * (ms - first.ms))} left`;
}

/**
 * @param {import("./dom.js").Level} level
 * @param {string} subject
 * @param {import("./dom.js").Child[]} content
 */
function row(level, subject, ...content) {
    return html("li", "", sign(level), html("strong", "", subject), html("div", "", ...content));
}

/**
 * pg_basebackup and pg_rewind say "1024/4096 kB". Other work has no known end.
 * @param {Member} member
 * @param {number} nowMs
 */
function progressRow(member, nowMs) {
    const sizes = /(\d+)\/(\d+) kB/.exec(member.progress ?? "");
    const what = capital(member.state);
    if (!sizes) {
        return row("busy", member.name, html("p", "", `${what}: ${member.progress}`));
    }
    const done = Number(sizes[1]) * 1024;
    const total = Math.max(Number(sizes[2]) * 1024, done);
    const left = timeLeft(member.name, nowMs, done, total);
    return row("busy", member.name,
        html("p", "", `${what}: ${bytes(done)} of ${bytes(total)}${left}`),
        html("progress", { value: done, max: total, "aria-label": `${what} of ${member.name}` }));
}

/**
 * @param {string} subject
 * @param {string} what
 * @param {string} stamp
 * @param {boolean} isPaused The daemon cancels what becomes due in a pause.
 */
function scheduledRow(subject, what, stamp, isPaused) {
    const ms = Date.parse(stamp);
    const when = `${day(ms)}, ${clock(ms)}`;
    return isPaused
        ? row("warning", subject, `The ${what} scheduled for ${when} will not happen, because the cluster is paused. ` +
            "To keep it, resume the cluster before then.")
        : row("busy", subject, `A ${what} is scheduled for ${when}.`);
}

/** @param {Present} present */
export function drawWork({ cluster, state }) {
    const rows = [];
    for (const member of cluster.members) {
        if (member.progress) {
            rows.push(progressRow(member, state.time_ms));
        }
        if (member.scheduled_restart) {
            rows.push(scheduledRow(member.name, "restart", member.scheduled_restart.schedule, Boolean(cluster.pause)));
        }
    }
    if (cluster.scheduled_switchover) {
        const { at, to, site } = cluster.scheduled_switchover;
        const target = to ? ` to ${to}` : site ? ` to the site ${site}` : "";
        /* A pause does not hold up the switchover of a standby cluster. */
        const isPaused = Boolean(cluster.pause) && leaderOf(cluster)?.role !== "standby_leader";
        rows.push(scheduledRow("Cluster", `switchover${target}`, at, isPaused));
    }
    return rows.length === 0 ? [] : [html("h2", "", "Running and scheduled"), html("ul", "rows", ...rows)];
}
