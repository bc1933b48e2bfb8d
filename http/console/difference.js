/* Computes and renders a line-by-line diff of two versions of a znode's
 * data. */
import { button, h, setChildren } from "./dom.js";
import { indentationOf, isJson, tokenize } from "./json.js";
import { asText, formatCount, hexLine, pluralize } from "./text.js";

/** @typedef {{sign: " " | "-" | "+", text: string}} Line */

// The maximum number of line pairs to compare. Larger inputs are shown as
// entirely replaced.
const TABLE_MAX = 4000000;
// The maximum length of formatted JSON. The indentation of deeply nested JSON
// can be much longer than the data.
const FORMATTED_MAX = 8000000;
const AROUND = 2; // The number of context lines shown around each change.
const BESIDE = 60; // The characters of context that are shown in a long line.
/**
 * The number of lines, and of changed characters in one line, that are shown.
 * @typedef {{lines: number, characters: number}} Limits
 */
const INITIAL_LIMITS = { lines: 500, characters: 600 };
const NO_LIMITS = { lines: Infinity, characters: Infinity };

/**
 * Computes a diff with the longest common subsequence algorithm.
 * @param {string[]} before
 * @param {string[]} after
 * @returns {Line[]}
 */
function diffByLcs(before, after) {
    const wide = after.length + 1;

    if (before.length * after.length > TABLE_MAX) {
        return [...before.map((text) => /** @type {Line} */ ({ sign: "-", text })),
            ...after.map((text) => /** @type {Line} */ ({ sign: "+", text }))];
    }
    /* Entry (i, j) is the length of the longest common subsequence of the
     * lines from before[i] and after[j] onward. */
    const common = new Uint32Array((before.length + 1) * wide);
    /** @type {Line[]} */
    const lines = [];
    let i = before.length, j;

    while (i-- > 0) {
        for (j = after.length; j-- > 0;) {
            common[i * wide + j] = before[i] === after[j]
                ? common[(i + 1) * wide + j + 1] + 1
                : Math.max(common[(i + 1) * wide + j], common[i * wide + j + 1]);
        }
    }
    for (i = 0, j = 0; i < before.length || j < after.length;) {
        if (i < before.length && before[i] === after[j]) {
            lines.push({ sign: " ", text: before[i++] });
            j++;
        } else if (i < before.length && (j === after.length ||
            common[(i + 1) * wide + j] >= common[i * wide + j + 1])) {
            lines.push({ sign: "-", text: before[i++] });
        } else {
            lines.push({ sign: "+", text: after[j++] });
        }
    }
    return lines;
}

/**
 * Returns the lengths of the common prefix and of the common suffix.
 * @param {string[] | string} before
 * @param {string[] | string} after
 */
function commonEnds(before, after) {
    const most = Math.min(before.length, after.length);
    let first = 0, last = 0;

    while (first < most && before[first] === after[first]) {
        first++;
    }
    while (last < most - first && before[before.length - 1 - last] ===
        after[after.length - 1 - last]) {
        last++;
    }
    return [first, last];
}

/**
 * Returns true if the versions differ, and the part that differs is small
 * enough to be compared line by line.
 * @param {string[]} before
 * @param {string[]} after
 */
function hasLineDiff(before, after) {
    const [first, last] = commonEnds(before, after);
    const removed = before.length - first - last, added = after.length - first - last;

    return removed + added > 0 && removed * added <= TABLE_MAX;
}

/**
 * Computes a diff, skipping the common prefix and suffix to save time.
 * @param {string[]} before
 * @param {string[]} after
 * @returns {Line[]}
 */
function diffLines(before, after) {
    const [first, last] = commonEnds(before, after);
    const same = (/** @type {string} */ text) =>
        /** @type {Line} */ ({ sign: " ", text });

    return [...before.slice(0, first).map(same),
        ...diffByLcs(before.slice(first, before.length - last),
            after.slice(first, after.length - last)),
        ...before.slice(before.length - last).map(same)];
}

/**
 * Splits a text into lines, keeping the line endings.
 * @param {string} text
 */
function splitLines(text) {
    return text.match(/[^\r\n]*(?:\r\n|\r|\n)|[^\r\n]+$/gu) ?? [];
}

/**
 * Splits JSON into indented lines. Returns null if the text is neither
 * JSON nor empty, or if the result would be too long.
 * @param {string} text
 */
function formatJson(text) {
    if (!isJson(text)) {
        return text === "" ? [] : null;
    }
    const parts = tokenize(text), gaps = indentationOf(parts);

    return gaps.reduce((sum, gap) => sum + gap.length, text.length) > FORMATTED_MAX
        ? null : parts.map((part, i) => gaps[i] + part.text).join("").split("\n");
}

/** @param {Uint8Array} bytes */
function splitHex(bytes) {
    return Array.from({ length: Math.ceil(bytes.length / 16) }, (_, i) =>
        hexLine(bytes, i));
}

/**
 * Replaces CR and LF with visible symbols.
 * @param {string} text
 */
