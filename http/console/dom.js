/* Helpers for building the DOM. Strings always become text nodes, so stored
 * data can never be interpreted as markup. */

/** @typedef {Node | string | number | null | undefined | false} Child */

/**
 * Creates an element with attributes (such as "class"), event listeners (such
 * as "onclick") and children.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, unknown>} [attributes]
 * @param {...(Child | Child[])} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function h(tag, attributes = {}, ...children) {
    const element = document.createElement(tag);

    for (const [name, value] of Object.entries(attributes)) {
        if (typeof value === "function") {
            element.addEventListener(name.slice(2),
                /** @type {EventListener} */ (value));
        } else if (name === "style") {
            /* The Content Security Policy forbids style attributes. */
            element.style.cssText = String(value);
        } else if (value === true) {
            element.setAttribute(name, "");
        } else if (value !== false && value !== null && value !== undefined) {
            element.setAttribute(name, String(value));
        }
    }
    append(element, children);
    return element;
}

/**
 * @param {Element} element
 * @param {(Child | Child[])[]} children
 */
function append(element, children) {
    for (const child of children.flat()) {
        if (child !== null && child !== undefined && child !== false) {
            element.append(child instanceof Node ? child : String(child));
        }
    }
}

/**
 * Replaces the children of an element.
 * @param {Element} element
 * @param {...(Child | Child[])} children
 */
export function setChildren(element, ...children) {
    element.replaceChildren();
    append(element, children);
}

/** @param {Node} node */
function keyOf(node) {
    return node instanceof HTMLElement ? node.dataset.key : undefined;
}

/**
 * Returns the node to display: shown, after updating it to match wanted, or
 * wanted itself if the two differ in more than their children.
 * @param {Node | undefined} shown
 * @param {Node} wanted
 * @returns {Node}
 */
function patchNode(shown, wanted) {
    if (shown instanceof Element && shown.matches("details.lazy") &&
        shown.firstChild?.isEqualNode(wanted.firstChild)) {
        return shown; /* Keep a list that loads its own contents when expanded. */
    }
    if (shown === undefined || !shown.cloneNode().isEqualNode(wanted.cloneNode())) {
        return wanted;
    }
    patchList(shown, [...wanted.childNodes]);
    return shown;
}

/**
 * @param {Node} parent
 * @param {Node[]} wanted the new children
 */
function patchList(parent, wanted) {
    const shown = [...parent.childNodes];
    const byKey = new Map(shown.map((child) => [keyOf(child), child]));
    const children = new Set(wanted.map((child, i) => patchNode(
        keyOf(child) !== undefined ? byKey.get(keyOf(child))
            : shown.length === wanted.length ? shown[i] : undefined, child)));

    shown.filter((child) => !children.has(child)).forEach((child) => child.remove());
    [...children].forEach((child, i) => {
        if (parent.childNodes[i] !== child) {
            parent.insertBefore(child, parent.childNodes[i] ?? null);
        }
    });
}

/**
 * Updates the children of an element in place. Unchanged parts keep their
 * listeners, focus and text selection, which suits periodic redrawing. If the
 * listeners in an element depend on data, its attribute "data-key" must identify
 * that data.
 * @param {Element} element
 * @param {...(Child | Child[])} children
 */
export function patchChildren(element, ...children) {
    patchList(element, [...h("div", {}, ...children).childNodes]);
}

/**
 * Labels each cell of a table row with its column title. Narrow screens show
 * the row as a list of titles and values.
 * @param {string[]} titles
 * @param {HTMLTableRowElement} row
 */
export function labelCells(titles, row) {
    [...row.cells].forEach((cell, i) => {
        if (cell.colSpan === 1) {
            cell.dataset.title = titles[i];
        }
    });
    return row;
}

/**
 * The SVG path data of each icon, on a 16 by 16 grid.
 * @type {Record<string, string>}
 */
