// The time line. An event opens to the lines that `pgbatonctl why` prints.

import { html, part, sentence } from "./dom.js";
import { clock, day, duration } from "./format.js";

/** @import { ClusterEvent } from "./views.js" */

const FIRST_SHOWN = 12;

/** @type {Map<string, boolean>} The events that the reader has opened or closed. */
const opened = new Map();
let showsAll = false;

/**
 * The time of a change moves while the nodes report what they saw, so its epoch names it.
 * @param {ClusterEvent} event
 */
export function keyOf(event) {
    if (event.kind === "change") {
        return `epoch-${event.epoch}`;
    }
    return event.ongoing ? "outage" : [event.kind, event.time_ms, event.node].join();
}

/** @param {() => void} redraw */
export function watchEvents(redraw) {
    /* The link to an explanation shows it, even if it is closed or far down the list. */
    part("verdict").addEventListener("click", ({ target }) => {
        if (target instanceof HTMLAnchorElement && target.dataset.event) {
            opened.set(target.dataset.event, true);
            showsAll ||= !document.getElementById(target.dataset.event);
            redraw();
        }
    });
    part("events").addEventListener("click", ({ target }) => {
        const details = target instanceof Element && target.closest("summary")?.parentElement;
        if (details instanceof HTMLDetailsElement) {
            opened.set(details.parentElement?.dataset.key ?? "", !details.open); /* The browser turns it next. */
        } else if (target instanceof HTMLButtonElement) {
            showsAll = !showsAll;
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
    const key = keyOf(event);
    const isToday = day(event.time_ms) === day(nowMs);
    const when = html("div", "when",
        html("time", { datetime: new Date(event.time_ms).toISOString() }, clock(event.time_ms)),
        html("span", "", isToday ? `${duration(Math.max(0, nowMs - event.time_ms))} ago` : day(event.time_ms)));
    const lines = event.lines.map(({ label, text }) =>
        html("div", "", html("dt", "", label), html("dd", "", ...sentence(text))));
    const body = lines.length === 0
        ? html("p", "what", ...sentence(event.text))
        : html("details", { class: "what", open: opened.get(key) ?? isFailover(event) },
            html("summary", "", ...sentence(event.text)), html("dl", "lines", ...lines));
    return html("li", { class: levelOf(event), "data-key": key, id: event.kind === "change" && key }, when, body);
}

/**
 * @param {ClusterEvent[]} events The newest one first.
 * @param {number} nowMs By the clock of the node.
 */
export function drawEvents(events, nowMs) {
    /* New events do not push the one that has the focus off the list. */
    const focused = document.activeElement?.closest(".timeline > li")?.getAttribute("data-key");
    const count = Math.max(FIRST_SHOWN, events.findIndex((event) => keyOf(event) === focused) + 1);
    const shown = showsAll ? events : events.slice(0, count);
    return [
        html("h2", "", "Events"),
        events.length === 0
            ? html("p", "quiet", "No events yet.")
            : html("ol", "timeline", ...shown.map((event) => item(event, nowMs))),
        count < events.length && html("button", "more", showsAll ? "Show fewer events" : `Show all ${events.length} events`),
    ];
}
