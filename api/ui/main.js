// Asks the node again and again, and draws the page from its answers.

import { html, part, show } from "./dom.js";
import { drawEvents, watchEvents } from "./events.js";
import { drawForecast } from "./forecast.js";
import { clock } from "./format.js";
import { drawNodes } from "./nodes.js";
import { drawPlot, watchPlot } from "./plot.js";
import { drawNotes, drawProblems, findProblems } from "./problems.js";
import { drawVerdict, judge, judgeSilence } from "./verdict.js";
import { readPast, readPresent } from "./views.js";
import { drawWork } from "./work.js";

const EVERY_MS = 1000;
const HIDDEN_EVERY_MS = 5000; /* The title of a hidden tab still tells the verdict. */
const PAST_EVERY_MS = 5000;
const TITLE_SIGNS = { good: "✓", busy: "…", warning: "⚠", wrong: "✕" };

/** @type {import("./views.js").Present | null} */
let present = null;
/** @type {import("./views.js").Past | null} */
let past = null;
let pastReadMs = -Infinity;
let headline = "";

function drawPast() {
    if (present && past) {
        show("lag", drawPlot(past, present.cluster.members.map((member) => member.name)));
        show("events", drawEvents(past.events, present.state.time_ms));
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
    show("source", [html("span", "live"), `seen from ${state.name} at ${clock(state.time_ms)}`]);
    show("nodes", drawNodes(now));
    show("forecast", drawForecast(cluster));
    show("problems", drawProblems(problems));
    show("notes", drawNotes(cluster));
    show("work", drawWork(now));
    show("about", [`pgbaton ${state.version} · epoch ${state.epoch.number} · times are in your zone, ` +
        `${Intl.DateTimeFormat().resolvedOptions().timeZone} · this page changes nothing`]);
    announce(judge(now, problems), problems);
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

async function updatePast() {
    try {
        past = await readPast();
        pastReadMs = performance.now();
    } catch (error) {
        past = null;
        show("lag", []);
        show("events", [html("p", "quiet", `The events and the lag could not be read: ${error}`)]);
    }
}

async function update() {
    try {
        if (await updatePresent()) {
            if (!past || performance.now() - pastReadMs >= PAST_EVERY_MS) {
                await updatePast();
            }
            drawPast();
        }
    } catch (error) {
        /* A page that has stopped must not go on saying that all is well. */
        announce({ level: "wrong", headline: "This page has failed", detail: `${error}. Load it again.`, isBlind: true }, []);
        throw error;
    } finally {
        setTimeout(update, document.hidden ? HIDDEN_EVERY_MS : EVERY_MS);
    }
}

watchPlot(drawPast);
watchEvents(drawPast);
update();
