/* Text viewer and editor with syntax highlighting. Line numbers are drawn
 * with CSS, so they are not included when the user copies the text. */
import { h, setChildren } from "./dom.js";
import { findSyntaxError, tokenize } from "./json.js";

/** @typedef {import("./json.js").Fault} Fault */

// Longer texts (in characters) are not highlighted, because browsers would need
// seconds to render them.
export const COLOURS_MAX = 50000;

/**
 * Returns the DOM nodes that display a text with line numbers.
 * @param {string} text
 * @param {boolean} json whether to highlight JSON syntax
 * @param {number} wrong the 1-based line to mark as an error, or 0 for none
 */
function highlight(text, json, wrong = 0) {
    /** @type {(Node | string)[]} */
    const pieces = [];
    let line = 0, at = 0;
    const startLine = () => {
        line++;
        pieces.push(h("i", { "data-line": line,
            class: line === wrong ? "wrong" : null }));
    };
    const appendText = (/** @type {string} */ part, /** @type {string} */ kind) => {
        part.split("\n").forEach((piece, i) => {
            if (i > 0) {
                pieces.push("\n");
                startLine();
            }
            if (piece !== "") {
                pieces.push(kind === "" ? piece : h("span", { class: kind }, piece));
            }
        });
    };

    startLine();
    for (const part of json ? tokenize(text) : []) {
        appendText(text.slice(at, part.at), "");
        appendText(part.text, part.kind === "sign" ? "" : part.kind);
        at = part.at + part.text.length;
    }
    appendText(text.slice(at), "");
    return pieces;
}

/**
 * Returns a read-only view of a text.
 * @param {string} text must use LF line endings
 * @param {boolean} json
 */
export function codeView(text, json) {
    return h("pre", { tabindex: 0, class: "code" },
        highlight(text.replace(/\n$/u, ""), json));
}

/**
 * Converts a character offset into a 1-based line and column.
 * @param {string} text
 * @param {number} at
 */
export function lineAndColumn(text, at) {
    const before = text.slice(0, at).split("\n");

    return { line: before.length, column: before[before.length - 1].length + 1 };
}

/** An editor made of a transparent textarea on top of a highlighted copy of
 * its text. */
export class Editor {
    /**
     * @param {string} value the initial text, with LF line endings
     * @param {boolean} json whether to highlight and validate it as JSON
     * @param {(value: string, caret: number) => void} onedit
     */
    constructor(value, json, onedit) {
        this.json = json;
        /** @type {Fault | null} */
        this.fault = null;
        this.layer = h("pre", { "aria-hidden": "true" });
        this.state = h("p", { class: "place", role: "status" });
        this.area = h("textarea", { spellcheck: "false", "aria-label": "Data",
            autocapitalize: "off", autocomplete: "off", oninput: () => {
                onedit(this.area.value, this.area.selectionEnd);
                this.paint();
            } });
        this.area.value = value;
        this.element = h("div", {}, h("div", { class: "code editing" },
            this.layer, this.area), this.state);
        this.paint();
    }

    paint() {
        const { value } = this.area;
        const small = value.length <= COLOURS_MAX;

        this.fault = this.json ? findSyntaxError(value) : null;

        const place = this.fault && lineAndColumn(value, this.fault.at);

        this.layer.parentElement?.classList.toggle("bare", !small);
        if (small) {
            /* Append a zero-width space, because an empty last line would
             * otherwise have no height. */
            setChildren(this.layer, highlight(value, this.json, place?.line), "\u200b");
        }
        setChildren(this.state, this.fault && place && h("button", { type: "button",
            class: "wrong", onclick: () => this.goToError() },
        `Line ${place.line}, column ${place.column}: ${this.fault.why}`));
    }

    goToError() {
        if (this.fault !== null) {
            const { at } = this.fault;
            const { line } = lineAndColumn(this.area.value, at);

            this.area.focus();
            this.area.setSelectionRange(at, at + 1);
            this.layer.querySelector(`[data-line="${line}"]`)
                ?.scrollIntoView({ block: "nearest" });
        }
    }
}
