/* Gives copied, moved and imported znodes the subtree ACLs (fences) of their
 * source, before any data is written.
 *
 * A subtree ACL within the source moves with its znodes. A subtree ACL on an
 * ancestor of the source is inherited, and is set only if nothing equivalent
 * protects the destination. tools/corral/backup/import_fences.c follows the same
 * rules. */
import { api, ApiError, apiPath, parentOf } from "./api.js";
import { messageOf, showToast } from "./dialogs.js";
import { coversPath } from "./fences.js";
import { escapeInvisible, pluralize } from "./text.js";

/** @typedef {import("./copies.js").Copy} Copy */
/** @typedef {Pick<import("./fences.js").Fence, "path" | "trial" | "acl">} Fence */

/**
 * @param {Pick<Fence, "acl">} a
 * @param {Pick<Fence, "acl">} b
 */
function haveSameAcl(a, b) {
    return JSON.stringify(a.acl) === JSON.stringify(b.acl);
}

/**
 * Returns the roots of the subtrees in a copy.
 * @param {Copy} copy
 */
function topPaths({ nodes }) {
    const paths = new Set(nodes.map(({ path }) => path));

    return [...paths].filter((path) => !paths.has(parentOf(path)));
}

/**
 * Returns the subtree ACLs that must be set, the enforced ones first. Throws if
 * a path would need two different subtree ACLs.
 * @param {Copy} copy
 * @param {import("./copies.js").Rename} rename
 * @param {Fence[]} existing
 */
function planFences(copy, rename, existing) {
    /** @type {Fence[]} */
    const planned = [];

    for (const top of topPaths(copy)) {
        for (const { fence: source, trial = false, acl } of copy.fences) {
            const inherited = !coversPath(top, source);
            const fence = { path: rename(inherited ? top : source), trial, acl };

            if (inherited && (trial || !coversPath(source, top) || existing.some(
                (other) => !other.trial && coversPath(other.path, fence.path) &&
                    (other.path === source || haveSameAcl(other, fence))))) {
                continue;
            }
            const rival = existing.concat(planned).find((other) =>
                other.path === fence.path && other.trial === trial);

            if (rival === undefined) {
                planned.push(fence);
            } else if (!haveSameAcl(rival, fence)) {
                throw new Error(`${escapeInvisible(fence.path)} would need two different `
                    + "subtree ACLs, but a path can have only one. Choose another "
                    + "destination, or first give an ancestor of the destination the "
                    + "subtree ACL that the source inherits.");
            }
        }
    }
    /* Enforcing a subtree ACL ends the dry run at its path. */
    return planned.sort((a, b) => Number(a.trial) - Number(b.trial));
}

/**
 * Returns true if a znode exists.
 * @param {string} path
 */
function exists(path) {
    return api.call(apiPath("acl", path)).then(() => true, (error) => {
        if (error instanceof ApiError && error.name === "NO_NODE") {
            return false;
        }
        throw error;
    });
}

/**
 * Throws unless every destination is a new znode with an existing parent.
 * Otherwise, a subtree ACL could lock the users out of unrelated znodes.
 * @param {string[]} targets
 */
async function checkDestinations(targets) {
    for (const path of targets) {
        if (await exists(path)) {
            throw new Error(`${escapeInvisible(path)} already exists.`);
        }
        if (!await exists(parentOf(path))) {
            throw new Error(`${escapeInvisible(parentOf(path))} does not exist.`);
        }
    }
}

/**
 * Sets the subtree ACLs that the destination of a copy needs. Throws if that is
 * not possible. The subtree ACLs of the source remain, as after a deletion.
 * @param {Copy} copy
 * @param {import("./copies.js").Rename} rename
 */
export async function copyFences(copy, rename) {
    if (copy.fences.length === 0) {
        return;
    }
    const failed = (/** @type {unknown} */ error) => {
        throw new Error("No znodes were created, because their subtree ACLs cannot be "
            + `set: ${messageOf(error)}`);
    };
    const { fences } = await api.json("/fences").catch(failed);
    const planned = planFences(copy, rename, fences);

    await checkDestinations(topPaths(copy).map(rename));
    for (const { path, trial, acl } of planned) {
        await api.call(apiPath("fences", path),
            { method: "PUT", query: { trial }, body: JSON.stringify(acl) }).catch(failed);
    }
    if (planned.length > 0) {
        showToast(`Set ${pluralize(planned.length, "subtree ACL")} at the destination.`);
    }
}
