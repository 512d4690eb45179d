// What would happen if the primary were lost now. The daemon computes it, and this only shows it.

import { html, sentence, sign } from "./dom.js";
import { bytes, duration } from "./format.js";

/** @import { Forecast } from "./views.js" */
/** @import { Level } from "./dom.js" */

/** @type {Record<Forecast["state"], Level>} */
const LEVELS = { ok: "good", risk: "warning", none: "wrong", no_primary: "wrong" };

/**
 * @param {string} label
 * @param {string} value
 * @param {boolean} isBad
 */
function figure(label, value, isBad) {
    return html("div", isBad ? "warning" : "", html("dt", "", label), html("dd", "", value));
}

/** @param {Forecast} forecast */
function figures(forecast) {
    const { successor, bytes_at_risk: atRisk, unarchived_bytes: unarchived } = forecast;
    return html("dl", "figures",
        figure("takes over", successor ?? "nobody", !successor),
        figure("WAL at risk", successor && atRisk !== null ? bytes(atRisk) : "–", Boolean(successor && atRisk)),
        figure("nodes may fail", `${forecast.nodes_may_fail} of ${forecast.voters}`, forecast.nodes_may_fail === 0),
        forecast.slow_replay && figure("replays first", duration(forecast.replay_ms), true),
        forecast.slots_at_risk && figure("logical slots", "at risk", true),
        Boolean(unarchived) && figure("not archived", bytes(unarchived ?? 0), true));
}

/** @param {Forecast | undefined} forecast */
export function drawForecast(forecast) {
    if (!forecast) {
        return [];
    }
    const hasPrimary = forecast.state !== "no_primary";
    const candidates = forecast.candidates.map((candidate) =>
        html("div", "", html("dt", "", candidate.name), html("dd", "", ...sentence(candidate.text))));
    return [
        html("h2", "", "Forecast"),
        html("div", "answer", sign(LEVELS[forecast.state]), html("p", "", ...sentence(forecast.text))),
        hasPrimary && figures(forecast),
        candidates.length > 0 && html("dl", "lines", ...candidates),
    ];
}
