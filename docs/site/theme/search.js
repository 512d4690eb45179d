// Searches the sections of the manual, with the word stems of Lunr. A page from a folder cannot load
// modules, so lunr.js and sections.js leave their values in `window`.
"use strict";

/** @typedef {Record<"url" | "page" | "title" | "keywords" | "text", string> & {weight: number}} Section */

const RESULTS_SHOWN = 30;
const EXCERPT_WORDS = 36;
const WORDS_BEFORE_MATCH = 8;
const WEIGHTS = { heading: 2, wholeHeading: 2, keyword: 3, page: 0.5 }; /* The text gives less than 1. */

/** @type {{lunr: any, sections: Section[]}} */
const { lunr, sections } = /** @type {any} */ (window);

/** @type {Map<string, string>} */
const stems = new Map();

/**
 * The stems of the words that say something. A key such as `raft.data_dir` has two words.
 * @param {string} text
 */
function termsOf(text) {
    return (text.toLowerCase().match(/\w+/g) ?? []).map((word) => {
        if (!stems.has(word)) {
            /* Lunr drops "why" as a filler, but here it is a command. */
            const counts = word === "why" || lunr.stopWordFilter(word);
            stems.set(word, counts ? String(lunr.stemmer(new lunr.Token(word))) : "");
        }
        return stems.get(word) ?? "";
    }).filter(Boolean);
}

/* One pass over these lists is quick, while an index of Lunr takes seconds to build. */
const entries = sections.map((section) => ({
    section,
    title: termsOf(section.title),
    keywords: termsOf(section.keywords),
    page: termsOf(section.page),
    text: termsOf(section.text),
}));
const knownTerms = [...new Set(stems.values())];

/**
 * A word that the manual lacks counts as the beginning of a word.
 * @param {string} term
 */
function formsOf(term) {
    return new Set(knownTerms.includes(term) ? [term] : knownTerms.filter((known) => known.startsWith(term)));
}

/**
 * The score of each section for one word. A rare word and a short heading count for more, and each
 * repetition in the text counts for less.
 * @param {Set<string>} forms
 */
function scoresOf(forms) {
    const isForm = (/** @type {string} */ term) => forms.has(term);
    const scores = entries.map(({ title, keywords, page, text }) => {
        const count = text.filter(isForm).length;
        const inTitle = title.some(isForm) ? WEIGHTS.heading + WEIGHTS.wholeHeading / title.length : 0;
        return Math.max(inTitle, keywords.some(isForm) ? WEIGHTS.keyword : 0)
            + (page.some(isForm) ? WEIGHTS.page : 0) + count / (count + 1);
    });
    const rarity = Math.log(1 + entries.length / (1 + scores.filter(Boolean).length));
    return scores.map((score) => score * rarity);
}

/**
 * The best section comes first.
 * @param {string[]} terms
 */
function findSections(terms) {
    const forms = [...new Set(terms)].map(formsOf);
    const matches = forms.flatMap((each) => [...each]);
    const scores = forms.map(scoresOf);
    return sections.map((section, at) => {
        const hits = scores.map((each) => each[at]).filter(Boolean);
        return { section, matches, rank: hits.reduce((sum, hit) => sum + hit, 0) * hits.length * section.weight };
    }).filter(({ rank }) => rank > 0).sort((one, other) => other.rank - one.rank);
}

/**
 * @param {string} tag
 * @param {(Node | string)[]} children
 */
function element(tag, ...children) {
    const made = document.createElement(tag);
    made.append(...children);
    return made;
}

/** @param {{section: Section, matches: string[]}} result */
function drawResult({ section, matches }) {
    const isMatch = (/** @type {string} */ word) => termsOf(word).some((term) => matches.includes(term));
    const words = section.text.split(" ");
    const start = Math.max(0, words.findIndex(isMatch) - WORDS_BEFORE_MATCH);
    const end = start + EXCERPT_WORDS;
    const excerpt = words.slice(start, end).flatMap((word) => [isMatch(word) ? element("mark", word) : word, " "]);
    const link = element("a", section.page === section.title ? "" : `${section.page} › `, section.title);
    link.setAttribute("href", section.url);
    return element("li", link, element("p", start > 0 ? "… " : "", ...excerpt, end < words.length ? "…" : ""));
}

/** @param {string} query */
function showResults(query) {
    const results = findSections(termsOf(query));
    const summary = results.length > 0 ? `The best matches for “${query}”:` : `Nothing matches “${query}”.`;
    document.querySelector("#count")?.replaceChildren(query.trim() ? summary : "Type a task, a key or a message.");
    document.querySelector("#results")?.replaceChildren(...results.slice(0, RESULTS_SHOWN).map(drawResult));
}

const input = /** @type {HTMLInputElement} */ (document.querySelector("input"));
input.value = new URLSearchParams(location.search).get("q") ?? "";
input.addEventListener("input", () => {
    showResults(input.value);
    history.replaceState(null, "", `?${new URLSearchParams({ q: input.value })}`);
});
input.focus();
showResults(input.value);
