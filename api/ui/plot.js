// The lag of the last hour, with a mark at each change of the primary.

import { html, part, svg } from "./dom.js";
import { bytes, clock } from "./format.js";

/** @import { ClusterEvent, Lag } from "./views.js" */
/** @typedef {{name: string, colour: string, values: (number | null)[]}} Series */

const HEIGHT = 190;
const MARGIN = { left: 54, right: 8, top: 22, bottom: 24 };
const COLOURS = 6;
const MINUTE_MS = 60000;
const LOWEST_TOP = 64 * 1024; /* Below it, the few bytes of an idle cluster would look like a peak. */
const KINDS = /** @type {const} */ ([["replay_lag", "Replay"], ["receive_lag", "Receive"]]);

/** @type {"receive_lag" | "replay_lag"} The replay lag includes the other, so it is the larger one. */
let kind = "replay_lag";
/** @type {number | null} Where the pointer is, in pixels from the left edge of the plot. */
let pointer = null;

/** @param {() => void} redraw */
export function watchPlot(redraw) {
    const card = part("lag");
    card.addEventListener("click", ({ target }) => {
        if (target instanceof HTMLButtonElement) {
            kind = target.value === "replay_lag" ? "replay_lag" : "receive_lag";
            redraw();
        }
    });
    for (const name of /** @type {const} */ (["pointermove", "pointerdown", "pointerleave"])) {
        card.addEventListener(name, ({ target, clientX }) => {
            const plot = target instanceof Element ? target.closest(".plot") : null;
            pointer = plot ? clientX - plot.getBoundingClientRect().left : null;
            redraw();
        });
    }
    addEventListener("resize", redraw);
}

/** Turns times and bytes into pixels. */
class Frame {
    /**
     * @param {Lag} lag
     * @param {Series[]} series
     */
    constructor(lag, series) {
        const card = part("lag");
        const steps = Math.max(0, ...series.map(({ values }) => values.length));
        const peak = Math.max(LOWEST_TOP, ...series.flatMap(({ values }) => values.map(Number)));
        this.width = card.clientWidth - 2 * parseFloat(getComputedStyle(card).paddingLeft);
        this.right = this.width - MARGIN.right;
        this.bottom = HEIGHT - MARGIN.bottom;
        this.endMs = lag.time_ms;
        this.stepMs = lag.step_ms;
        this.spanMs = Math.max(MINUTE_MS, (steps - 1) * lag.step_ms); /* A new daemon has no hour yet. */
        this.top = 2 ** Math.ceil(Math.log2(peak));
    }

    /** @param {number} agoMs */
    x(agoMs) {
        return Math.round(this.right - agoMs / this.spanMs * (this.right - MARGIN.left));
    }

    /** @param {number} value */
    y(value) {
        return Math.round(this.bottom - value / this.top * (this.bottom - MARGIN.top));
    }

    /** @param {number} x The answer is how many steps before the end it lies. */
    ageAt(x) {
        const share = Math.min(1, Math.max(0, (this.right - x) / (this.right - MARGIN.left)));
        return Math.round(share * this.spanMs / this.stepMs);
    }
}

/** @param {Frame} frame */
function axes(frame) {
    const marks = [0, 0.5, 1].flatMap((share) => {
        const y = frame.y(frame.top * share);
        return [
            svg("path", { class: "grid", d: `M${MARGIN.left} ${y}H${frame.right}` }),
            svg("text", { x: MARGIN.left - 8, y: y + 4, "text-anchor": "end" }, bytes(frame.top * share)),
        ];
    });
    const mostLabels = frame.width < 500 ? 3 : 6;
    const everyMs = MINUTE_MS * ([1, 2, 5, 10].find((every) => every * MINUTE_MS * mostLabels >= frame.spanMs) ?? 20);
    for (let agoMs = frame.endMs % everyMs; agoMs <= frame.spanMs; agoMs += everyMs) {
        const x = frame.x(agoMs);
        const anchor = x > frame.right - 20 ? "end" : "middle";
        marks.push(svg("text", { x, y: HEIGHT - 4, "text-anchor": anchor }, clock(frame.endMs - agoMs).slice(0, 5)));
    }
    return svg("g", {}, ...marks);
}

