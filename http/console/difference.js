/* Computes and renders a line-by-line diff of two versions of a znode's
 * data. */
import { h } from "./dom.js";
import { indentationOf, isJson, tokenize } from "./json.js";
import { asText, formatCount, hexLine } from "./text.js";

/** @typedef {{sign: " " | "-" | "+", text: string}} Line */

// The maximum number of line pairs to compare. Larger inputs are shown as
// entirely replaced.
const TABLE_MAX = 4000000;
// The maximum length of formatted JSON. The indentation of deeply nested JSON
// can be much longer than the data.
const FORMATTED_MAX = 8000000;
const AROUND = 2; // The number of context lines shown around each change.
const LINES_MAX = 500;
// Long lines are shortened to this many characters of context and of changed
// text, respectively.
const BESIDE = 60, PIECE_MAX = 600;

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
 * Returns the number of lines in the common prefix and in the common suffix.
 * @param {string[]} before
 * @param {string[]} after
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
 * Renders a changed line, highlighting the difference and shortening the rest.
 * @param {Line} line
 * @param {string} other the corresponding line in the other version
 */
function changedLine({ sign, text }, other) {
    const most = Math.min(text.length, other.length);
    let first = 0, last = 0;

    while (first < most && text[first] === other[first]) {
        first++;
    }
    while (last < most - first && text[text.length - 1 - last] ===
        other[other.length - 1 - last]) {
        last++;
    }
    const before = showLineEndings(text.slice(0, first));
    const middle = showLineEndings(text.slice(first, text.length - last));
    const after = showLineEndings(text.slice(text.length - last));

    return h("div", { class: sign === "-" ? "old" : "new" }, `${sign} `,
        before.length > 2 * BESIDE ? `…${before.slice(-BESIDE)}` : before,
        h("mark", {}, middle.length > PIECE_MAX
            ? `${middle.slice(0, PIECE_MAX)}… (${formatCount(middle.length)} characters)`
            : middle),
        after.length > 2 * BESIDE ? `${after.slice(0, BESIDE)}…` : after);
}

/**
 * Renders a diff, collapsing long runs of unchanged lines.
 * @param {Line[]} lines
 * @returns {HTMLElement[]}
 */
function renderDiffLines(lines) {
    const near = new Set();
    /** @type {HTMLElement[]} */
    const drawn = [];
    let skipped = 0;

    lines.forEach(({ sign }, i) => {
        for (let at = i - AROUND; sign !== " " && at <= i + AROUND; at++) {
            near.add(at);
        }
    });
    const flushSkipped = () => {
        if (skipped > 0) {
            drawn.push(h("div", { class: "skipped" }, `⋯ ${formatCount(skipped)} line${
                skipped === 1 ? "" : "s"}`));
            skipped = 0;
        }
    };

    lines.forEach((line, i) => {
        if (!near.has(i) || drawn.length > LINES_MAX) {
            skipped++;
            return;
        }
        flushSkipped();
        drawn.push(line.sign === " " ? h("div", {}, `  ${line.text.length >
            2 * BESIDE ? `${line.text.slice(0, 2 * BESIDE)}…`
            : line.text.replace(/[\r\n]+$/u, "")}`)
            : changedLine(line, counterpartText(lines, i)));
    });
    flushSkipped();
    return drawn;
}

/**
 * Returns the text of the line that corresponds to a changed line, or "". The
 * nth deleted line of a hunk corresponds to its nth added line.
 * @param {Line[]} lines
 * @param {number} i
 */
function counterpartText(lines, i) {
    const { sign } = lines[i];
    let first = i, behind = i;

    while (first > 0 && lines[first - 1].sign === sign) {
        first--;
    }
    while (lines[behind]?.sign === sign) {
        behind++;
    }
    if (sign === "-") {
        const other = lines[behind + i - first];

        return other?.sign === "+" && lines.slice(behind, behind + i - first)
            .every((line) => line.sign === "+") ? other.text : "";
    }
    let start = first;

    while (start > 0 && lines[start - 1].sign === "-") {
        start--;
    }
    return start + i - first < first ? lines[start + i - first].text : "";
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
        : h("div", { class: "difference", tabindex: 0 },
            asJson && h("div", { class: "caption" }, "Formatted as JSON, ignoring whitespace"),
            renderDiffLines(lines));
}
