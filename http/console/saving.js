/* Saves a znode's data with a conditional write, and asks the user to
 * resolve any conflict. */
import { api, ApiError, apiPath } from "./api.js";
import { renderDiff } from "./difference.js";
import { showDialog } from "./dialogs.js";
import { h } from "./dom.js";
import { bytesEqual, escapeInvisible, fromBase64 } from "./text.js";

/** @typedef {import("./api.js").Content} Content */

/** @param {{data?: string | null, data_base64?: string}} content */
export function bytesOf({ data, data_base64: base64 }) {
    return base64 !== undefined ? fromBase64(base64)
        : new TextEncoder().encode(data ?? "");
}

/**
 * Writes the data if the znode's ETag matches. Returns null on success, or
 * "BAD_VERSION" or "NO_NODE" on a conflict. Throws on other errors.
 * @param {string} path
 * @param {string} tag
 * @param {Uint8Array} bytes
 * @returns {Promise<string | null>}
 */
async function writeIfMatch(path, tag, bytes) {
    try {
        await api.call(apiPath("node", path), { method: "PUT", tag,
            body: new Uint8Array(bytes) });
        return null;
    } catch (error) {
        if (!(error instanceof ApiError)) {
            throw error;
        }
        if (error.name === "BAD_VERSION" || error.name === "NO_NODE") {
            return error.name;
        }
        throw new Error(`Cannot save: ${error.message}. Your changes have been kept.`);
    }
}

/**
 * Fetches a znode with its ETag. Returns null if it does not exist.
 * @param {string} path
 * @returns {Promise<Content | null>}
 */
async function fetchNode(path) {
    try {
        return await api.getWithEtag(apiPath("node", path));
    } catch (error) {
        if (error instanceof ApiError && error.name === "NO_NODE") {
            return null;
        }
        throw error;
    }
}

/**
 * Offers to recreate a znode that was deleted while it was being edited.
 * @param {string} path
 * @param {Uint8Array} bytes
 */
function offerToRecreate(path, bytes) {
    return showDialog("Deleted by another client", [
        h("p", {}, `${escapeInvisible(path)} was deleted while you were editing.`),
        h("p", { class: "hint" }, "You can recreate it with your data, as a persistent "
            + "znode with an ACL that allows all clients."),
    ], "Recreate", async () => {
        await api.call(apiPath("node", path), { method: "POST",
            query: { parents: true }, body: new Uint8Array(bytes) });
        return true;
    });
}

/**
 * Saves the data, prompting on conflicts. Returns true if it was saved.
 * @param {Content} seen the version on which the edit is based
 * @param {Uint8Array} bytes
 */
export async function save(seen, bytes) {
    const { path } = seen;
    let replaced = seen;

    for (;;) {
        if (await writeIfMatch(path, replaced.tag, bytes) === null) {
            return true;
        }
        const theirs = await fetchNode(path);

        if (theirs === null) {
            return await offerToRecreate(path, bytes) !== null;
        }
        if (bytesEqual(bytesOf(theirs), bytes)) {
            /* The znode already has this data, for example because an earlier
             * attempt succeeded but its response was lost. */
            return true;
        }
        const ours = await showDialog("Modified by another client", [
            h("p", {}, "Another client modified this znode while you were editing. "
                + "Overwriting it will make these changes:"),
            renderDiff(bytesOf(theirs), bytes),
        ], "Overwrite", async () => true, "danger");

        if (!ours) {
            return false;
        }
        replaced = theirs;
    }
}