/**
 * The line has a gap where the lag is not known.
 * @param {Frame} frame
 * @param {Series} series
 */
function curve(frame, { colour, values }) {
    /** @type {number[][][]} */
    const runs = [[]];
    values.forEach((value, index) => {
        if (value === null) {
            runs.push([]);
        } else {
            runs[runs.length - 1].push([frame.x((values.length - 1 - index) * frame.stepMs), frame.y(value)]);
        }
    });
    const drawn = runs.filter((run) => run.length > 0);
    const area = drawn.map((run) => `M${run[0][0]} ${frame.bottom}L${run.join(" ")}V${frame.bottom}`);
    return svg("g", { class: colour },
        svg("path", { class: "area", d: area.join("") }),
        svg("path", { class: "line", d: drawn.map((run) => `M${run.join(" ")}h0`).join("") }));
}

/**
 * @param {Frame} frame
 * @param {ClusterEvent[]} events The newest one first.
 */
function changes(frame, events) {
    let free = Infinity; /* Labels must end before this pixel, or they would cover each other. */
    const marks = events
        .filter((event) => event.kind === "change" && event.from && event.from !== event.to)
        .filter((event) => frame.endMs - event.time_ms <= frame.spanMs)
        .flatMap((event) => {
            const x = frame.x(Math.max(0, frame.endMs - event.time_ms));
            const label = event.to && x < free ? `${event.to} took over` : "";
            free = label ? x - 7 * label.length : free;
            return [
                svg("path", { d: `M${x} 4V${frame.bottom}` }),
                svg("text", { x: x - 5, y: 13, "text-anchor": "end" }, label),
            ];
        });
    return svg("g", { class: "changes" }, ...marks);
}

/**
 * @param {Frame} frame
 * @param {Series[]} series
 * @param {number | null} age The step under the pointer. Without one the legend has the peaks.
 */
function legend(frame, series, age) {
    const items = series.map(({ name, colour, values }) => {
        const value = age === null ? Math.max(...values.map(Number)) : values.at(-1 - age);
        return html("li", colour, html("strong", "", name), typeof value === "number" ? bytes(value) : "–");
    });
    const when = age === null ? "Peak" : `At ${clock(frame.endMs - age * frame.stepMs)}`;
    return html("ul", "legend", html("li", "when", when), ...items);
}

/**
 * @param {Lag} lag
 * @param {ClusterEvent[]} events
 * @param {string[]} names Of all members, so that each one keeps its colour.
 */
export function drawPlot(lag, events, names) {
    const series = lag.members
        .map((member) => ({
            name: member.name,
            colour: `series-${Math.max(0, names.indexOf(member.name)) % COLOURS}`,
            values: member[kind],
        }))
        .filter(({ values }) => values.length > 0)
        .sort((a, b) => a.name.localeCompare(b.name));
    const buttons = KINDS.map(([value, label]) =>
        html("button", { value, "aria-pressed": String(value === kind) }, label));
    const head = html("div", "head", html("h2", "", "Replication lag"), html("div", "switch", ...buttons));
    if (series.length === 0) {
        return [head, html("p", "quiet", "This node has no lag measurements from the last hour.")];
    }
    const frame = new Frame(lag, series);
    const age = pointer === null ? null : frame.ageAt(pointer);
    const cursor = age === null ? "" : `M${frame.x(age * frame.stepMs)} ${MARGIN.top}V${frame.bottom}`;
    return [
        head,
        svg("svg", { class: "plot", height: HEIGHT, role: "img", "aria-label": "The lag of each replica" },
            axes(frame), changes(frame, events), svg("path", { class: "cursor", d: cursor }),
            ...series.map((each) => curve(frame, each))),
        legend(frame, series, age),
    ];
}
