// The time line. An event opens to the lines that `pgbatonctl why` prints.

import { html, part, sentence } from "./dom.js";
import { clock, day, duration } from "./format.js";

/** @import { ClusterEvent } from "./views.js" */

const FIRST_SHOWN = 12;

/** @type {Map<string, boolean>} The events that the reader has opened or closed. */
const opened = new Map();
let showsAll = false;

/** @param {() => void} redraw */
export function watchEvents(redraw) {
    part("events").addEventListener("click", ({ target }) => {
        const details = target instanceof Element && target.closest("summary")?.parentElement;
        if (details instanceof HTMLDetailsElement) {
            opened.set(details.dataset.key ?? "", !details.open); /* The browser turns it next. */
        } else if (target instanceof HTMLButtonElement) {
            showsAll = true;
            redraw();
        }
    });
}

/** @param {ClusterEvent} event */
function isFailover(event) {
    return event.kind === "no_primary" || (event.kind === "change" && event.planned === false);
}

/**
 * @param {ClusterEvent} event
 * @returns {import("./dom.js").Level}
 */
function levelOf(event) {
    if (event.kind === "loss" || event.kind === "no_primary" || event.loss?.state === "certain") {
        return "wrong";
    }
    return isFailover(event) ? "warning" : "busy";
}

/**
 * @param {ClusterEvent} event
 * @param {number} nowMs
 */
function item(event, nowMs) {
    const key = [event.kind, event.time_ms, event.node].join();
    const isToday = day(event.time_ms) === day(nowMs);
    const when = html("div", "when",
        html("time", { datetime: new Date(event.time_ms).toISOString() }, clock(event.time_ms)),
        html("span", "", isToday ? `${duration(Math.max(0, nowMs - event.time_ms))} ago` : day(event.time_ms)));
    const lines = event.lines.map(({ label, text }) =>
        html("div", "", html("dt", "", label), html("dd", "", ...sentence(text))));
    const body = lines.length === 0
        ? html("p", "what", ...sentence(event.text))
        : html("details", { class: "what", "data-key": key, open: opened.get(key) ?? isFailover(event) },
            html("summary", "", ...sentence(event.text)), html("dl", "lines", ...lines));
    return html("li", levelOf(event), when, body);
}

/**
 * @param {ClusterEvent[]} events The newest one first.
 * @param {number} nowMs By the clock of the node.
 */
export function drawEvents(events, nowMs) {
    const shown = showsAll ? events : events.slice(0, FIRST_SHOWN);
    return [
        html("h2", "", "Events"),
        events.length === 0
            ? html("p", "quiet", "Nothing has happened so far.")
            : html("ol", "timeline", ...shown.map((event) => item(event, nowMs))),
        shown.length < events.length && html("button", "more", `Show all ${events.length} events`),
    ];
}
