// Asks the node again and again, and draws the page from its answers.

import { html, part, show } from "./dom.js";
import { drawEvents, watchEvents } from "./events.js";
import { drawForecast } from "./forecast.js";
import { clock } from "./format.js";
import { drawNodes } from "./nodes.js";
import { drawPlot, watchPlot } from "./plot.js";
import { drawNotes, drawProblems, findProblems } from "./problems.js";
import { drawVerdict, judge, judgeSilence } from "./verdict.js";
import { readEvents, readLag, readPresent } from "./views.js";
import { drawWork } from "./work.js";

const EVERY_MS = 1000;
const HIDDEN_EVERY_MS = 5000; /* The title of a hidden tab still tells the verdict. */
const PAST_EVERY_MS = 5000;
const TITLE_SIGNS = { good: "✓", busy: "…", warning: "⚠", wrong: "✕" };

/** @type {import("./views.js").Present | null} */
let present = null;
/** @type {import("./views.js").ClusterEvent[] | null} */
let events = null;
/** @type {import("./views.js").Lag | null} */
let lag = null;
/** Why the last reading failed. The page keeps what it has read before. */
const failures = { events: "", lag: "" };
let pastReadMs = -Infinity;
let headline = "";

/**
 * @param {"events" | "lag"} name
 * @param {import("./dom.js").Child[] | null} content
 */
function showPast(name, content) {
    const age = content ? " What is shown may be out of date." : "";
    show(name, [...content ?? [], failures[name] && html("p", "notice", `Could not load the ${name}: ${failures[name]}.${age}`)]);
}

function drawPast() {
    if (present) {
        showPast("lag", lag && drawPlot(lag, events ?? [], present.cluster.members.map((member) => member.name)));
        showPast("events", events && drawEvents(events, present.state.time_ms));
    }
}

/**
 * @param {import("./verdict.js").Verdict} verdict
 * @param {import("./problems.js").Problem[]} problems
 */
function announce(verdict, problems) {
    show("verdict", drawVerdict(verdict, present, problems));
    part("views").classList.toggle("stale", Boolean(verdict.isBlind));
    document.title = `${TITLE_SIGNS[verdict.level]} ${verdict.headline} · ${present?.cluster.scope ?? "pgbaton"}`;
    if (verdict.headline !== headline) {
        headline = verdict.headline;
        pastReadMs = -Infinity; /* There is probably a new event. */
    }
}

/** @param {import("./views.js").Present} now */
function drawPresent(now) {
    const { cluster, state } = now;
    const problems = findProblems(cluster);
    part("views").hidden = false;
    show("scope", [cluster.scope]);
    show("source", [html("span", "live"), `as seen by ${state.name} at ${clock(state.time_ms)}`]);
    show("nodes", drawNodes(now));
    show("forecast", drawForecast(cluster));
    show("problems", drawProblems(problems));
    show("notes", drawNotes(cluster));
    show("work", drawWork(now));
    show("about", [`pgbaton ${state.version} · epoch ${state.epoch.number} · times are in your time zone, ` +
        `${Intl.DateTimeFormat().resolvedOptions().timeZone} · this page is read-only`]);
    announce(judge(now, problems, events ?? []), problems);
}

async function updatePresent() {
    try {
        present = await readPresent();
    } catch (error) {
        part("source").querySelector(".live")?.classList.add("lost");
        announce(judgeSilence(error, present), []);
        return false;
    }
    drawPresent(present);
    return true;
}

/** @param {PromiseSettledResult<unknown>} result */
function whyFailed(result) {
    return result.status === "rejected" ? String(result.reason?.message ?? result.reason).trim() : "";
}

async function updatePast() {
    const [newEvents, newLag] = await Promise.allSettled([readEvents(), readLag()]);
    events = newEvents.status === "fulfilled" ? newEvents.value : events;
    lag = newLag.status === "fulfilled" ? newLag.value : lag;
    failures.events = whyFailed(newEvents);
    failures.lag = whyFailed(newLag);
    pastReadMs = performance.now();
}

async function update() {
    try {
        if (await updatePresent() && present) {
            if (performance.now() - pastReadMs >= PAST_EVERY_MS) {
                await updatePast();
                drawPresent(present); /* The headline tells of the last failover. */
            }
            drawPast();
        }
    } catch (error) {
        /* A page that has stopped must not go on saying that all is well. */
        announce({ level: "wrong", headline: "This page stopped working", detail: `${error}. Reload the page.`, isBlind: true }, []);
        throw error;
    } finally {
        setTimeout(update, document.hidden ? HIDDEN_EVERY_MS : EVERY_MS);
    }
}

watchPlot(drawPast);
watchEvents(drawPast);
update();
