// Makes elements, and changes the page to match them. A string always becomes text, never markup.

/** @typedef {Node | string | false | null | undefined} Child A value that is false is left out. */
/** @typedef {Record<string, string | number | boolean>} Attributes */

/**
 * @param {Element} element
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
function fill(element, attributes, children) {
    for (const [name, value] of Object.entries(attributes)) {
        if (value !== false) {
            element.setAttribute(name, value === true ? "" : String(value));
        }
    }
    for (const child of children) {
        if (child) {
            element.append(child);
        }
    }
    return element;
}

/**
 * @param {string} tag
 * @param {Attributes | string} attributes A string is the class.
 * @param {Child[]} children
 */
export function html(tag, attributes, ...children) {
    const all = typeof attributes === "string" ? { class: attributes || false } : attributes;
    return fill(document.createElement(tag), all, children);
}

/**
 * @param {string} tag
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
export function svg(tag, attributes, ...children) {
    return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

/**
 * @param {Element} shown
 * @param {Element} wanted
 */
function copyAttributes(shown, wanted) {
    for (const name of shown.getAttributeNames()) {
        if (!wanted.hasAttribute(name)) {
            shown.removeAttribute(name);
        }
    }
    for (const { name, value } of wanted.attributes) {
        if (shown.getAttribute(name) !== value) {
            shown.setAttribute(name, value);
        }
    }
}

/** @param {Node | undefined} node */
function keyOf(node) {
    return node instanceof Element ? node.getAttribute("data-key") : null;
}

/**
 * Changes only what differs, so that a selected command and the focus survive an update. An element
 * with a data-key stays the same element when others appear before it.
 * @param {Element} shown
 * @param {Element} wanted
 */
function patch(shown, wanted) {
    const children = [...wanted.childNodes];
    const keys = new Set(children.map(keyOf));
    for (const gone of [...shown.children].filter((old) => keyOf(old) !== null && !keys.has(keyOf(old)))) {
        gone.remove();
    }
    children.forEach((child, index) => {
        const key = keyOf(child);
        const twin = key !== null && [...shown.childNodes].slice(index).find((other) => keyOf(other) === key);
        if (twin) {
            /* Moving an element takes its focus, so the ones in its way move instead. */
            while (shown.childNodes[index] !== twin) {
                shown.append(shown.childNodes[index]);
            }
        }
        const old = shown.childNodes[index];
        if (!old || keyOf(old) !== key) {
            shown.insertBefore(child, old ?? null);
        } else if (old instanceof Element && child instanceof Element && old.tagName === child.tagName) {
            copyAttributes(old, child);
            patch(old, child);
        } else if (!old.isEqualNode(child)) {
            old.replaceWith(child);
        }
    });
    while (shown.childNodes.length > children.length) {
        shown.lastChild?.remove();
    }
}

/** @param {string} id An id of index.html. */
export function part(id) {
    return /** @type {HTMLElement} */ (document.getElementById(id));
}

/**
 * Gives a part of the page this content.
 * @param {string} id
 * @param {Child[]} children
 */
export function show(id, children) {
    patch(part(id), html("div", "", ...children));
}

/**
 * A sentence of the daemon, which has its commands between backticks. A name may have backticks too,
 * so none is dropped, and nothing inside a quoted name looks like a command.
 * @param {string} text
 */
export function sentence(text) {
    return text.split(/("[^"]*"|`[^`]+`)/).map((piece, index) => (index % 2 === 1 && piece.startsWith("`")
        ? html("span", "", html("span", "tick", "`"), html("code", "", piece.slice(1, -1)), html("span", "tick", "`"))
        : piece));
}

/** @typedef {"good" | "busy" | "warning" | "wrong"} Level */

/** @type {Record<Level, string>} */
const SIGNS = {
    good: "m7 12.5 3.5 3.5 6.5-7.5",
    busy: "M12 7v5l3.5 2",
    warning: "M12 7v6m0 4v.01",
    wrong: "m8.5 8.5 7 7m0-7-7 7",
};

/**
 * Each level has a shape of its own, for people who cannot tell the colours apart.
 * @param {Level} level
 */
export function sign(level) {
    return svg("svg", { class: `sign ${level}`, viewBox: "0 0 24 24", "aria-hidden": "true" },
        svg("circle", { cx: 12, cy: 12, r: 12 }), svg("path", { d: SIGNS[level] }));
}
