/* Deletes subtrees. The dialog previews what will be deleted and keeps a
 * copy in memory, so that the user can undo the deletion while the page is
 * open. */
import { api, apiPath, nameOf } from "./api.js";
import { BATCH_NODES, createNodes, deleteIfUnchanged, readSubtree }
    from "./copies.js";
import { field, formValue, messageOf, runAndReportErrors, showDialog, showProgress }
    from "./dialogs.js";
import { button, h, setChildren } from "./dom.js";
import { escapeInvisible, formatCount, formatSize, pluralize } from "./text.js";

/** @typedef {import("./copies.js").Copy} Copy */
/**
 * A subtree to be deleted. If it cannot be kept for undo, "copy" is null and
 * "why" gives the reason. "nodes" is NaN if the count is unknown.
 * @typedef {{path: string, copy: Copy | null, nodes: number, why: string}} Found
 */

const KEPT_NODES = 20000, KEPT_BYTES = 32000000;
// To delete more znodes than this, the user must type the name to confirm.
const CONFIRM_THRESHOLD = 100;
// The maximum number of attempts to delete a concurrently modified subtree.
const TRIES = 5;
const SESSIONS_SHOWN = 5;

/**
 * Reads a subtree for the preview and for undo. If that fails, only counts it.
 * @param {string} path
 * @returns {Promise<Found>}
 */
async function inspectSubtree(path) {
    try {
        const copy = await readSubtree(path, (nodes, bytes) => {
            if (nodes > KEPT_NODES || bytes > KEPT_BYTES) {
                throw new Error("the subtree is too large to keep in the browser");
            }
        });

        return { path, copy, why: "",
            nodes: copy.nodes.length + copy.ephemerals.length };
    } catch (error) {
        const below = await api.json(apiPath("count", path)).catch(() => null);

        return { path, copy: null, nodes: (below?.count ?? NaN) + 1,
            why: messageOf(error) };
    }
}

/**
 * Returns a warning that lists the ephemeral znodes to be deleted and their
 * sessions, or false if there are none.
 * @param {import("./copies.js").Exported[]} ephemerals
 */
function ephemeralWarning(ephemerals) {
    const sessions = [...new Set(ephemerals.map(({ stat }) => stat?.owner))];

    return ephemerals.length > 0 && h("div", { class: "notice" },
        h("p", {}, `This deletes ${pluralize(ephemerals.length, "ephemeral znode")} `
            + `owned by ${pluralize(sessions.length, "active session")}. The owning `
            + "clients may lose a lock or appear to have failed."),
        ephemerals.slice(0, SESSIONS_SHOWN).map(({ path, stat }) =>
            h("div", { class: "mono" }, `${escapeInvisible(path)} (${stat?.owner})`)),
        ephemerals.length > SESSIONS_SHOWN &&
            `and ${formatCount(ephemerals.length - SESSIONS_SHOWN)} more`);
}

/**
 * Returns the preview of a deletion: its size, and whether it can be undone.
 * @param {Found[]} all
 */
function describeDeletion(all) {
    const below = all.reduce((sum, one) => sum + one.nodes - 1, 0);
    const copies = all.map(({ copy }) => copy);
    const lost = all.find(({ copy }) => copy === null);
    const known = copies.flatMap((copy) => copy === null ? []
        : [...copy.nodes, ...copy.ephemerals]);
    const bytes = known.reduce((sum, { stat }) => sum + (stat?.bytes ?? 0), 0);

    return [
        h("p", {}, below === 0 ? "There are no descendants." : h("b", {},
            `This also deletes ${Number.isNaN(below) ? "all descendants"
                : pluralize(below, "descendant")}.`),
        lost === undefined && ` The total data size is ${formatSize(bytes)}.`),
        ephemeralWarning(copies.flatMap((copy) => copy?.ephemerals ?? [])),
        h("p", { class: lost === undefined ? "hint" : "error" },
            lost !== undefined ? `Undo will not be available: ${lost.why}.`
                : copies.every((copy) => copy?.nodes.length === 0)
                    ? "Undo will not be available: only the owning client can "
                        + "recreate an ephemeral znode."
                    : `You can undo the deletion while this page is open${
                        copies.some((copy) => copy?.ephemerals.length)
                            ? ", except for ephemeral znodes." : "."}`),
    ];
}

/**
 * @param {unknown} error
 * @param {string} name
 */
function hasErrorName(error, name) {
    return error instanceof Error && error.name === name;
}

/**
 * Deletes one subtree, atomically if it is small enough.
 * @param {Found} found
 * @param {HTMLElement} status
 * @param {AbortSignal} signal
 * @returns {Promise<Copy | null>} the copy for undo, if one was kept
 */
