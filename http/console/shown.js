/* Maps between stored text and the text in a textarea, where line endings
 * are normalized and JSON may be pretty-printed. Each displayed character
 * maps to a piece of the stored text, so an edit changes only the affected
 * pieces. */
import { indentationOf, tokenize } from "./json.js";

export class TextMapping {
    /**
     * @param {string} value the text in the textarea
     * @param {string[]} parts the stored text for each character of value
     */
    constructor(value, parts) {
        this.value = value;
        this.parts = parts;
        this.first = { value, parts };
    }

    /** Returns the text to be saved. */
    get text() {
        return this.parts.join("");
    }

    /**
     * Applies an edit made in the textarea to the stored text.
     * @param {string} value the new content of the textarea
     * @param {number} caret the caret position after the edit
     */
    applyEdit(value, caret) {
        const old = this.value;
        const most = Math.min(old.length, value.length);
        let first = 0, last = 0;

        if (value === this.first.value) {
            /* All edits were undone, so restore the original text exactly. */
            Object.assign(this, this.first);
            return;
        }
        while (first < most && old[first] === value[first]) {
            first++;
        }
        while (last < most && old[old.length - 1 - last] ===
            value[value.length - 1 - last]) {
            last++;
        }
        if (first + last > most) {
            /* Repeated characters make the position of the edit ambiguous,
             * so use the caret to locate it. */
            last = Math.max(most - first, Math.min(last, value.length - caret));
            first = most - last;
        }
        this.parts = this.parts.slice(0, first).concat(
            this.splitInsertedText(value.slice(first, value.length - last), first),
            this.parts.slice(old.length - last));
        this.value = value;
    }

    /**
     * Splits inserted text into pieces. New lines use the previous line ending
     * in the stored text, or the next line ending if there is no previous one.
     * @param {string} text
     * @param {number} at
     */
    splitInsertedText(text, at) {
        const letters = text.split("");
        const isEnd = (/** @type {string} */ part) => /^(\r\n?|\n)$/u.test(part);

        if (!letters.includes("\n")) {
            return letters;
        }
        const end = this.parts.slice(0, at).reverse().find(isEnd) ??
            this.parts.slice(at).find(isEnd) ?? "\n";

        return letters.map((letter) => letter === "\n" ? end : letter);
    }
}

/**
 * Returns a mapping that displays the text without reformatting it.
 * @param {string} text
 */
export function plainMapping(text) {
    return new TextMapping(text.replace(/\r\n?/gu, "\n"),
        text.match(/\r\n|[^]/g) ?? []);
}

/**
 * Returns a mapping that displays valid JSON pretty-printed.
 * @param {string} text
 */
export function prettyJsonMapping(text) {
    const parts = tokenize(text), gaps = indentationOf(parts);
    /** @type {string[]} */
    const letters = [];
    let value = "", at = 0;

    parts.forEach((part, i) => {
        const blank = text.slice(at, part.at);
        const gap = gaps[i] || (blank && " ");

        if (gap !== "") {
            /* Map the first displayed whitespace character to all of the
             * original whitespace. */
            letters.push(blank, ...new Array(gap.length - 1).fill(""));
        }
        for (const letter of part.text.split("")) {
            letters.push(letter);
        }
        value += gap + part.text;
        at = part.at + part.text.length;
    });

    const rest = plainMapping(text.slice(at));

    return new TextMapping(value + rest.value, [...letters, ...rest.parts]);
}

/**
 * The mapping of each textarea that was passed to keepLineEndings().
 * @type {WeakMap<HTMLTextAreaElement, TextMapping>}
 */
const mappings = new WeakMap();

/**
 * Makes an empty textarea remember the line endings of pasted text, which the
 * browser converts to LF. Returns the textarea.
 * @param {HTMLTextAreaElement} area
 */
export function keepLineEndings(area) {
    const mapping = plainMapping("");
    /** @type {string[]} */
    let pasted = [];

    area.addEventListener("paste", (event) => {
        pasted = plainMapping(event.clipboardData?.getData("text/plain") ?? "").parts;
    });
    area.addEventListener("input", (event) => {
        const end = area.selectionEnd;

        mapping.applyEdit(area.value, end);
        if (/** @type {InputEvent} */ (event).inputType === "insertFromPaste") {
            const start = end - pasted.length;

            /* Replace only line endings, in case the browser altered the text. */
            mapping.parts = mapping.parts.map((part, i) =>
                mapping.value[i] === "\n" && /^[\r\n]/u.test(pasted[i - start] ?? "")
                    ? pasted[i - start] : part);
        }
    });
    mappings.set(area, mapping);
    return area;
}

/**
 * Returns the text of a textarea, with the line endings that keepLineEndings()
 * has recorded.
 * @param {HTMLTextAreaElement} area
 */
export function storedText(area) {
    const mapping = mappings.get(area);

    return mapping?.value === area.value ? mapping.text : area.value;
}
