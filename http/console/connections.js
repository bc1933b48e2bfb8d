/* Lists one server's client connections and their ephemeral znodes. It uses
 * the AdminServer commands, which do not require an administrator. */
import { h, labelCells, patchChildren, setChildren } from "./dom.js";
import { pathLinks as links } from "./paths.js";
import { readText, request } from "./request.js";
import { filterByText, formatCount, pluralize } from "./text.js";
import { Updater } from "./updater.js";

/** @typedef {{session_id: string, remote_socket_address: string, session_timeout?: number, outstanding_requests?: number, packets_received?: number, avg_latency?: number}} Connection */

const SHOWN = 500;
const POLL_MS = 5000, TIMEOUT_MS = 15000;
const TITLES = ["Client", "Session", "Timeout", "Requests", "Outstanding",
    "Ephemeral znodes"];

/**
 * Runs an AdminServer command and returns its result, or null if the command is
 * unavailable. Session IDs are returned as strings, because a JavaScript number
 * cannot hold 64 bits.
 * @param {string} name
 * @param {AbortSignal} signal
 * @returns {Promise<any>}
 */
async function runAdminCommand(name, signal) {
    const response = await request(`commands/${name}`, { signal }, TIMEOUT_MS);

    return response.ok ? JSON.parse((await readText(response))
        .replace(/("session_id" *: *)(-?\d+)/gu, '$1"$2"')) : null;
}

/**
 * Formats a session ID in hexadecimal.
 * @param {string} id a signed 64-bit decimal integer
 */
function hexId(id) {
    return `0x${BigInt.asUintN(64, BigInt(id)).toString(16)}`;
}

/**
 * Returns a filterable table of connections. It stays empty if the console is
 * not served by a server that provides the AdminServer commands.
 * @param {string} wanted the initial filter text
 */
export function connectionList(wanted) {
    /** @type {Connection[]} */
    let all = [];
    /**
     * The paths of the ephemeral znodes, by session ID.
     * @type {Record<string, string[]>}
     */
    let ephemerals = {};
    const title = h("h2");
    const filter = h("input", { type: "search", placeholder:
        "Filter by address, session or path", "aria-label": "Filter", value: wanted,
    oninput: () => draw() });
    const body = h("tbody");
    const left = h("p", { class: "hint" });
    const draw = () => {
        const found = filterByText(all, filter.value,
            (one) => [one.remote_socket_address], ({ session_id: id }) =>
                [hexId(id), ...ephemerals[id] ?? []]);

        patchChildren(title, `${pluralize(all.length, "connection")} to this server`);
        patchChildren(body, found.slice(0, SHOWN).map((one) =>
            connectionRow(one, ephemerals[one.session_id] ?? [])));
        setChildren(left, found.length > SHOWN
            ? `${formatCount(found.length - SHOWN)} more not shown. Use the filter to `
                + "narrow the list."
            : found.length === 0 && filter.value !== ""
                ? "No connections match the filter." : "");
    };
    const list = h("div", { hidden: true }, title, filter,
        h("div", { class: "wide" }, h("table", {}, h("thead", {}, h("tr", {},
            TITLES.map((text) => h("th", {}, text)))), body)), left);
    const element = h("div", {}, list);

    new Updater(element, async (signal) => {
        const reply = await runAdminCommand("connections", signal);
        const dump = reply && await runAdminCommand("dump", signal);

        all = [...reply?.connections ?? [], ...reply?.secure_connections ?? []];
        ephemerals = dump?.session_id_to_ephemeral_paths ?? {};
        list.hidden = reply === null;
        draw();
    }, { interval: POLL_MS, paced: true, fail: () => {
        list.hidden = true;
    } }).restart();
    return element;
}

/**
 * @param {Connection} one
 * @param {string[]} paths
 */
function connectionRow(one, paths) {
    return labelCells(TITLES,
        h("tr", { "data-key": JSON.stringify([one.remote_socket_address, paths]) },
        h("th", { scope: "row" }, one.remote_socket_address),
        h("td", {}, h("span", { class: "mono" }, hexId(one.session_id))),
        h("td", {}, one.session_timeout === undefined ? ""
            : `${one.session_timeout / 1000} s`),
        h("td", {}, formatCount(one.packets_received ?? 0)),
        h("td", {}, formatCount(one.outstanding_requests ?? 0)),
        h("td", {}, links(paths))));
}
