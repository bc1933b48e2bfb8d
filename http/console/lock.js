/* Who holds a lock, and who waits for it: above the children of its node. */
import { api, at, linkToSessions } from "./api.js";
import { messageOf } from "./dialogs.js";
import { fill, h, titled } from "./dom.js";
import { ago, asText, fromBase64, visible } from "./text.js";

/** @typedef {{name: string, data?: string | null, data_base64?: string, holds: boolean, session: string | null, age_ms: number | null, connected: boolean | null, address: string | null}} Place */

const SHOWN = 20;
const REST = 5; // times as long as a look took, until the next one
const TITLES = ["", "Who", "Asked", "Session", "Address"];
/* As kazoo, Curator and Corral name them; kazoo's leases are an id alone. */
const CLAIM = /(?:__r?lock__|lock-|latch-|lease-|__READ__|__WRIT__)-?\d{9,}$|^[\da-f]{32}$/u;

export class Line {
    /** @param {string} path of the lock */
    constructor(path) {
        this.path = path;
        this.stale = false;
        this.reading = false;
        this.element = h("div", { class: "line" });
    }

    /**
     * Its children have changed.
     * @param {string[]} names
     */
    async show(names) {
        if (!names.some((name) => CLAIM.test(name)) &&
            !(names.includes("leases") && names.includes("locks"))) {
            fill(this.element);
            return;
        }
        this.stale = true;
        if (this.reading) {
            return;
        }
        this.reading = true;
        while (this.stale) {
            const began = Date.now();

            this.stale = false;
            await this.read();
            await new Promise((resolve) => {
                window.setTimeout(resolve, REST * (Date.now() - began));
            });
        }
        this.reading = false;
    }

    async read() {
        try {
            const { line } = await api.json(at("lock", this.path),
                { query: { addresses: true } });

            this.draw(line);
        } catch (error) {
            fill(this.element, h("p", { class: "hint" }, messageOf(error)));
        }
    }

    /** @param {Place[]} line */
    draw(line) {
        fill(this.element, line.length > 0 && h("div", { class: "wide" },
            h("table", {}, h("thead", {}, h("tr", {}, TITLES.map((title) =>
                h("th", {}, title)))), h("tbody", {}, line.slice(0, SHOWN).map(row)))),
        line.length > SHOWN && h("p", { class: "hint" },
            `${line.length - SHOWN} more wait.`),
        line.some(({ holds, session }) => holds && session !== null) &&
            h("p", { class: "hint" }, `If a holder hangs, choose its session to end it.${
                line.some(({ address }) => address !== null) ? ""
                    : " Administrators see addresses, too."}`));
    }
}

/** @param {Place} place what its program says of itself */
function whoIs({ data, data_base64: base64 }) {
    const text = base64 === undefined ? data : asText(fromBase64(base64));

    return text ? visible(text.slice(0, 200)) : "–";
}

/** @param {Place} place */
function row(place) {
    return titled(TITLES, h("tr", { class: place.holds && "holds" },
        h("th", { scope: "row" }, place.holds ? "holds" : "waits"),
        h("td", {}, whoIs(place)),
        h("td", {}, place.age_ms === null ? "" : ago(Date.now() - place.age_ms)),
        h("td", {}, place.session === null ? "none: its node stays"
            : h("a", { class: "mono", href: linkToSessions(place.session) },
                place.session)),
        h("td", {}, place.connected === false ? "not connected"
            : visible(place.address ?? "–"))));
}
