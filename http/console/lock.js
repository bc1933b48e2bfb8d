/* Shows the holders and waiters of a lock above the list of its znode's
 * children. */
import { api, apiPath, linkToSessions } from "./api.js";
import { h, labelCells, patchChildren } from "./dom.js";
import { asText, escapeInvisible, formatAge, fromBase64 } from "./text.js";
import { Updater } from "./updater.js";

/** @typedef {{name: string, data?: string | null, data_base64?: string, holds: boolean, session: string | null, age_ms: number | null, connected: boolean | null, address: string | null}} Place */

const SHOWN = 20;
const TITLES = ["Lock state", "Owner", "Requested", "Session", "Address"];
/* Matches the names of the lock znodes that kazoo, Curator and Corral
 * create. A kazoo lease is named by a bare ID. */
const LOCK_NODE_NAME = /(?:__r?lock__|lock-|latch-|lease-|__READ__|__WRIT__)-?\d{9,}$|^[\da-f]{32}$/u;

export class LockQueue {
    /** @param {string} path the path of the lock's znode */
    constructor(path) {
        this.path = path;
        this.isLock = false;
        this.element = h("div", { class: "line" });
        this.updater = new Updater(this.element, (signal) => this.load(signal),
            { paced: true });
        this.updater.restart();
    }

    /**
     * Reloads the wait queue if the children look like those of a lock.
     * @param {string[]} names the current children of the znode
     */
    show(names) {
        this.isLock = names.some((name) => LOCK_NODE_NAME.test(name)) ||
            names.includes("leases") && names.includes("locks");
        this.updater.invalidate();
    }

    /** @param {AbortSignal} signal */
    async load(signal) {
        this.draw(!this.isLock ? [] : (await api.json(apiPath("lock", this.path),
            { query: { addresses: true }, signal })).line);
    }

    /** @param {Place[]} line */
    draw(line) {
        patchChildren(this.element, line.length > 0 && h("div", { class: "wide" },
            h("table", {}, h("thead", {}, h("tr", {}, TITLES.map((title) =>
                h("th", {}, title)))),
                    h("tbody", {}, line.slice(0, SHOWN).map(contenderRow)))),
        line.length > SHOWN && h("p", { class: "hint" },
            `${line.length - SHOWN} more waiting.`),
        line.some(({ holds, session }) => holds && session !== null) &&
            h("p", { class: "hint" }, "To release the lock of an unresponsive holder, "
                + `select its session and close it.${
                line.some(({ address }) => address !== null) ? ""
                    : " Client addresses are visible only to administrators."}`));
    }
}

/**
 * Returns the identifier that a contender stored in its lock znode.
 * @param {Place} place
 */
function contenderName({ data, data_base64: base64 }) {
    const text = base64 === undefined ? data : asText(fromBase64(base64));

    return text ? escapeInvisible(text.slice(0, 200)) : "–";
}

/** @param {Place} place */
function contenderRow(place) {
    return labelCells(TITLES, h("tr", { class: place.holds && "holds" },
        h("th", { scope: "row" }, place.holds ? "Holding" : "Waiting"),
        h("td", {}, contenderName(place)),
        h("td", {}, place.age_ms === null ? "" : formatAge(Date.now() - place.age_ms)),
        h("td", {}, place.session === null ? "None (persistent znode)"
            : h("a", { class: "mono", href: linkToSessions(place.session) },
                place.session)),
        h("td", {}, place.connected === false ? "Disconnected"
            : escapeInvisible(place.address ?? "–"))));
}
