/* Lists one server's client connections and their ephemeral znodes. It uses
 * the AdminServer commands, which do not require an administrator. */
import { h, labelCells, setChildren } from "./dom.js";
import { pathLinks as links } from "./paths.js";
import { filterByText, formatCount, pluralize } from "./text.js";

/** @typedef {{session_id: string, remote_socket_address: string, session_timeout?: number, outstanding_requests?: number, packets_received?: number, avg_latency?: number}} Connection */

const SHOWN = 500;
const TITLES = ["Client", "Session", "Timeout", "Requests", "Outstanding",
    "Ephemeral znodes"];

/**
 * Runs an AdminServer command and returns its result, or null if the command is
 * unavailable. Session IDs are returned as strings, because a JavaScript number
 * cannot hold 64 bits.
 * @param {string} name
 * @returns {Promise<any>}
 */
async function runAdminCommand(name) {
    const response = await fetch(`commands/${name}`);

    return response.ok ? JSON.parse((await response.text())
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
 * Returns the connection list, or null if the console is not served by a server
 * that provides the AdminServer commands.
 * @param {string} wanted the initial filter text
 * @returns {Promise<HTMLElement | null>}
 */
export async function loadConnectionList(wanted) {
    const [all, dump] = await Promise.all([runAdminCommand("connections"),
        runAdminCommand("dump")]);

    return all === null ? null : connectionTable([...all.connections,
        ...all.secure_connections ?? []], dump?.session_id_to_ephemeral_paths ?? {},
        wanted);
}

/**
 * Returns a filterable table of connections.
 * @param {Connection[]} all
 * @param {Record<string, string[]>} ephemerals paths by session ID
 * @param {string} wanted the initial filter text
 */
function connectionTable(all, ephemerals, wanted) {
    const filter = h("input", { type: "search", placeholder:
        "Filter by address, session or path", "aria-label": "Filter", value: wanted,
    oninput: () => draw() });
    const body = h("tbody");
    const left = h("p", { class: "hint" });
    const draw = () => {
        const found = filterByText(all, filter.value,
            (one) => [one.remote_socket_address], ({ session_id: id }) =>
                [hexId(id), ...ephemerals[id] ?? []]);

        setChildren(body, found.slice(0, SHOWN).map((one) =>
            connectionRow(one, ephemerals[one.session_id] ?? [])));
        setChildren(left, found.length > SHOWN
            ? `${formatCount(found.length - SHOWN)} more not shown. Use the filter to `
                + "narrow the list."
            : found.length === 0 && filter.value !== ""
                ? "No connections match the filter." : "");
    };

    draw();
    return h("div", {}, h("h2", {},
        `${pluralize(all.length, "connection")} to this server`),
        filter, h("div", { class: "wide" }, h("table", {}, h("thead", {}, h("tr", {},
            TITLES.map((title) => h("th", {}, title)))), body)), left);
}

/**
 * @param {Connection} one
 * @param {string[]} paths
 */
function connectionRow(one, paths) {
    return labelCells(TITLES,
        h("tr", {}, h("th", { scope: "row" }, one.remote_socket_address),
        h("td", {}, h("span", { class: "mono" }, hexId(one.session_id))),
        h("td", {}, one.session_timeout === undefined ? ""
            : `${one.session_timeout / 1000} s`),
        h("td", {}, formatCount(one.packets_received ?? 0)),
        h("td", {}, formatCount(one.outstanding_requests ?? 0)),
        h("td", {}, links(paths))));
}
