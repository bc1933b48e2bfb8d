/* Dialogs that create, copy, move, export and import znodes. Each dialog
 * asks for confirmation and then shows the progress of the operation. */
import { api, apiPath, join, nameOf, parentOf } from "./api.js";
import { exportSiblings, exportSubtree, transfer } from "./copies.js";
import { field, formValue, selectField, showDialog, showProgress, showToast }
    from "./dialogs.js";
import { download, h } from "./dom.js";
import { keepLineEndings, storedText } from "./shown.js";
import { escapeInvisible, formatSize, pluralize } from "./text.js";

/**
 * Shows the dialog that creates a child of parent.
 * @param {string} parent
 * @returns {Promise<string | null>} the new path, or null if cancelled
 */
export function createNode(parent) {
    return showDialog(`New znode under ${escapeInvisible(parent)}`, [
        field("Name", "name", { required: true, pattern: "[^\\/]+",
            title: "The name must not contain a slash." }),
        selectField("Type", "kind", { "": "Persistent (exists until you delete it)",
            container: "Container (deleted when its last child is deleted)",
            ttl: "TTL (deleted after one hour without changes or children)" }),
        h("label", { class: "check" }, h("input", { type: "checkbox",
            name: "sequential" }), "Sequential (append a sequence number to the name)"),
        h("label", {}, h("span", {}, "Data"), keepLineEndings(h("textarea",
            { name: "data", rows: 4, spellcheck: "false" }))),
    ], "Create", async (form) => {
        const kind = formValue(form, "kind");
        const made = await api.json(apiPath("node",
            join(parent, formValue(form, "name"))), { method: "POST",
            body: storedText(form.data), query: {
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
    const corral = "sudo corral";

    return showDialog("Backup and restore", [
        ["To create a consistent backup of all data, run this command on a server:",
            `${corral} backup FILE`],
        ["To recover one subtree from a backup without interrupting clients, run:",
            "corral backup export FILE PATH | corral import"],
        ["To replace all data with a backup, run the following command. It closes "
            + "all sessions, and asks for confirmation first.",
            `${corral} restore FILE`],
    ].flatMap(([text, command]) => [h("p", {}, text), h("pre", {}, command)]),
    "Close", async () => true, "note");
}

/* ---- Copying and moving ---- */

const COPY_LIMITS_HINT = "Quotas are not included.";

/**
 * Notifies the user that ephemeral znodes were skipped, if there are any.
 * @param {import("./copies.js").Outcome} outcome
 */
function reportSkippedEphemerals({ ephemerals_left_out: count, first_ephemeral: first }) {
    if (first !== undefined) {
        showToast(`Skipped ${pluralize(count, "ephemeral znode")}${
            count === 1 ? ":" : ", including"} ${escapeInvisible(first)}.`);
    }
}

/**
 * Returns the path if there is only one, and otherwise the number of paths.
 * @param {string[]} paths
 */
function describePaths(paths) {
    return paths.length === 1 ? escapeInvisible(paths[0])
        : pluralize(paths.length, "znode");
}

/**
 * Prompts for a destination, and copies or moves the subtrees there.
 * @param {"Copy" | "Move"} verb
 * @param {string[]} paths one path, or several siblings
 * @param {string} hint
 * @returns {Promise<string | null>} the destination, or null if cancelled
 */
function promptForTarget(verb, paths, hint) {
    const [first] = paths, parent = parentOf(first);
    const place = paths.length === 1 ? field("Destination path", "target", {
        required: true, value: first, pattern: "/.*[^\\/]",
        title: "Enter an absolute path, such as /app/new." })
        : field("Destination parent", "target", { required: true, value: parent,
            pattern: "/|/.*[^\\/]", title: "Enter an absolute path, such as /app." });

    return showDialog(`${verb} ${describePaths(paths)}`, [
        place, h("p", { class: "hint" }, `${hint} ${COPY_LIMITS_HINT}`),
    ], verb, async (form, status, signal) => {
        const to = formValue(form, "target"), several = paths.length > 1;

        reportSkippedEphemerals(await transfer(apiPath("copy", several ? parent : first), {
            query: { to, move: verb === "Move" }, signal,
            body: JSON.stringify(several ? { children: paths.map(nameOf) } : {}),
        }, status));
        return to;
    });
}

/**
 * Shows the dialog that copies subtrees.
 * @param {string[]} paths one path, or several siblings
 * @returns {Promise<string | null>} the destination, or null if cancelled
 */
export function copyNodes(paths) {
    return promptForTarget("Copy", paths,
        "The copy includes all descendants, except for ephemeral znodes.");
}

/**
 * Shows the dialog that moves subtrees.
 * @param {string[]} paths one path, or several siblings
 * @returns {Promise<string | null>} the destination, or null if cancelled
 */
export function moveNodes(paths) {
    return promptForTarget("Move", paths,
        "A small subtree (up to 200 znodes and about 400 kB) is moved atomically. "
        + "A larger subtree is copied and then deleted.");
}

/* ---- Export and import ---- */

/**
 * Shows the dialog that downloads subtrees as an export file.
 * @param {string[]} paths one path, or several siblings
 */
export async function exportNodes(paths) {
    const top = paths.length === 1 ? paths[0] : parentOf(paths[0]);

    await showDialog(`Export ${describePaths(paths)}`, [
        h("p", {}, "Download the selected znodes and their descendants as a JSON Lines "
            + "file. You can load the file with Import or with “corral import”.",
            paths.length > 1 && ` The file also contains the parent, ${
                escapeInvisible(top)}.`),
        h("p", { class: "hint" }, COPY_LIMITS_HINT),
    ], "Export", async (_form, status, signal) => {
        const file = paths.length > 1 ? await exportSiblings(paths, signal)
            : await exportSubtree(top, signal);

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
    return showDialog(`Import under ${escapeInvisible(parent)}`, [
        field("File", "file", { type: "file", required: true,
            accept: ".jsonl,.ndjson,application/x-ndjson" }),
        h("p", { class: "hint" }, "Select a file that was created by Export or by "
            + "“corral export”. The import stops if a znode already exists, and never "
            + `overwrites data. For a file above ${formatSize(api.uploadMax)}, or for `
            + "options such as --skip-existing, use “corral import”."),
    ], "Import", async (form, status, signal) => {
        const file = /** @type {File} */ (new FormData(form).get("file"));
        const outcome = await transfer("/import",
            { query: { under: parent }, body: file, signal }, status);

        reportSkippedEphemerals(outcome);
        return outcome.path;
    });
}
