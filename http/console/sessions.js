/* The Sessions page, which lists the sessions of all servers with their
 * ephemeral znodes, and lets an administrator close a session. */
import { api, ApiError, linkTo } from "./api.js";
import { connectionList } from "./connections.js";
import { messageOf, showDialog, showToast } from "./dialogs.js";
import { button, h, labelCells, patchChildren, setChildren } from "./dom.js";
import { adminOnlyHint } from "./login.js";
import { collapsedList, UNFOLDED } from "./paths.js";
import { escapeInvisible, filterByText, formatAge, formatCount, pluralize }
    from "./text.js";
import { Updater } from "./updater.js";

/**
 * A client session. Unknown values are null.
 * @typedef {object} Session
 * @property {string} session
 * @property {boolean | null} connected
 * @property {string | null} server
 * @property {string | null} address
 * @property {number | null} port
 * @property {{scheme: string, id?: string}[]} ids
 * @property {number} ephemerals
 * @property {number | null} watches
 * @property {number | null} connected_ms
 * @property {number | null} heard_ms
 * @property {number | null} timeout_ms
 * @property {number | null} ends_ms
 */
/** @typedef {{whole: boolean, missing: number, servers: {server: string, problem: string | null}[], sessions: Session[]}} Report */

const SHOWN = 500, NODES_SHOWN = 2000;
// Listing the sessions opens a session on every server.
const POLL_MS = 5000;
/**
 * The title and the sort key of each column.
 * @type {[string, ((one: Session) => number | string)][]}
 */
const COLUMNS = [["Client", (one) => one.address ?? ""],
    ["Identity", (one) => formatIdentities(one)],
    ["Session", (one) => one.session],
    ["Server", (one) => one.server ?? ""],
    ["Ephemeral znodes", (one) => -one.ephemerals],
    ["Watches", (one) => -(one.watches ?? 0)],
    ["Connected", (one) => -(one.connected_ms ?? 0)]];
const TITLES = [...COLUMNS.map(([title]) => title), ""];

/**
 * Formats a session's authenticated identities as a comma-separated list.
 * @param {Session} one
 */
function formatIdentities({ ids }) {
    return ids.filter(({ scheme }) => scheme !== "ip" && scheme !== "world")
        .map(({ scheme, id }) => id === "" ? scheme
            : `${scheme}:${escapeInvisible(id ?? "?")}`).join(", ");
}

/** @param {Session} one */
function clientAddress({ address, port }) {
    return address === null || !port ? address ?? ""
        : `${address.includes(":") ? `[${address}]` : address}:${port}`;
}

/** @param {number} ms */
function formatSeconds(ms) {
    return `${(ms / 1000).toFixed(ms < 10000 ? 1 : 0)} s`;
}

export class Sessions {
    constructor() {
        this.column = 4;
        this.filter = h("input", { type: "search", placeholder:
            "Filter by address, user or session", "aria-label": "Filter",
        oninput: () => this.draw() });
        /** @type {Report | null} */
        this.report = null;
        this.body = h("div");
        this.element = h("section", { class: "page", "aria-label": "Sessions" },
            h("h1", {}, "Sessions"), this.body);
        this.updater = new Updater(this.body, async (signal) => {
            this.report = await api.json("/sessions", { signal });
            this.draw();
        }, { interval: POLL_MS, fail: (error) => this.drawFailure(error) });
    }

    /**
     * Loads and shows the sessions.
     * @param {string} [client] the filter text
     */
    show(client) {
        this.filter.value = client ?? this.filter.value;
        /* The previous list may be outdated or belong to another user. */
        this.report = null;
        setChildren(this.body, h("p", { class: "empty" }, "Loading…"));
        return this.updater.restart();
    }

    /** @param {unknown} error why the sessions could not be listed */
    drawFailure(error) {
        this.report = null;
        setChildren(this.body, error instanceof ApiError && error.status === 403
            ? adminOnlyHint("list and close the sessions of all servers")
            : h("p", { class: "hint" },
                `Cannot list the sessions of all servers: ${messageOf(error)}.`),
        connectionList(this.filter.value));
    }

