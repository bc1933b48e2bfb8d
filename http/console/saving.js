/* Saves a znode's data with a conditional write, and asks the user to
 * resolve any conflict. */
import { api, at, Refusal } from "./api.js";
import { difference } from "./difference.js";
import { ask } from "./dialogs.js";
import { h } from "./dom.js";
import { equal, fromBase64, visible } from "./text.js";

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
async function put(path, tag, bytes) {
    try {
        await api.call(at("node", path), { method: "PUT", tag,
            body: new Uint8Array(bytes) });
        return null;
    } catch (error) {
        if (!(error instanceof Refusal)) {
            throw error;
        }
        if (error.name === "BAD_VERSION" || error.name === "NO_NODE") {
            return error.name;
        }
        throw new Error(`Not saved: ${error.message}. Your text is still here.`);
    }
}

/**
 * Fetches a znode with its ETag. Returns null if it does not exist.
 * @param {string} path
 * @returns {Promise<Content | null>}
 */
async function read(path) {
    try {
        return await api.tagged(at("node", path));
    } catch (error) {
        if (error instanceof Refusal && error.name === "NO_NODE") {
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
function createAgain(path, bytes) {
    return ask("Deleted by somebody else", [
        h("p", {}, `${visible(path)} was deleted while you were editing.`),
        h("p", { class: "hint" }, "The new node is persistent and open to all, as "
            + "each new node."),
    ], "Create it with my text", async () => {
        await api.call(at("node", path), { method: "POST",
            query: { parents: true }, body: new Uint8Array(bytes) });
        return true;
    });
}

/**
 * Saves the data, prompting on conflicts. Returns null if it was saved, and
 * otherwise the last known content of the znode.
 * @param {Content} seen the version on which the edit is based
 * @param {Uint8Array} bytes
 * @returns {Promise<Content | null>}
 */
export async function save(seen, bytes) {
    const { path } = seen;
    let replaced = seen;

    for (;;) {
        if (await put(path, replaced.tag, bytes) === null) {
            return null;
        }
        const theirs = await read(path);

        if (theirs === null) {
            return await createAgain(path, bytes) ? null : seen;
        }
        if (equal(bytesOf(theirs), bytes)) {
            /* The znode already has this data, so an earlier attempt
             * succeeded. */
            return null;
        }
        const ours = await ask("Changed by somebody else", [
            h("p", {}, "While you were editing, somebody else wrote. Yours would "
                + "change that so:"),
            difference(bytesOf(theirs), bytes),
        ], "Replace with mine", async () => true, "danger");

        if (!ours) {
            return theirs;
        }
        replaced = theirs;
    }
}