async function deleteSubtree({ path, copy, nodes: number }, status, signal) {
    let seen = copy;

    for (let i = 0; i < TRIES && seen !== null && number <= BATCH_NODES; i++) {
        if (await deleteIfUnchanged(seen)) {
            return seen;
        }
        seen = await readSubtree(path, () => { }, signal);
        if (seen.nodes.length + seen.ephemerals.length !== number) {
            throw new Error("The subtree was not deleted because another client added or "
                + "removed znodes in it. Close this dialog and try again.");
        }
    }
    let done = 0, started = false;

    try {
        for await (const line of api.streamJson(apiPath("tree", path),
            { method: "DELETE", signal })) {
            started = true;
            done = line.deleted;
            showProgress(status,
                `Deleted ${formatCount(done)} of ${formatCount(line.found)} znodes`,
                done / Math.max(1, line.found));
        }
    } catch (error) {
        if (done > 0) {
            /* Offer to undo the partial deletion. */
            deleted.add(path, seen, "Deleted part of");
        } else if (started && !hasErrorName(error, "NO_AUTH")) {
            /* An atomic delete may have been applied without a reply. */
            deleted.add(path, seen, "May have deleted");
        }
        throw error;
    }
    return seen;
}

/**
 * Shows the deletion dialog. Returns true if the subtrees were deleted.
 * @param {string[]} paths the roots of disjoint subtrees
 * @returns {Promise<boolean>}
 */
export async function deleteNodes(paths) {
    const [first] = paths;
    const what = h("div", {}, h("p", {}, "Counting descendants…"));
    /** @type {Found[]} */
    let all = [];
    const sure = h("div");
    const word = paths.length === 1 ? escapeInvisible(nameOf(first)).trim()
        : String(paths.length);
    const looked = Promise.all(paths.map(inspectSubtree)).then((found) => {
        all = found;
        setChildren(what, describeDeletion(all));
        if (!(all.reduce((sum, one) => sum + one.nodes, 0) <= CONFIRM_THRESHOLD)) {
            setChildren(sure, field(`Type “${word}” to confirm`, "name",
                { required: true }));
            sure.querySelector("input")?.focus();
        }
    });

    return await showDialog(paths.length === 1 ? `Delete ${escapeInvisible(first)}?`
        : `Delete ${pluralize(paths.length, "znode")}?`, [
        paths.length > 1 && h("div", { class: "chosen" }, paths.map((path) =>
            h("div", { class: "mono" }, escapeInvisible(path)))),
        what, sure,
    ], "Delete", async (form, status, signal) => {
        if (sure.hasChildNodes() && formValue(form, "name").trim() !== word) {
            throw new Error(`The confirmation does not match. Type “${word}”.`);
        }
        while (all.length > 0) {
            const copy = await deleteSubtree(all[0], status, signal);

            deleted.add(all[0].path, copy, "Deleted");
            all.shift();
        }
        return true;
    }, "danger", looked) ?? false;
}

/** @param {string} path */
async function pathsBelow(path) {
    const paths = new Set();

    try {
        for await (const line of api.streamJson(apiPath("tree", path))) {
            paths.add(line.path);
        }
    } catch (error) {
        if (!hasErrorName(error, "NO_NODE")) {
            throw error;
        }
    }
    return paths;
}

/** The list of deletions made from this page, each with an undo button. */
class Deleted {
    constructor() {
        this.element = h("div", { class: "deleted", role: "status" });
        /**
         * Called with the path of a subtree after it has been restored.
         * @type {(path: string) => void}
         */
        this.onback = () => { };
    }

    /**
     * Adds a deletion to the list.
     * @param {string} path
     * @param {Copy | null} copy null if the deletion cannot be undone
     * @param {"Deleted" | "Deleted part of" | "May have deleted"} outcome
     */
    add(path, copy, outcome) {
        const status = h("span");
        /** @type {HTMLElement} */
        const line = h("div", {}, h("span", {}, `${outcome} ${escapeInvisible(path)}${
            copy !== null && copy.nodes.length > 1
                ? ` and ${pluralize(copy.nodes.length - 1, "descendant")}` : ""}.`),
        copy !== null && copy.nodes.length > 0 && button("undo", "Undo", () =>
            runAndReportErrors(async () => {
                const there = outcome === "Deleted" ? new Set() : await pathsBelow(path);

                await createNodes(copy.nodes.filter((node) => !there.has(node.path)),
                    (same) => same, status);
                line.remove();
                this.onback(path);
            })), status,
        button("close", "", () => line.remove(), { title: "Dismiss" }));

        this.element.prepend(line);
    }
}

export const deleted = new Deleted();
