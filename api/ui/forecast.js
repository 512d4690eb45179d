// What would happen if the primary or a site were lost now. The daemon computes it, and this only shows it.

import { html, sentence, sign } from "./dom.js";
import { bytes, clock, day, duration } from "./format.js";
import { leaderOf } from "./views.js";

/** @import { Cluster, Forecast } from "./views.js" */
/** @import { Level } from "./dom.js" */

/** @type {Record<Forecast["state"], Level>} */
const LEVELS = { ok: "good", risk: "warning", none: "wrong", no_primary: "wrong" };

/* A working archive lacks the segments that are being written. The daemon has the same limit. */
const BACKLOG_BYTES = 128 * 1024 * 1024;

/**
 * @param {{state: Forecast["state"], text: string, slow_replay?: boolean}} forecast Of the primary or a site.
 * @param {boolean} [isLost] The site is lost already, so even a good answer is no good news.
 */
export function answer({ state, text, slow_replay: isSlow }, isLost) {
    const level = isLost ? "wrong" : state === "ok" && isSlow ? "warning" : LEVELS[state];
    return html("div", "answer", sign(level), html("p", "", ...sentence(text)));
}

/**
 * @param {string} label
 * @param {string} value
 * @param {boolean} isBad
 */
function figure(label, value, isBad) {
    return html("div", isBad ? "warning" : "", html("dt", "", label), html("dd", "", value));
}

/**
 * @param {Forecast} forecast
 * @param {boolean} isStandby The successor of a standby leader fetches what it lacks.
 */
function figures(forecast, isStandby) {
    const { successor, bytes_at_risk: atRisk, unarchived_bytes: unarchived } = forecast;
    const mayLose = Boolean(successor) && !isStandby;
    return html("dl", "figures",
        figure("next primary", successor ?? "none", !successor),
        figure("WAL at risk", mayLose && atRisk !== null ? bytes(atRisk) : "–", mayLose && Boolean(atRisk)),
        figure("voters that may fail", `${forecast.nodes_may_fail} of ${forecast.voters}`, forecast.nodes_may_fail === 0),
        forecast.slow_replay && figure("replay time", duration(forecast.replay_ms), true),
        forecast.slots_at_risk && figure("logical slots", "at risk", true),
        Boolean(unarchived) && figure("not archived", bytes(unarchived ?? 0), (unarchived ?? 0) >= BACKLOG_BYTES));
}

/** @param {string | undefined} stamp */
function moment(stamp) {
    return stamp ? `${day(Date.parse(stamp))}, ${clock(Date.parse(stamp))}` : "–";
}

/**
 * From when to when a restore works. An older primary tells only its oldest backup.
 * @param {NonNullable<Cluster["backup"]>} backup
 */
function reach({ windows, verified, restorable_since: since }) {
    if (!windows) {
        return [figure("restorable since", moment(since), false)];
    }
    const spans = windows.map(({ from, to, open }, index) => figure(index === 0 ? "restorable" : "after a gap",
        open ? `${moment(from)} to the newest archived WAL` : from === to ? `only ${moment(from)}` : `${moment(from)} to ${moment(to)}`,
        !open && index === windows.length - 1));
    return [
        ...spans.length > 0 ? spans : [figure("restorable", "nothing", true)],
        figure("verified", verified ? moment(verified) : "not yet", false),
    ];
}

/** @param {Cluster} cluster */
function drawBackup({ backup }) {
    return backup ? [html("h2", "", "Backups"), html("dl", "lines",
        figure("last backup", moment(backup.last), false),
        ...reach(backup),
        backup.tested && figure("restore test",
            `${moment(backup.tested.time)}, restored in ${duration(backup.tested.duration_ms)}`, false),
        backup.running && figure("now", "a backup is running", false))] : [];
}

/** @param {Cluster} cluster */
export function drawForecast(cluster) {
    const { forecast } = cluster;
    if (!forecast) {
        return [];
    }
    const hasPrimary = forecast.state !== "no_primary";
    const candidates = forecast.candidates.map((candidate) =>
        html("div", "", html("dt", "", candidate.name), html("dd", "", ...sentence(candidate.text))));
    return [
        html("h2", "", "Forecast"),
        answer(forecast),
        hasPrimary && figures(forecast, leaderOf(cluster)?.role === "standby_leader"),
        candidates.length > 0 && html("dl", "lines", ...candidates),
        ...drawBackup(cluster),
    ];
}
