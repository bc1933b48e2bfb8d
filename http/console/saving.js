/* Writes a node's data if they are still those that somebody saw, else asks. */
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
 * @param {string} path
 * @param {string} tag of what is replaced
 * @param {Uint8Array} bytes
 * @returns {Promise<string | null>} why it was refused, null: it is written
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
 * @param {string} path
 * @returns {Promise<Content | null>} null: there is none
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
 * @param {Content} seen what is replaced
 * @param {Uint8Array} bytes
 * @returns {Promise<Content | null>} null: saved; else what is there, as nothing
 *     was written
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
            return null; /* an earlier try had arrived after all */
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
