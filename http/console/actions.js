/* Dialogs that create, copy, move, export and import znodes. Each dialog
 * asks for confirmation and then shows the progress of the operation. */
import { api, apiPath, join, nameOf, parentOf } from "./api.js";
import { createNodes, exportSiblings, moveSubtree, parseExport, readSubtree }
    from "./copies.js";
import { field, formValue, selectField, showDialog, showProgress, showToast }
    from "./dialogs.js";
import { download, h } from "./dom.js";
import { escapeInvisible, formatCount, pluralize } from "./text.js";

/**
 * Shows the dialog that creates a child of parent.
 * @param {string} parent
 * @returns {Promise<string | null>} the new path, or null if cancelled
 */
export function createNode(parent) {
    return showDialog(`New node below ${escapeInvisible(parent)}`, [
        field("Name", "name", { required: true, pattern: "[^\\/]+",
            title: "a name without /" }),
        selectField("Kind", "kind", { "": "persistent: stays until it is deleted",
            container: "container: is deleted after its last child",
            ttl: "TTL: is deleted an hour after its last change" }),
        h("label", { class: "check" }, h("input", { type: "checkbox",
            name: "sequential" }), "sequential: a number is added to the name"),
        h("label", {}, h("span", {}, "Data"), h("textarea", { name: "data",
            rows: 4, spellcheck: "false" })),
    ], "Create", async (form) => {
        const kind = formValue(form, "kind");
        const made = await api.json(apiPath("node",
            join(parent, formValue(form, "name"))), { method: "POST",
            body: formValue(form, "data"), query: {
                container: kind === "container",
                ttl: kind === "ttl" && 3600000,
                sequential: formValue(form, "sequential") !== "",
            } });

        return made.path;
    });
}

/** Shows the shell commands for backup and restore. The console does not run
 * them, because a restore closes all sessions, including the console's own. */
export function explainBackup() {
    const corral = "corral --auth-file /var/lib/corral/operator.auth";

    return showDialog("Backup and restore", [
        ["On the machine of a server, this copies all data as of one moment:",
            `${corral} backup FILE`],
        ["This brings back a deleted subtree, while clients go on:",
            "corral backup export FILE PATH | corral import"],
        ["This replaces all data, and ends all sessions. It asks first:",
            `${corral} restore FILE`],
    ].flatMap(([text, command]) => [h("p", {}, text), h("pre", {}, command)]),
    "Close", async () => true, "note");
}

/* ---- Copying and moving ---- */

const COPY_LIMITS_HINT = "Containers and nodes with a TTL become persistent, as servers do not "
    + "tell them apart. Quotas and fences stay where they are.";

/**
 * Notifies the user that ephemeral znodes were skipped, if there are any.
 * @param {import("./copies.js").Exported[]} ephemerals
 */
function reportSkippedEphemerals(ephemerals) {
    if (ephemerals.length > 0) {
        showToast(`Left out: ${formatCount(ephemerals.length)} ephemeral, as ${
            escapeInvisible(ephemerals[0].path)}.`);
    }
}

/**
 * Returns the path if there is only one, and otherwise the number of paths.
 * @param {string[]} paths
 */
function describePaths(paths) {
    return paths.length === 1 ? escapeInvisible(paths[0])
        : pluralize(paths.length, "node");
}

/**
 * Prompts for a destination, reads the subtrees, and passes them to act.
 * @param {string} verb the name of the operation, such as "Copy"
 * @param {string[]} paths one path, or several siblings
 * @param {string} hint
 * @param {(copy: import("./copies.js").Copy, rename: import("./copies.js").Rename, status: HTMLElement, signal: AbortSignal) => Promise<void>} act
 * @returns {Promise<string | null>} the destination, or null if cancelled
 */
