/* Code shared by the history views: reads the change log, and renders
 * authors, times and error messages. */
import { api, ApiError, apiPath, isForbidden, isUnavailable, linkToSessions }
    from "./api.js";
import { messageOf } from "./dialogs.js";
import { button, h, setChildren } from "./dom.js";
import { logInHint } from "./login.js";
import { escapeInvisible, formatAge, formatDate } from "./text.js";
import { Updater } from "./updater.js";

/**
 * The state of a znode at one point in time.
 * @typedef {object} State
 * @property {string | null} [data]
 * @property {string} [data_base64]
 * @property {"forgotten" | "damaged" | "not-recorded" | "withheld"} [data_missing]
 * @property {import("./api.js").Permission[]} acl
 * @property {import("./api.js").Stat} stat
 */
/**
 * The type, time and author of a change.
 * @typedef {object} Event
 * @property {"created" | "set" | "acl-set" | "deleted" | "expired" | "gap"} type
 * @property {string} zxid
 * @property {number} time
 * @property {string} path
 * @property {string | null} session
 * @property {string | null} address
 * @property {string | null} users a comma-separated list
 * @property {boolean} [by_server]
 * @property {boolean} [restored] set if a gap is the restore of a backup
 */
/** @typedef {Event & State} Change */

// How long one request waits for indexing before the progress is shown.
const WAIT_MS = 1000;

/** Reads the change log of a path one page at a time, newest first. */
export class Log {
    /**
     * @param {string} path
     * @param {Record<string, string | number | boolean>} query
     *     the parameters for /v1/log
     */
    constructor(path, query) {
        this.path = path;
        this.query = query;
        /** @type {string | false} */
        this.next = false;
        this.ended = false;
        this.interrupted = false; // An outage prevented reading the first page.
        /**
         * The zxid of the newest change in the first page, "" if that page was
         * empty, or null if it has not been read.
         * @type {string | null}
         */
        this.newest = null;
    }

    /**
     * Returns true if a change was recorded after the first page was read.
     * @param {AbortSignal} signal
     */
    async hasNewer(signal) {
        const { newest } = this;

        if (newest === null) {
            return false;
        }
        const { changes } = await api.json(apiPath("log", this.path),
            { query: { ...this.query, values: false, limit: 1, wait: WAIT_MS }, signal });

        return changes.length > 0 && BigInt(changes[0].zxid) > BigInt(newest);
    }

    /**
     * Fetches the next page. A page can be empty even if more pages follow.
     * While the server is indexing, shows the progress and repeats the request.
     * @param {HTMLElement} status the element that shows the progress; removing
     *     it from the document stops the retries
     * @returns {Promise<Change[]>}
     */
    async nextPage(status) {
        for (;;) {
            try {
                const { changes, next } = await api.json(apiPath("log", this.path),
                    { query: { ...this.query, next: this.next, wait: WAIT_MS } });

                this.newest = this.newest ?? changes[0]?.zxid ?? "";
                this.next = next ?? false;
                this.ended = next === null;
                return changes;
            } catch (error) {
                if (!(error instanceof ApiError) || error.name !== "OPERATION_TIMEOUT" ||
                    !status.isConnected) {
                    this.interrupted = this.newest === null && isUnavailable(error);
                    throw error;
                }
                setChildren(status, `Waiting for the server: ${error.message}`);
            }
        }
    }
}

/**
 * Returns an element that announces newer changes. A list of changes is not
 * reloaded automatically, because it would move while the user is reading it.
 * @param {{log: Log, reload: () => Promise<void>}} list
 */
export function newerChangesNotice(list) {
    const notice = h("p", { class: "notice", hidden: true }, "There are newer changes. ",
        button(null, "Refresh", () => {
            notice.hidden = true;
            list.reload();
        }));
    const element = h("div", {}, notice);

    /* The list itself reports why the history cannot be read. */
    new Updater(element, async (signal) => {
        const { log } = list;

        if (log.interrupted) {
            await list.reload();
        }
        notice.hidden = !await log.hasNewer(signal) || log !== list.log;
    }, { paced: true, fail: () => { } }).restart();
    return element;
}

/** Returns the status element for Log.nextPage(). */
export function loadingNotice() {
    return h("p", { class: "empty" }, "Loading the history…");
}

/**
 * Returns the zxid that precedes the given zxid.
 * @param {string} zxid
 */
export function previousZxid(zxid) {
    return `0x${(BigInt(zxid) - 1n).toString(16)}`;
}

/** @param {Change} change */
export function isDeletion({ type }) {
    return type === "deleted" || type === "expired";
}

/** @param {Change} change */
export function renderTime({ time }) {
    return h("span", {}, formatDate(time),
        h("span", { class: "quiet" }, `, ${formatAge(time)}`));
}

/**
 * Renders the author of a change. Returns false if the author is unknown or
 * hidden from this user.
 * @param {Change} change
 * @returns {HTMLElement | false}
 */
export function renderAuthor({ type, by_server: byServer, users, address, session }) {
    const link = session !== null &&
        h("a", { href: linkToSessions(session), class: "mono" }, session);

    if (byServer) {
        return h("span", {}, "the server (empty container or expired TTL)");
    }
    if (type === "expired") {
        return h("span", {}, "the end of session ", link);
    }
    if (address === null) {
        return link && h("span", {}, "session ", link);
    }
    return h("span", {},
        Boolean(users) && [h("b", {}, escapeInvisible(users ?? "")), " from "],
        escapeInvisible(address), link && [", session ", link]);
}

/**
 * Returns true if the author of any change is missing. The API reports authors
 * only to administrators. Changes to /zookeeper/config never have an author.
 * @param {Change[]} changes
 */
export function hidesAuthors(changes) {
    return changes.some((change) =>
        change.type !== "gap" && change.path !== "/zookeeper/config" &&
        renderAuthor(change) === false);
}

/** @param {Change} gap */
export function gapText({ time, zxid, restored }) {
    if (restored) {
        return `All znodes were restored from a backup at ${formatDate(time)} (zxid ${zxid}).`;
    }
    return `Gap in the history: this server did not record some changes up to ${
        formatDate(time)} (zxid ${zxid}). Another server may have recorded them.`;
}

/**
 * Returns a notice that explains why the history lacks the data of a version.
 * @param {State} state
 * @param {string} which the subject of the notice, such as "The data"
 */
export function missingNotice({ data_missing: why }, which) {
    if (why === "withheld") {
        return h("p", { class: "notice" }, `${which} is withheld. To read it, log in as `
            + "an administrator or as a user whom the ACL names.");
    }
    if (why === "not-recorded") {
        return h("p", { class: "notice" }, "The history does not record quota usage.");
    }
    return h("p", { class: "notice" }, why === "forgotten"
        ? `${which} was redacted from the history by an administrator.`
        : `${which} is unavailable because a history file on this server is corrupt.`);
}

/**
 * Returns the message to show when the history cannot be read.
 * @param {unknown} error
 */
export function historyErrorNotice(error) {
    if (isForbidden(error)) {
        return logInHint("You do not have permission to read the history of this path.");
    }
    const none = error instanceof ApiError &&
        ["HISTORY_OFF", "UNIMPLEMENTED"].includes(error.name);

    return h("p", { class: "empty" },
        none ? [h("b", {}, "History is not available on this server."),
        h("br"), error.message] : messageOf(error));
}
