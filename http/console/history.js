/* What the pages about the history share: its changes, who made them, and what
 * is said where it has no answer. */
import { api, at, isForbidden, linkToSessions, Refusal } from "./api.js";
import { messageOf } from "./dialogs.js";
import { h } from "./dom.js";
import { logInHint } from "./login.js";
import { ago, date, visible } from "./text.js";

/**
 * A node at one moment.
 * @typedef {object} State
 * @property {string | null} [data]
 * @property {string} [data_base64]
 * @property {"forgotten" | "damaged" | "not-recorded"} [data_missing]
 * @property {import("./api.js").Permission[]} acl
 * @property {import("./api.js").Stat} stat
 */
/**
 * @typedef {object} Event
 * @property {"created" | "set" | "acl-set" | "deleted" | "expired" | "gap"} type
 * @property {string} zxid
 * @property {number} time
 * @property {string} path
 * @property {string | null} session
 * @property {string | null} address
 * @property {string | null} users with commas between them
 * @property {boolean} [by_server]
 */
/** @typedef {Event & State} Change */

/** The log of a path, newest first, a page at a time. */
export class Log {
    /**
     * @param {string} path
     * @param {Record<string, string | number | boolean>} query of /v1/log
     */
    constructor(path, query) {
        this.path = path;
        this.query = query;
        /** @type {string | false} */
        this.next = false;
        this.ended = false;
    }

    /** @returns {Promise<Change[]>} may be none before the end */
    async page() {
        const { changes, next } = await api.json(at("log", this.path),
            { query: { ...this.query, next: this.next } });

        this.next = next ?? false;
        this.ended = next === null;
        return changes;
    }
}

/**
 * The moment before a transaction.
 * @param {string} zxid
 */
export function before(zxid) {
    return `0x${(BigInt(zxid) - 1n).toString(16)}`;
}

/** @param {Change} change */
export function isDeletion({ type }) {
    return type === "deleted" || type === "expired";
}

/** @param {Change} change */
export function when({ time }) {
    return h("span", {}, date(time), h("span", { class: "quiet" }, `, ${ago(time)}`));
}

/**
 * @param {Change} change
 * @returns {HTMLElement | false} false: not known, or not to this user
 */
export function who({ type, by_server: byServer, users, address, session }) {
    const link = session !== null &&
        h("a", { href: linkToSessions(session), class: "mono" }, session);

    if (byServer) {
        return h("span", {}, "the servers: an empty container, or its TTL was over");
    }
    if (type === "expired") {
        return h("span", {}, "the end of its session ", link);
    }
    if (address === null) {
        return link && h("span", {}, "session ", link);
    }
    return h("span", {}, Boolean(users) && [h("b", {}, visible(users ?? "")), " at "],
        visible(address), link && [", session ", link]);
}

/**
 * Is there a change whose author only an administrator would see?
 * @param {Change[]} changes
 */
export function hidesAuthors(changes) {
    return changes.some((change) => change.type !== "gap" && who(change) === false);
}

/** @param {Change} gap */
export function gapText({ time, zxid }) {
    return `A gap: this server’s history lacks changes up to ${date(time)} (zxid ${
        zxid}). Another server may have them.`;
}

/**
 * Why a state has no data.
 * @param {State} state
 * @param {string} which as "The data"
 */
export function missingNotice({ data_missing: why }, which) {
    if (why === "not-recorded") {
        return h("p", { class: "notice" }, "The history does not record quota usage.");
    }
    return h("p", { class: "notice" }, why === "forgotten"
        ? `${which} were forgotten: an administrator has erased them from the history.`
        : `${which} are lost: the file that had them is damaged on this server.`);
}

/**
 * What a page shows in the place of the history.
 * @param {unknown} error
 */
export function noHistory(error) {
    if (isForbidden(error)) {
        return logInHint("You have no permission to read the history of this path.");
    }
    const none = error instanceof Refusal &&
        ["HISTORY_OFF", "UNIMPLEMENTED"].includes(error.name);

    return h("p", { class: "empty" }, none ? [h("b", {}, "This server keeps no history."),
        h("br"), error.message] : messageOf(error));
}
