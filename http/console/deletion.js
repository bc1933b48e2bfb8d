/* Deletes subtrees. The dialog previews what will be deleted and keeps a
 * copy in memory, so that the user can undo the deletion while the page is
 * open. */
import { api, ApiError, apiPath, isForbidden, isUnavailable, nameOf, parentOf }
    from "./api.js";
import { readSubtree, toFileLine, transfer } from "./copies.js";
import { field, formValue, messageOf, runAndReportErrors, showDialog, showProgress,
    showToast } from "./dialogs.js";
import { button, h, setChildren } from "./dom.js";
import { escapeInvisible, formatCount, formatSize, pluralize } from "./text.js";

/** @typedef {import("./copies.js").Copy} Copy */
/**
 * A subtree to be deleted. If it cannot be kept for undo, "copy" is null and
 * "why" gives the reason. "nodes" is NaN if the count is unknown.
 * @typedef {{path: string, copy: Copy | null, nodes: number, why: string}} Found
 */
/** @typedef {"Deleted" | "Deleted part of" | "May have deleted"} Outcome */

// The maximum number of znodes of one subtree that are kept for undo.
const KEPT_NODES = 20000;
// The maximum number of znodes that are deleted in one transaction.
const BATCH_NODES = 200;
// The number of subtrees that are read at once. Browsers limit the connections.
const READERS = 3;
// To delete more znodes than this, the user must type the name to confirm.
const CONFIRM_THRESHOLD = 100;
// The maximum number of attempts to delete a concurrently modified subtree.
const TRIES = 5;
const SESSIONS_SHOWN = 5;

/**
 * Reads a subtree for the preview and for undo. If that fails, only counts it.
 * @param {string} path
 * @param {{bytes: number}} kept the size of all copies, which this function updates
 * @param {AbortSignal} signal
 * @returns {Promise<Found>}
 */
async function inspectSubtree(path, kept, signal) {
    const encoder = new TextEncoder();
    let nodes = 0, bytes = 0;

    try {
        const copy = await readSubtree(path, signal, (node) => {
            const { length } = encoder.encode(toFileLine(node));

            bytes += length;
            kept.bytes += length;
            if (++nodes > KEPT_NODES || kept.bytes > api.uploadMax) {
                throw new Error("the subtree is too large");
            }
        });

        return { path, copy, nodes, why: "" };
    } catch (error) {
        kept.bytes -= bytes;
        const below = await api.json(apiPath("count", path), { signal }).catch(() => null);

        return { path, copy: null, nodes: (below?.count ?? NaN) + 1,
            why: messageOf(error) };
    }
}

/**
 * @param {string[]} paths
 * @param {AbortSignal} signal
 */
async function inspectSubtrees(paths, signal) {
    /** @type {Found[]} */
    const all = [];
    const remaining = paths.entries(), kept = { bytes: 0 };

    await Promise.all(Array.from({ length: READERS }, async () => {
        for (const [i, path] of remaining) {
            all[i] = await inspectSubtree(path, kept, signal);
        }
    }));
    return all;
}

/**
 * Returns a warning that lists the ephemeral znodes to be deleted and their
 * sessions, or false if there are none.
 * @param {import("./copies.js").Exported[]} ephemerals
 */
