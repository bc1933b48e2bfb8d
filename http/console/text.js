/* Formats names, data, numbers and times for display. Invisible characters
 * are escaped, so that one name cannot be disguised as another. */

/* Matches invisible characters and unusual spaces, which could make two
 * names look alike. tools/corral/text.c lists the same code points. */
const UNSEEN =
    /[\p{Cc}\p{Default_Ignorable_Code_Point}\u2800\ufff9-\ufffb]|(?! )\p{White_Space}/gu;
// Matches the spaces that HTML rendering would collapse or hide.
const EDGES = /^ +| +$| {2,}/gu;

/**
 * Returns a name with its invisible characters escaped as \uXXXX.
 * @param {string} name
 */
export function escapeInvisible(name) {
    const escaped = (/** @type {string} */ character) => {
        const code = /** @type {number} */ (character.codePointAt(0)).toString(16);

        return code.length > 4 ? `\\u{${code}}` : `\\u${code.padStart(4, "0")}`;
    };

    return name.replace(UNSEEN, escaped).replace(EDGES, (blanks) =>
        [...blanks].map(escaped).join(""));
}

const CONTROL = /[\u0000-\u0008\u000b\u000c\u000e-\u001f]/u;
const ODD = new RegExp(`\ufffd|${CONTROL.source}`, "gu");

/**
 * @param {Uint8Array} a
 * @param {Uint8Array} b
 */
export function bytesEqual(a, b) {
    return a.length === b.length && a.every((byte, i) => byte === b[i]);
}

/**
 * Decodes bytes as text. Returns null if they are not valid UTF-8 or contain
 * control characters.
 * @param {Uint8Array} bytes
 * @returns {string | null}
 */
export function asText(bytes) {
    try {
        const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })
            .decode(bytes);

        return CONTROL.test(text) ? null : text;
    } catch {
        return null;
    }
}

/**
 * Describes the first byte that prevents data from being displayed as text.
 * @param {Uint8Array} bytes data that is not displayable text
 */
export function explainBinary(bytes) {
    const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
    const encoder = new TextEncoder();

    for (const { 0: odd, index } of text.matchAll(ODD)) {
        const at = encoder.encode(text.slice(0, index)).length;
        const byte = `byte ${at + 1} (0x${hexText(bytes.subarray(at, at + 1))})`;

        if (odd !== "\ufffd") {
            return `${byte} is a control character.`;
        }
        if (!bytesEqual(bytes.subarray(at, at + 3), encoder.encode(odd))) {
            return `${byte} is not valid UTF-8.`;
        }
    }
    return "";
}

/**
 * Describes a text's byte order mark and any line endings other than LF.
 * Returns "" if there is nothing to report.
 * @param {string} text
 */
export function describeLineEndings(text) {
    const ends = new Set(text.match(/\r\n|\r|\n/gu));
    const name = (/** @type {string} */ end) => end === "\n" ? "LF"
        : end === "\r" ? "CR" : "CRLF";

    return [text.startsWith("\ufeff") && "The text starts with a byte order mark.",
        ends.size > 1 ? `The line endings are mixed: ${
            [...ends].map(name).join(" and ")}.`
            : ends.size === 1 && !ends.has("\n") &&
                `Lines end with ${[...ends].map(name).join("")}.`,
    ].filter((line) => line !== false).join(" ");
}

/** @param {string} base64 */
export function fromBase64(base64) {
    return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}

/** @param {Uint8Array} bytes */
export function toBase64(bytes) {
    let text = "";

    for (let i = 0; i < bytes.length; i += 8192) {
        text += String.fromCharCode(...bytes.subarray(i, i + 8192));
    }
    return btoa(text);
}

/**
 * Formats one line of a hex dump: the offset, the bytes and their ASCII form.
 * @param {Uint8Array} bytes
 * @param {number} line
 * @param {number} [width] the number of bytes per line
 */
export function hexLine(bytes, line, width = 16) {
    const part = bytes.subarray(line * width, (line + 1) * width);
    const hex = [...part].map((byte) => byte.toString(16).padStart(2, "0"));
    const letters = [...part].map((byte) =>
        byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "·");

    return `${(line * width).toString(16).padStart(6, "0")}  ${
        hex.join(" ").padEnd(3 * width)} ${letters.join("")}`;
}

