/* A JSON tokenizer for highlighting, formatting and locating syntax errors.
 * The result of JSON.parse() is never saved, because parsing rounds large
 * numbers and drops duplicate keys. */

/** @typedef {"key" | "string" | "number" | "word" | "sign" | "odd"} Kind */
/** @typedef {{kind: Kind, at: number, text: string}} Part */
/** @typedef {{at: number, why: string}} Fault */

const PART = new RegExp([
    '("[^"\\\\\\u0000-\\u001f]*(?:\\\\[^][^"\\\\\\u0000-\\u001f]*)*")',
    "(-?(?:0|[1-9][0-9]*)(?:\\.[0-9]+)?(?:[eE][+-]?[0-9]+)?(?![\\w.+-]))",
    "((?:true|false|null)(?![\\w.+-]))",
    "([[\\]{},:])",
    '("[^\\n\\r]*|[^ \\t\\r\\n"[\\]{},:]+)'].join("|"), "g");
/** @type {Kind[]} */
const KINDS = ["string", "number", "word", "sign", "odd"];
// Deeper JSON is treated as plain text, because its indentation would grow with
// the square of the depth.
const DEPTH_MAX = 100;
const ESCAPES = /\\(?!["\\/bfnrt]|u[0-9a-fA-F]{4})/u;

/**
 * Splits a text into tokens, omitting whitespace. Also accepts invalid JSON.
 * @param {string} text
 * @returns {Part[]}
 */
export function tokenize(text) {
    /** @type {Part[]} */
    const parts = [];

    for (const match of text.matchAll(PART)) {
        const before = parts[parts.length - 1];
        const kind = KINDS[match.slice(1).findIndex((one) => one !== undefined)];

        if (match[0] === ":" && before?.kind === "string") {
            before.kind = "key";
        }
        parts.push({ kind, at: /** @type {number} */ (match.index),
            text: match[0] });
    }
    return parts;
}

/** The parser states. Each describes the expected token, for error messages. */
const VALUE = "a value", ITEM = "a value or ]", KEY = "a quoted key",
    FIRST_KEY = "a quoted key or }", COLON = "a colon", END = "the end";

/**
 * Returns an error message if a token is invalid in itself, and otherwise null.
 * @param {Part} part
 * @returns {string | null}
 */
function tokenError({ kind, text }) {
    if (kind === "odd") {
        return text.startsWith('"') ? "Unterminated string."
            : /^'/u.test(text) ? "Strings must use double quotes."
                : `“${text.slice(0, 20)}” is not a valid JSON value.`;
    }
    return (kind === "string" || kind === "key") && ESCAPES.test(text)
        ? "Invalid escape sequence." : null;
}

/**
 * Returns the first syntax error in a JSON text, or null if it is valid.
 * @param {string} text
 * @param {Part[]} [parts] the tokens of text
 * @returns {Fault | null}
 */
export function findSyntaxError(text, parts = tokenize(text)) {
    /** @type {string[]} */
    const open = [];
    const next = () => open.length === 0 ? END
        : `a comma or ${open[open.length - 1]}`;
    let wanted = VALUE;

    for (const { kind, at, text: part } of parts) {
        const why = tokenError({ kind, at, text: part });
        const isValue = wanted === VALUE || wanted === ITEM;
        const isKey = wanted === KEY || wanted === FIRST_KEY;

        if (why !== null) {
            return { at, why };
        }
        if (isValue && (part === "{" || part === "[")) {
            open.push(part === "{" ? "}" : "]");
            wanted = part === "{" ? FIRST_KEY : ITEM;
        } else if (isValue && kind !== "sign" && kind !== "key") {
            wanted = next();
        } else if (isKey && (kind === "key" || kind === "string")) {
            wanted = COLON;
        } else if (wanted === COLON && part === ":") {
            wanted = VALUE;
        } else if (wanted.startsWith("a comma") && part === ",") {
            wanted = open[open.length - 1] === "}" ? KEY : VALUE;
        } else if (part === open[open.length - 1] &&
            /[\]}]$/u.test(wanted)) {
            open.pop();
            wanted = next();
        } else {
            return { at, why: wanted === END ? "Unexpected text after the value."
                : `Expected ${wanted}.` };
        }
    }
    return wanted === END ? null : { at: text.trimEnd().length,
        why: `Expected ${wanted}.` };
}

/**
 * Returns the whitespace that precedes each token in pretty-printed JSON.
 * @param {Part[]} parts the tokens of a valid JSON text
 * @returns {string[]}
 */
export function indentationOf(parts) {
    let depth = 0, before = "";

    return parts.map(({ text }) => {
        const opened = before === "{" || before === "[";
        const closes = text === "}" || text === "]";
        const line = closes ? !opened : opened || before === ",";

        depth -= closes ? 1 : 0;

        const gap = line ? `\n${"  ".repeat(depth)}` : before === ":" ? " " : "";

        depth += text === "{" || text === "[" ? 1 : 0;
        before = text;
        return gap;
    });
}

/**
 * Pretty-prints JSON. Only the whitespace between tokens changes.
 * @param {string} text
 */
export function prettyPrint(text) {
    const parts = tokenize(text), gaps = indentationOf(parts);

    return parts.map((part, i) => gaps[i] + part.text).join("");
}

/**
 * Returns true if objects and arrays are nested more than DEPTH_MAX levels deep.
 * @param {string} text valid JSON
 */
function isTooDeep(text) {
    let depth = 0, inString = false;

    for (let i = 0; i < text.length && depth <= DEPTH_MAX; i++) {
        if (text[i] === "\\") {
            i++;
        } else if (text[i] === '"') {
            inString = !inString;
        } else if (!inString) {
            depth += "[{".includes(text[i]) ? 1 : "]}".includes(text[i]) ? -1 : 0;
        }
    }
    return depth > DEPTH_MAX;
}

/**
 * Returns true if the text is a valid JSON object or array that can be
 * formatted.
 * @param {string} text
 */
export function isJson(text) {
    try {
        return /^\s*[[{]/u.test(text) && JSON.parse(text) !== null && !isTooDeep(text);
    } catch {
        return false;
    }
}