const ICONS = {
    node: "M4 1.5h5l3.5 3.5v9.5h-8.5z M9 1.5v3.5h3.5",
    folder: "M1.5 3.5h4.5l1.5 2h7v7.5h-13z",
    clock: "M8 1.8a6.2 6.2 0 1 0 .01 0z M8 4.5v3.7l2.4 1.4",
    plus: "M8 3v10 M3 8h10",
    pencil: "M2.5 13.5l.7-3 7.8-7.8 2.3 2.3-7.8 7.8z",
    copy: "M5.5 5.5h8v8h-8z M10.5 5.5v-3h-8v8h3",
    move: "M2.5 8h10 M9 4.5l3.5 3.5-3.5 3.5",
    trash: "M3 4.5h10 M6 4.5v-2h4v2 M4.5 4.5l.5 9h6l.5-9",
    refresh: "M13 8a5 5 0 1 1-1.5-3.6 M13 2v3h-3",
    search: "M7 2.2a4.8 4.8 0 1 0 .01 0z M10.6 10.6l3.4 3.4",
    plug: "M5.5 1.5v3.5 M10.5 1.5v3.5 M3.5 5h9v2.5a4.5 4.5 0 0 1-9 0z M8 12v2.5",
    person: "M8 2.3a2.9 2.9 0 1 0 .01 0z M2.8 14c.5-3 2.6-4.3 5.2-4.3s4.7 1.3 5.2 4.3",
    down: "M8 2.5v8 M4.8 7.5l3.2 3.2 3.2-3.2 M2.5 13.5h11",
    up: "M8 11v-8 M4.8 6l3.2-3.2 3.2 3.2 M2.5 13.5h11",
    undo: "M5.5 3l-3 3 3 3 M2.5 6h7a3.8 3.8 0 0 1 0 7.5h-3",
    more: "M3 8h.01 M8 8h.01 M13 8h.01",
    moon: "M13 9.6a5.6 5.6 0 1 1-6.6-6.9 4.6 4.6 0 0 0 6.6 6.9z",
    close: "M4 4l8 8 M12 4l-8 8",
    tree: "M2.5 2.5h4v3h-4z M9.5 6.5h4v3h-4z M9.5 11h4v3h-4z M4.5 5.5v7h5 M4.5 8h5",
    servers: "M2.5 2.5h11v4.5h-11z M2.5 9h11v4.5h-11z M5 4.8h.01 M5 11.2h.01",
    fence: "M3.5 2.5v11 M8 2.5v11 M12.5 2.5v11 M1.5 6h13 M1.5 10.5h13",
    lock: "M3.5 7h9v7h-9z M5.5 7v-2.3a2.5 2.5 0 0 1 5 0v2.3 M8 9.8v1.4",
    chart: "M2.5 13.5h11 M4 11l2.8-4 2.4 2 3.8-5.5",
};

/**
 * Returns an SVG icon.
 * @param {string} name a key of ICONS
 * @returns {SVGSVGElement}
 */
export function icon(name) {
    const svg = svgElement("svg", { viewBox: "0 0 16 16", class: "icon",
        "aria-hidden": "true" });

    svg.append(svgElement("path", { d: ICONS[name] }));
    return /** @type {SVGSVGElement} */ (svg);
}

/** Returns the icon of a znode that the user does not have permission to read. */
export function padlock() {
    const label = "No permission to read";

    return h("span", { class: "padlock", role: "img", title: label,
        "aria-label": label }, icon("lock"));
}

/**
 * Returns the icon for a znode.
 * @param {import("./api.js").Stat | null} stat null if the znode is unreadable
 */
export function nodeIcon(stat) {
    return stat === null ? padlock()
        : icon(stat.owner ? "clock" : stat.children > 0 ? "folder" : "node");
}

/**
 * Creates an SVG element.
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 * @returns {SVGElement}
 */
export function svgElement(tag, attributes) {
    const element = document.createElementNS("http://www.w3.org/2000/svg", tag);

    for (const [name, value] of Object.entries(attributes)) {
        element.setAttribute(name, String(value));
    }
    return element;
}

/**
 * Returns a button with an icon, a label or both.
 * @param {string | null} picture
 * @param {string} text
 * @param {(event: MouseEvent) => void} action
 * @param {Record<string, unknown>} [attributes]
 *     "title" also sets the accessible name
 * @returns {HTMLButtonElement}
 */
export function button(picture, text, action, attributes = {}) {
    const children = [picture !== null && icon(picture),
        text !== "" && h("span", {}, text)];

    return h("button", { type: "button", onclick: action,
        "aria-label": attributes.title, ...attributes }, children);
}

/** Returns true if the single-column layout is active. The breakpoint must
 * match style.css. */
export function isNarrow() {
    return window.matchMedia("(max-width: 760px)").matches;
}

/**
 * Makes the browser download a blob as a file.
 * @param {Blob} blob
 * @param {string} name
 */
export function download(blob, name) {
    const link = h("a", { download: name || "root",
        href: URL.createObjectURL(blob) });

    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60000);
}