/**
 * Formats bytes as hexadecimal pairs, 16 per line.
 * @param {Uint8Array} bytes
 */
export function hexText(bytes) {
    let text = "";

    bytes.forEach((byte, i) => {
        text += `${i === 0 ? "" : i % 16 === 0 ? "\n" : " "}${
            byte.toString(16).padStart(2, "0")}`;
    });
    return text;
}

/**
 * Parses hexadecimal pairs, ignoring whitespace. Returns null if the number of
 * digits is odd or a character is invalid.
 * @param {string} text
 * @returns {Uint8Array | null}
 */
export function fromHex(text) {
    const digits = text.replace(/\s/gu, "");

    if (digits.length % 2 !== 0 || /[^0-9a-f]/iu.test(digits)) {
        return null;
    }
    return Uint8Array.from(digits.match(/../gu) ?? [], (pair) =>
        parseInt(pair, 16));
}

/** @param {number} bytes */
export function formatSize(bytes) {
    const units = ["B", "kB", "MB", "GB", "TB"];
    let unit = 0;

    while (bytes >= 1000 && unit < units.length - 1) {
        bytes /= 1000;
        unit++;
    }
    return `${unit === 0 || bytes >= 100 ? Math.round(bytes)
        : bytes.toFixed(1)} ${units[unit]}`;
}

/** @param {number} number */
export function formatCount(number) {
    return number.toLocaleString("en-US");
}

/**
 * Formats a number followed by a singular or plural noun.
 * @param {number} number
 * @param {string} one the singular, such as "znode"
 * @param {string} [more] the plural
 */
export function pluralize(number, one, more = `${one}s`) {
    return `${formatCount(number)} ${number === 1 ? one : more}`;
}

/**
 * Returns true if text matches whole components of an address. For example,
 * 10.0.0.14 matches "10.0" but not "10.0.0.1".
 * @param {string} address
 * @param {string} text
 */
function matchesAddressParts(address, text) {
    const parts = (/** @type {string} */ all) =>
        `.${all}.`.replace(/[.:[\]]+/gu, ".");

    return parts(address).includes(parts(text));
}

/**
 * Returns the items whose addresses or other texts contain the filter text. If
 * any address matches by whole components, partial address matches are omitted:
 * "10.0.0.1" finds 10.0.0.14 only if no item has the address 10.0.0.1.
 * @template T
 * @param {T[]} all
 * @param {string} text
 * @param {(one: T) => string[]} addressesOf
 * @param {(one: T) => string[]} textsOf
 * @returns {T[]}
 */
export function filterByText(all, text, addressesOf, textsOf) {
    const wanted = text.trim().toLowerCase();
    const isIn = (/** @type {string} */ one) => one.toLowerCase().includes(wanted);
    const isPart = (/** @type {string} */ one) => matchesAddressParts(one, wanted);
    const fits = all.some((one) => addressesOf(one).some(isPart)) ? isPart : isIn;

    return all.filter((one) => addressesOf(one).some(fits) ||
        textsOf(one).some(isIn));
}

/**
 * Formats a timestamp as a local date and time.
 * @param {number} ms milliseconds since the Unix epoch
 */
export function formatDate(ms) {
    const at = new Date(ms);

    return Number.isNaN(at.getTime()) ? String(ms)
        : at.toLocaleString("sv-SE", { year: "numeric", month: "2-digit",
            day: "2-digit", hour: "2-digit", minute: "2-digit",
            second: "2-digit", timeZoneName: "short" });
}

/**
 * Formats a timestamp as a relative time, such as "3 hours ago".
 * @param {number} ms milliseconds since the Unix epoch
 */
export function formatAge(ms) {
    const seconds = Math.max(0, (Date.now() - ms) / 1000);

    for (const [unit, length] of /** @type {[string, number][]} */ (
        [["day", 86400], ["hour", 3600], ["minute", 60]])) {
        if (seconds >= length) {
            const n = Math.floor(seconds / length);

            return `${n} ${unit}${n === 1 ? "" : "s"} ago`;
        }
    }
    return "just now";
}
