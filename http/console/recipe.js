/* Shows the report of GET /v1/recipe above the list of a znode's children, and
 * lets the user read and requeue the failed items of a queue. */
import { api, apiPath, linkTo, linkToSessions, parentOf } from "./api.js";
import { messageOf, runAndReportErrors, showDialog, showToast } from "./dialogs.js";
import { button, h, labelCells, patchChildren } from "./dom.js";
import { asText, escapeInvisible, formatAge, formatCount, fromBase64, hexText }
    from "./text.js";
import { Updater } from "./updater.js";

/** @typedef {{data?: string | null, data_base64?: string}} WithData */
/** @typedef {WithData & {name: string, state: string, holds: boolean, session: string | null, age_ms: number | null, connected: boolean | null, address: string | null}} Participant */
/** @typedef {{name: string, path: string, priority: number | null, age_ms: number | null}} FailedItem */
/** @typedef {{kinds: string[], summary: string, participants: Participant[], unlisted: number, failed: number | null, failed_items: FailedItem[]}} Report */

const SHOWN = 20;
const CONNECTIONS_MS = 5000;
const TITLES = ["State", "Participant", "Since", "Session", "Address"];
const FAILED_TITLES = ["Failed item", "Priority", "Failed"];

export class RecipeView {
    /** @param {string} path */
    constructor(path) {
        this.path = path;
        /** @type {Report | null} */
        this.report = null;
        /**
         * The participants of the latest report with addresses, by session.
         * @type {Map<string | null, Participant>}
         */
        this.connections = new Map();
        this.clients = h("div", { hidden: true });
        this.body = h("div");
        this.failed = h("div", { class: "failed" });
        this.element = h("div", { class: "recipe" }, this.body, this.clients, this.failed);
        this.updater = new Updater(this.element, (signal) => this.load(signal),
            { paced: true, fail: (error) => {
                this.report = null;
                this.draw(error);
            } });
        this.updater.age.hidden = true;
        this.element.append(this.updater.age);
        /* Addresses are loaded separately, because they come from all servers,
         * and an unresponsive server would delay the report. */
        this.connectionsUpdater = new Updater(this.clients,
            (signal) => this.loadConnections(signal),
            { interval: CONNECTIONS_MS, paced: true, fail: () => this.connections.clear() });
    }

    /** @param {AbortSignal} signal */
    async load(signal) {
        /** @type {Report} */
        const report = await api.json(apiPath("recipe", this.path), { signal });
        const first = this.clients.hidden;

        this.report = report;
        this.draw();
        if (first && !this.clients.hidden) {
            this.connectionsUpdater.refresh();
        } else if (report.participants.some(({ session }) => !this.connections.has(session))) {
            this.connectionsUpdater.invalidate();
        }
    }

    /** @param {AbortSignal} signal */
    async loadConnections(signal) {
        /** @type {Report} */
        const { participants } = await api.json(apiPath("recipe", this.path),
            { query: { addresses: true }, signal });

        this.connections = new Map(participants.map((one) => [one.session, one]));
        if (this.report !== null) {
            this.draw();
        }
    }

    /** @param {unknown} [error] the reason why there is no report */
    draw(error) {
        const { report } = this;
        const participants = report?.participants ?? [], items = report?.failed_items ?? [];
        const more = Math.max(0, participants.length - SHOWN) + (report?.unlisted ?? 0);
        const moreFailed = (report?.failed ?? 0) - Math.min(items.length, SHOWN);
        const known = [...this.connections.values()];

        patchChildren(this.body, report === null
            ? h("p", { class: "hint" }, `Cannot check for a recipe: ${messageOf(error)}`)
            : report.kinds.length > 0 && h("p", {}, h("b", {}, report.summary)));
        this.updater.age.hidden = !report?.kinds.length;
        this.clients.hidden = participants.length === 0;
        patchChildren(this.clients,
            table(TITLES, participants.slice(0, SHOWN).map((one) =>
                participantRow(one, this.connections.get(one.session)))),
            h("p", { class: "hint" }, more > 0 && `${formatCount(more)} more are not shown. `,
                participants.some(({ holds, session }) => holds && session !== null) &&
                    "To release an unresponsive holder, select its session and close it. ",
                known.length > 0 && known.every(({ connected }) => connected === null) &&
                    "Client addresses are visible only to administrators."));
        patchChildren(this.failed, items.length > 0 && [
            table(FAILED_TITLES, items.slice(0, SHOWN).map((item) => this.failedRow(item))),
            h("p", { class: "hint" }, "Select an item to read or requeue it. ",
                moreFailed > 0 && h("a", { href: linkTo(parentOf(items[0].path)) },
                    `${formatCount(moreFailed)} more are not shown.`))]);
    }

    /** @param {FailedItem} item */
    failedRow(item) {
        return h("tr", { "data-key": item.name },
            h("th", { scope: "row" }, button(null, escapeInvisible(item.name),
                () => runAndReportErrors(() => this.openFailedItem(item)))),
            h("td", {}, item.priority ?? "–"), h("td", {}, formatSince(item.age_ms)));
    }

    /** @param {FailedItem} item */
    async openFailedItem({ name, path }) {
        /** @type {WithData} */
        const content = await api.json(apiPath("node", path));
        const text = textOf(content);
        const moved = await showDialog(`Failed item ${escapeInvisible(name)}`, [
            h("pre", {}, text ?? hexText(fromBase64(content.data_base64 ?? ""))),
            h("p", { class: "hint" }, text === null && "The data is shown in hexadecimal. ",
                "A requeued item keeps its priority and ACL, and its count of attempts is reset."),
        ], "Requeue", () => api.json(apiPath("requeue", this.path),
            { method: "POST", query: { item: name } }));

        if (moved !== null) {
            showToast(`Requeued as ${escapeInvisible(moved.path)}.`);
            await this.updater.refresh();
        }
    }
}

/**
 * @param {string[]} titles
 * @param {HTMLTableRowElement[]} rows
 */
function table(titles, rows) {
    return h("div", { class: "wide" }, h("table", {},
        h("thead", {}, h("tr", {}, titles.map((title) => h("th", {}, title)))),
        h("tbody", {}, rows.map((row) => labelCells(titles, row)))));
}

/**
 * Returns a znode's data as text, or null if the data is binary.
 * @param {WithData} content
 */
function textOf({ data, data_base64: base64 }) {
    return base64 === undefined ? data ?? "" : asText(fromBase64(base64));
}

/** @param {number | null} age in milliseconds */
function formatSince(age) {
    return age === null ? "" : formatAge(Date.now() - age);
}

/**
 * @param {Participant} participant
 * @param {Participant} [connection]
 */
function participantRow(participant, connection) {
    const { name, state, holds, session } = participant;
    const text = textOf(participant)?.slice(0, 200);
    /* A member chooses its name, whereas the other names are mostly random. */
    const label = !text ? name : state === "member" ? `${name}: ${text}` : text;

    return h("tr", { class: holds && "holds" },
        h("th", { scope: "row" }, state[0].toUpperCase() + state.slice(1)),
        h("td", {}, escapeInvisible(label)),
        h("td", {}, formatSince(participant.age_ms)),
        h("td", {}, session !== null
            ? h("a", { class: "mono", href: linkToSessions(session) }, session)
            : participant.age_ms === null ? "Unknown (permission denied)"
                : "None (persistent znode)"),
        h("td", {}, connection?.connected === false ? "Disconnected"
            : escapeInvisible(connection?.address ?? "–")));
}