function showLineEndings(text) {
    return text.replace(/\r/gu, "␍").replace(/\n/gu, "↵");
}

/**
 * Splits a changed line into the part that differs and the parts around it.
 * @param {string} text
 * @param {string} other the corresponding line in the other version
 */
function splitAtChange(text, other) {
    const [first, last] = commonEnds(text, other);

    return [text.slice(0, first), text.slice(first, text.length - last),
        text.slice(text.length - last)].map(showLineEndings);
}

/**
 * Returns, for each line, the text of the corresponding line in the other
 * version, or "". The nth deleted line of a hunk corresponds to its nth added
 * line.
 * @param {Line[]} lines
 */
function counterparts(lines) {
    const found = lines.map(() => "");
    let unpaired = 0, end = 0; // The deleted lines that have no partner yet.

    lines.forEach(({ sign, text }, i) => {
        if (sign === "-") {
            unpaired = end === i ? unpaired : i;
            end = i + 1;
        } else if (sign === " ") {
            unpaired = end;
        } else if (unpaired < end) {
            found[i] = lines[unpaired].text;
            found[unpaired++] = text;
        }
    });
    return found;
}

/**
 * Renders a diff, collapsing long runs of unchanged lines. "hidden" counts the
 * changed lines that the limits have omitted or shortened.
 * @param {Line[]} lines
 * @param {Limits} limits
 */
function renderDiffLines(lines, limits) {
    const near = new Set(), others = counterparts(lines);
    /** @type {HTMLElement[]} */
    const drawn = [];
    let skipped = 0, hidden = 0;

    lines.forEach(({ sign }, i) => {
        for (let at = i - AROUND; sign !== " " && at <= i + AROUND; at++) {
            near.add(at);
        }
    });
    const flushSkipped = () => {
        if (skipped > 0) {
            drawn.push(h("div", { class: "skipped" }, `⋯ ${pluralize(skipped, "line")}`));
            skipped = 0;
        }
    };

    lines.forEach(({ sign, text }, i) => {
        if (!near.has(i) || drawn.length > limits.lines) {
            skipped++;
            hidden += sign === " " ? 0 : 1;
            return;
        }
        flushSkipped();
        if (sign === " ") {
            drawn.push(h("div", {}, `  ${text.length > 2 * BESIDE
                ? `${text.slice(0, 2 * BESIDE)}…` : text.replace(/[\r\n]+$/u, "")}`));
            return;
        }
        const [before, middle, after] = splitAtChange(text, others[i]);
        const shortened = middle.length > limits.characters;

        hidden += shortened ? 1 : 0;
        drawn.push(h("div", { class: sign === "-" ? "old" : "new" }, `${sign} `,
            before.length > 2 * BESIDE ? `…${before.slice(-BESIDE)}` : before,
            h("mark", {}, shortened ? `${middle.slice(0, limits.characters)}… (${
                formatCount(middle.length)} characters)` : middle),
            after.length > 2 * BESIDE ? `${after.slice(0, BESIDE)}…` : after));
    });
    flushSkipped();
    return { drawn, hidden };
}

/**
 * Fills an element with a diff. If the limits hide any change, a notice above
 * the diff says so and offers to show everything.
 * @param {HTMLElement} element
 * @param {Line[]} lines
 * @param {boolean} asJson
 * @param {Limits} limits
 */
function drawDiff(element, lines, asJson, limits) {
    const { drawn, hidden } = renderDiffLines(lines, limits);

    setChildren(element,
        hidden > 0 && h("div", { class: "partial" },
            `This view omits or shortens ${pluralize(hidden, "changed line")}. `,
            button(null, "Show all changes", () => {
                drawDiff(element, lines, asJson, NO_LIMITS);
                element.focus();
            })),
        asJson && h("div", { class: "caption" }, "Formatted as JSON, ignoring whitespace"),
        drawn);
    return element;
}

/**
 * Returns an element that shows the diff. Binary data is compared as a hex
 * dump. JSON is formatted first, unless the versions differ only in whitespace
 * or the formatted versions are too long to compare.
 * @param {Uint8Array} before
 * @param {Uint8Array} after
 * @returns {HTMLElement}
 */
export function renderDiff(before, after) {
    const old = asText(before), changed = asText(after);
    const [oldJson, changedJson] = [old, changed].map((text) =>
        text === null ? null : formatJson(text));
    const asJson = oldJson !== null && changedJson !== null &&
        hasLineDiff(oldJson, changedJson);
    const lines = asJson ? diffLines(oldJson, changedJson)
        : old !== null && changed !== null
            ? diffLines(splitLines(old), splitLines(changed))
            : diffLines(splitHex(before), splitHex(after));

    return lines.every(({ sign }) => sign === " ")
        ? h("p", { class: "hint" }, "No differences.")
        : drawDiff(h("div", { class: "difference", tabindex: 0 }), lines, asJson,
            INITIAL_LIMITS);
}