function ephemeralWarning(ephemerals) {
    const sessions = [...new Set(ephemerals.map(({ stat }) => stat.owner))];

    return ephemerals.length > 0 && h("div", { class: "notice" },
        h("p", {}, `This deletes ${pluralize(ephemerals.length, "ephemeral znode")} `
            + `owned by ${pluralize(sessions.length, "active session")}. The owning `
            + "clients may lose a lock or appear to have failed."),
        ephemerals.slice(0, SESSIONS_SHOWN).map(({ path, stat }) =>
            h("div", { class: "mono" }, `${escapeInvisible(path)} (${stat.owner})`)),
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
    const bytes = known.reduce((sum, { stat }) => sum + stat.bytes, 0);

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
 * Returns how many of the first subtrees fit into one transaction.
 * @param {Found[]} all
 */
function countFirstBatch(all) {
    let nodes = 0;
    const end = all.findIndex((found) => {
        nodes += found.nodes;
        return found.copy === null || nodes > BATCH_NODES;
    });

    return end < 0 ? all.length : end;
}

/** Deletes subtrees, and records them for one undo. */
class Deletion {
    /**
     * @param {HTMLElement} status
     * @param {AbortSignal} signal
     */
    constructor(status, signal) {
        this.status = status;
        this.signal = signal;
        /**
         * The subtrees that have been deleted, or may have been.
         * @type {Found[]}
         */
        this.affected = [];
        /** @type {Outcome} */
        this.outcome = "Deleted";
    }

    /**
     * Atomically deletes small subtrees. Returns false, and deletes nothing, if
     * a subtree has changed since it was read.
     * @param {Found[]} batch
     */
    async deleteIfUnchanged(batch) {
        const operations = batch.flatMap(({ copy }) =>
            copy === null ? [] : [...copy.nodes, ...copy.ephemerals]).reverse()
            .map(({ path, stat }) => ({ op: "delete", path, version: stat.version }));

        try {
            await api.call("/multi", { method: "POST", body: JSON.stringify(operations) });
        } catch (error) {
            if (error instanceof ApiError &&
                ["BAD_VERSION", "NOT_EMPTY", "NO_NODE"].includes(error.name)) {
                return false;
            }
            if (isUnavailable(error)) {
                this.affected.push(...batch);
                this.outcome = "May have deleted";
            }
            throw error;
        }
        this.affected.push(...batch);
        return true;
    }

    /**
     * Deletes a subtree of any size, which is not always atomic.
     * @param {Found} found
     */
    async deleteRecursively(found) {
        let done = 0, started = false;

        try {
            for await (const line of api.streamJson(apiPath("tree", found.path),
                { method: "DELETE", signal: this.signal })) {
                started = true;
                done = line.deleted;
                showProgress(this.status,
                    `Deleted ${formatCount(done)} of ${formatCount(line.found)} znodes`,
                    done / Math.max(1, line.found));
            }
        } catch (error) {
            /* An atomic delete may have been applied without a reply. */
            if (done > 0 || (started && !isForbidden(error))) {
                this.affected.push(found);
                this.outcome = done > 0 ? "Deleted part of" : "May have deleted";
            }
            throw error;
        }
        this.affected.push(found);
    }

    /**
     * Deletes one subtree, atomically if it is small enough.
     * @param {Found} found
     */
    async deleteSubtree(found) {
        let seen = found;

        for (let i = 0; i < TRIES && seen.copy !== null && seen.nodes <= BATCH_NODES; i++) {
            if (await this.deleteIfUnchanged([seen])) {
                return;
            }
            const copy = await readSubtree(found.path, this.signal);

            if (copy.nodes.length + copy.ephemerals.length !== found.nodes) {
                throw new Error("The subtree was not deleted because another client added "
                    + "or removed znodes in it. Close this dialog and try again.");
            }
            seen = { ...found, copy };
        }
        await this.deleteRecursively(seen);
    }

    /**
     * Deletes the subtrees, and removes each deleted one from the list.
     * @param {Found[]} all
     */
    async run(all) {
        const total = all.length;

        while (all.length > 0) {
            const count = countFirstBatch(all);

            this.signal.throwIfAborted();
            if (count > 1 && await this.deleteIfUnchanged(all.slice(0, count))) {
                all.splice(0, count);
            } else {
                for (const found of all.slice(0, Math.max(count, 1))) {
                    await this.deleteSubtree(found);
                    all.shift();
                }
            }
            if (total > 1) {
                showProgress(this.status, `Deleted ${formatCount(total - all.length)} of ${
                    formatCount(total)} selected znodes`, 1 - all.length / total);
            }
        }
    }
}

/**
 * Shows the deletion dialog. Returns true if the subtrees were deleted.
 * @param {string[]} paths one path, or several siblings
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
    const reading = new AbortController();
    const looked = inspectSubtrees(paths, reading.signal).then((found) => {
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
        const deletion = new Deletion(status, signal);

        try {
            await deletion.run(all);
        } finally {
            deleted.add(deletion.affected, deletion.outcome);
        }
        return true;
    }, "danger", looked).finally(() => reading.abort()) ?? false;
}

/**
 * Re-creates the znodes that are missing, and overwrites nothing. Returns false
 * if some znodes already existed.
 * @param {import("./copies.js").Exported[]} nodes
 * @param {HTMLElement} status
 */
async function recreate(nodes, status) {
    const body = new Blob(nodes.map(toFileLine));
    /* A deletion leaves the subtree ACLs in place. */
    const query = { "no-subtree-acls": true };

    try {
        await transfer("/import", { body, query }, status);
        return true;
    } catch (error) {
        /* A parent without the CREATE permission hides whether a child exists. */
        if (!(error instanceof ApiError && ["NODE_EXISTS", "NO_AUTH"].includes(error.name))) {
            throw error;
        }
    }
    /* This option is not used at once, because it leaves gaps in the sequence
     * numbers in case an application is running. */
    await transfer("/import", { body, query: { ...query, "skip-existing": true } }, status);
    return false;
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

    /** Discards all deletions and their data. */
    clear() {
        setChildren(this.element);
    }

    /**
     * Adds a deletion to the list, unless it affected no subtree.
     * @param {Found[]} subtrees one subtree, or several siblings
     * @param {Outcome} outcome
     */
    add(subtrees, outcome) {
        if (subtrees.length === 0) {
            return;
        }
        const { ensemble } = api, several = subtrees.length > 1;
        const path = several ? parentOf(subtrees[0].path) : subtrees[0].path;
        const nodes = subtrees.flatMap(({ copy }) => copy?.nodes ?? []);
        const below = subtrees.reduce((sum, one) => sum + one.nodes - 1, 0);
        const status = h("span");
        const undo = async () => {
            if (api.ensemble !== ensemble) {
                throw new Error(`To undo this deletion, select the ensemble ${ensemble}.`);
            }
            if (!await recreate(nodes, status) && outcome === "Deleted") {
                showToast("Some znodes existed again, and were left unchanged.");
            }
            if (line.isConnected) {
                line.remove();
                this.onback(path);
            }
        };
        /** @type {HTMLElement} */
        const line = h("div", {}, h("span", {}, `${outcome} ${
            several ? `${pluralize(subtrees.length, "znode")} under ` : ""}${
            escapeInvisible(path)}${below > 0 ? ` and ${pluralize(below, "descendant")}` : ""}.`),
        nodes.length > 0 && button("undo",
            subtrees.some(({ copy }) => copy === null) ? "Undo in part" : "Undo",
            async (event) => {
                const pressed = /** @type {HTMLButtonElement} */ (event.currentTarget);

                pressed.disabled = true;
                await runAndReportErrors(undo);
                pressed.disabled = false;
                setChildren(status);
            }), status,
        button("close", "", () => line.remove(), { title: "Dismiss" }));

        this.element.prepend(line);
    }
}

export const deleted = new Deleted();