    draw() {
        const { report } = this;

        if (report === null) {
            return;
        }
        const [, key] = COLUMNS[this.column];
        const found = filterByText(report.sessions, this.filter.value,
            (one) => [clientAddress(one), one.server ?? ""],
            (one) => [one.session, formatIdentities(one)])
            .sort((a, b) => key(a) < key(b) ? -1 : key(a) > key(b) ? 1 : 0);
        const silent = report.servers.filter(({ problem }) => problem !== null);

        if (!this.body.contains(this.filter)) {
            setChildren(this.body, h("p", { class: "hint" }), this.filter, h("div"));
        }
        patchChildren(/** @type {Element} */ (this.body.firstElementChild),
            `${pluralize(report.sessions.length, "session")} on ${report.whole
                ? "all servers" : "the servers that responded"}.`,
            silent.map((one) => ` ${escapeInvisible(one.server)}: ${one.problem}.`),
            report.missing > 0 && ` The list excludes ${
                pluralize(report.missing, "server")} with no known client address.`);
        patchChildren(/** @type {Element} */ (this.body.lastElementChild),
            h("div", { class: "wide", "data-key": "table" },
                h("table", { class: "sessions" },
                h("thead", {}, h("tr", {}, TITLES.map((title, i) => h("th", {},
                    title !== "" && h("button", { type: "button", "aria-sort":
                        i === this.column ? "ascending" : null, onclick: () => {
                        this.column = i;
                        this.draw();
                    } }, title))))),
                h("tbody", {}, found.slice(0, SHOWN).map((one) =>
                    this.renderRow(one))))),
            found.length === 0 && h("p", { class: "hint" },
                "No sessions match the filter. ",
                button(null, "Show all", () => this.show(""))),
            found.length > SHOWN && h("p", { class: "hint" },
                `${formatCount(found.length - SHOWN)} more not shown. Use the filter to `
                + "narrow the list."),
            found.length > 0 && h("p", { class: "hint" },
                "To find the process behind a session, run ",
                h("code", {}, `sudo ss -tnp sport = :${
                    found.length === 1 && found[0].port || "PORT"}`),
                " on the client’s host. Stop the process before you close its session, "
                + "because most clients reconnect with a new session."));
    }

    /** @param {Session} one */
    renderRow(one) {
        return labelCells(TITLES, h("tr", { "data-key": JSON.stringify(
            [one.session, one.address, one.ids, one.ephemerals]) },
            h("th", { scope: "row" }, escapeInvisible(clientAddress(one) || "–")),
            h("td", {}, formatIdentities(one)),
            h("td", {}, h("span", { class: "mono" }, one.session)),
            h("td", {}, escapeInvisible(one.server ?? "–")),
            h("td", {}, one.ephemerals > 0 && collapsedList(one.ephemerals, () =>
                loadEphemeralLinks(one.session))),
            h("td", {}, one.watches ? formatCount(one.watches) : ""),
            h("td", {}, one.connected_ms !== null
                ? formatAge(Date.now() - one.connected_ms)
                : one.ends_ms !== null ? h("span", { class: "warning" },
                    `Disconnected, expires in ${formatSeconds(one.ends_ms)}`) : ""),
            h("td", {}, button(null, "Close…", () => this.closeSession(one),
                { class: "danger" }))));
    }

    /** @param {Session} one */
    async closeSession(one) {
        const name = one.address ?? one.session;
        const lost = collapsedList(one.ephemerals,
            () => loadEphemeralLinks(one.session));

        lost.open = one.ephemerals <= UNFOLDED;

        if (await showDialog(`Close the session of ${escapeInvisible(name)}?`, [
            h("p", {}, one.ephemerals === 0 ? "The session owns no ephemeral znodes."
                : h("b", {}, `Closing the session deletes its ${
                    pluralize(one.ephemerals, "ephemeral znode")}.`),
            " The client will be notified that its session has expired. Most clients "
                + "then open a new session."),
            h("p", {}, [one.session, formatIdentities(one)].filter(Boolean).join(", ")),
            one.ephemerals > 0 && lost,
        ], "Close session", async () => {
            await api.call(`/sessions/${one.session}`, { method: "DELETE" });
            return true;
        }, "danger")) {
            showToast("Session closed.");
            await this.show(this.filter.value === one.session ? "" : undefined);
        }
    }
}

/**
 * Returns links to a session's ephemeral znodes, or an error message.
 * @param {string} session
 * @returns {Promise<(Node | string)[]>}
 */
async function loadEphemeralLinks(session) {
    const found = [];

    try {
        for await (const line of api.streamJson("/find/",
            { query: { owner: session, limit: NODES_SHOWN } })) {
            if (line.path !== undefined) {
                found.push(h("a", { class: "path", href: linkTo(line.path) },
                    escapeInvisible(line.path)));
            }
        }
    } catch (error) {
        return [messageOf(error)];
    }
    return found;
}