function promptForTarget(verb, paths, hint, act) {
    const [first] = paths, parent = parentOf(first);
    const place = paths.length === 1 ? field("To", "target", { required: true,
        value: first, pattern: "/.*[^\\/]", title: "a whole path, as /app/new" })
        : field("Below", "target", { required: true, value: parent,
            pattern: "/|/.*[^\\/]", title: "the path of a node, as /app" });

    return showDialog(`${verb} ${describePaths(paths)}`, [
        place, h("p", { class: "hint" }, `${hint} ${COPY_LIMITS_HINT}`),
    ], verb, async (form, status, signal) => {
        const target = formValue(form, "target");
        /** @type {import("./copies.js").Copy} */
        const all = { root: parent, nodes: [], ephemerals: [] };

        if (paths.some((path) => target === path || target.startsWith(`${path}/`))) {
            throw new Error("That is the node itself, or a place below it.");
        }
        for (const path of paths) {
            const before = all.nodes.length;
            const { nodes, ephemerals } = await readSubtree(path, (found) =>
                showProgress(status, `${formatCount(before + found)} read`, NaN),
                    signal);

            all.nodes = all.nodes.concat(nodes);
            all.ephemerals = all.ephemerals.concat(ephemerals);
        }
        await act(all, (from) => paths.length === 1
            ? target + from.slice(first.length)
            : join(target, from.slice(join(parent, "").length)), status, signal);
        return target;
    });
}

/**
 * Shows the dialog that copies subtrees.
 * @param {string[]} paths one path, or several siblings
 * @returns {Promise<string | null>} the destination, or null if cancelled
 */
export function copyNodes(paths) {
    return promptForTarget("Copy", paths,
        "All nodes below are copied, too, except ephemeral ones.",
        async ({ nodes, ephemerals }, rename, status, signal) => {
            await createNodes(nodes, rename, status, signal);
            reportSkippedEphemerals(ephemerals);
        });
}

/**
 * Shows the dialog that moves subtrees.
 * @param {string[]} paths one path, or several siblings
 * @returns {Promise<string | null>} the destination, or null if cancelled
 */
export function moveNodes(paths) {
    return promptForTarget("Move", paths,
        "Up to 200 nodes move at once: nobody sees half of it. More are copied, "
        + "then deleted.",
        async ({ nodes, ephemerals }, rename, status, signal) => {
            if (ephemerals.length > 0) {
                throw new Error("Ephemeral nodes belong to their sessions and cannot "
                    + `move: ${escapeInvisible(ephemerals[0].path)}.`);
            }
            await moveSubtree(nodes, rename, status, signal);
        });
}

/* ---- Export and import ---- */

/**
 * Shows the dialog that downloads subtrees as an export file.
 * @param {string[]} paths one path, or several siblings
 */
export async function exportNodes(paths) {
    const top = paths.length === 1 ? paths[0] : parentOf(paths[0]);

    await showDialog(`Export ${describePaths(paths)}`, [
        h("p", {}, "All nodes as lines of JSON, for “Import” here or “corral import”",
            paths.length > 1 && `, with ${escapeInvisible(top)} above them`, "."),
        h("p", { class: "hint" }, COPY_LIMITS_HINT),
    ], "Export", async (_form, status, signal) => {
        const file = paths.length > 1 ? await exportSiblings(paths, signal)
            : await (await api.call(apiPath("export", top), { signal })).blob();

        /* Parsing throws if the download was truncated. */
        parseExport(new Uint8Array(await file.arrayBuffer()));
        showProgress(status, "", 1);
        download(file, `${nameOf(top) || "root"}.jsonl`);
        return true;
    });
}

/**
 * Shows the dialog that imports an export file under parent.
 * @param {string} parent
 * @returns {Promise<string | null>} the imported root, or null if cancelled
 */
export function importNodes(parent) {
    return showDialog(`Import below ${escapeInvisible(parent)}`, [
        field("File", "file", { type: "file", required: true,
            accept: ".jsonl,.ndjson,application/x-ndjson" }),
        h("p", { class: "hint" }, "A file of “Export” or “corral export”. Nodes "
            + "that exist already stop it; nothing is overwritten."),
    ], "Import", async (form, status, signal) => {
        const file = /** @type {File} */ (new FormData(form).get("file"));
        const { root, nodes, ephemerals } = parseExport(
            new Uint8Array(await file.arrayBuffer()));
        const above = parentOf(root);
        const rename = (/** @type {string} */ path) =>
            join(parent, path.slice(above === "/" ? 1 : above.length + 1));
        const made = nodes.filter(({ path }) => path !== "/");
        const top = nodes.find(({ path }) => path === "/");

        await createNodes(made, rename, status, signal);
        reportSkippedEphemerals(ephemerals);
        if (top?.data || top?.data_base64 || top?.acl) {
            showToast("Left out: data and access of /, as it is there already.");
        }
        return made.length > 0 ? rename(made[0].path) : parent;
    });
}
