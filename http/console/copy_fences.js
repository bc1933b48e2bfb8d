/* Gives copied, moved and imported znodes the subtree ACLs (fences) of their
 * source, before any data is written.
 *
 * A subtree ACL within the source moves with its znodes. A subtree ACL on an
 * ancestor of the source is inherited, and is set only if nothing equivalent
 * protects the destination. tools/corral/backup/import_fences.c follows the same
 * rules. */
import { api, ApiError, apiPath, isUnavailable, parentOf } from "./api.js";
import { missingCreates } from "./copies.js";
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
    /** @type {Set<string>} */
    const changed = new Set();

    for (const top of topPaths(copy)) {
        for (const { fence: source, trial = false, acl } of copy.fences) {
            if (acl === undefined) {
                continue;
            }
            const inherited = !coversPath(top, source);
            const fence = { path: rename(inherited ? top : source), trial, acl };
            const covering = existing.filter((other) =>
                !other.trial && coversPath(other.path, fence.path));

            if (inherited && (trial || !coversPath(source, top) ||
                covering.some((other) => haveSameAcl(other, fence)))) {
                continue;
            }
            if (inherited && covering.some((other) => other.path === source)) {
                changed.add(source);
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
    for (const path of changed) {
        showToast(`The subtree ACL on ${escapeInvisible(path)} has changed since the `
            + "export. The current subtree ACL applies to the new znodes.", "error");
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
 * Removes the subtree ACLs of a failed copy, unless a znode was created.
 * @param {Fence[]} added
 * @param {string[]} targets
 */
async function removeUnusedFences(added, targets) {
    for (const path of targets) {
        if (await exists(path)) {
            return;
        }
    }
    /* Removing an enforced subtree ACL also removes the dry run at its path. */
    for (const { path, trial } of [...added].reverse()) {
        await api.call(apiPath("fences", path), { method: "DELETE", query: { trial } });
    }
}

/**
 * Throws an error that says that subtree ACLs cannot be set. If they are only
 * dry runs, which protect nothing, warns the user instead.
 * @param {unknown} error
 * @param {boolean} trial
 */
function reportFailure(error, trial) {
    if (!trial) {
        throw new Error("No znodes were created, because their subtree ACLs cannot be "
            + `set: ${messageOf(error)}`);
    }
    showToast(`A dry-run subtree ACL could not be set: ${messageOf(error)}`, "error");
}

/**
 * Returns true if the user can see that a subtree ACL is enforced at a path.
 * Any user can make this check, but only the superuser can list subtree ACLs.
 * @param {string} path
 */
async function hasFence(path) {
    for await (const line of api.streamJson(apiPath("export", path),
        { query: { fenced: true } })) {
        if (line.path !== undefined) {
            return line.fence_levels === 0;
        }
    }
    return false;
}

/**
 * Returns true if every enforced subtree ACL of a copy still exists, and covers
 * the destination of the znodes that it protected.
 * @param {Copy} copy
 * @param {import("./copies.js").Rename} rename
 */
async function staysWithinFences({ nodes, fences }, rename) {
    const enforced = fences.filter(({ trial }) => !trial);

    /* An export records every subtree ACL at or above its chroot under "/". */
    if (enforced.filter(({ fence }) => fence === "/").length > 1) {
        return false;
    }
    for (const { fence } of enforced) {
        const escapes = nodes.some(({ path }) =>
            coversPath(fence, path) && !coversPath(fence, rename(path)));

        if (escapes || !await hasFence(fence).catch(() => false)) {
            return false;
        }
    }
    return true;
}

/**
 * Sets the subtree ACLs that the destination of a copy needs, and then calls
 * create. Throws if that is not possible. The subtree ACLs of the source remain,
 * as after a deletion.
 * @param {Copy} copy
 * @param {import("./copies.js").Rename} rename
 * @param {() => Promise<void>} create creates the znodes
 */
export async function createWithFences(copy, rename, create) {
    const hidden = copy.fences.filter(({ acl }) => acl === undefined);

    /* The source of a copy or move is checked by escapesHiddenFence(). */
    if (!copy.fencesOmitted &&
        !await staysWithinFences({ ...copy, fences: hidden }, rename)) {
        throw new Error("No znodes were created, because they would leave a subtree ACL "
            + "that the exporting user could not read. Use “corral import”, either after "
            + "protecting the destination or with --no-subtree-acls.");
    }
    const existing = copy.fences.length === hidden.length ? undefined
        : await api.json("/fences").catch(async (error) => {
            const covered = await staysWithinFences(copy, rename);

            if (!covered || copy.fences.some(({ trial }) => trial)) {
                reportFailure(error, covered);
            }
            if (copy.fences.some(({ trial }) => !trial)) {
                showToast("The current subtree ACLs apply to the new znodes. Only a "
                    + "superuser can check that they are unchanged.", "error");
            }
        });

    if (existing === undefined) {
        await create();
        return;
    }
    const planned = planFences(copy, rename, existing.fences);
    const targets = topPaths(copy).map(rename);
    /** @type {Fence[]} */
    const added = [];

    /* Both checks throw if the copy would be rejected. */
    missingCreates(copy.nodes);
    await checkDestinations(targets);
    try {
        for (const fence of planned) {
            const { path, trial, acl } = fence;

            await api.call(apiPath("fences", path),
                { method: "PUT", query: { trial }, body: JSON.stringify(acl) })
                .then(() => added.push(fence), (error) => reportFailure(error, trial));
        }
        await create();
    } catch (error) {
        /* A request without a reply may still create znodes. */
        if (!isUnavailable(error)) {
            await removeUnusedFences(added, targets).catch((cause) => showToast(
                `Subtree ACLs may remain at the destination: ${messageOf(cause)}`,
                "error"));
        }
        throw error;
    }
    if (added.length > 0) {
        showToast(`Set ${pluralize(added.length, "subtree ACL")} at the destination.`);
    }
}

/**
 * Returns true if a znode could lose the protection of a subtree ACL that the
 * user may not read, because its destination is outside that subtree ACL.
 * @param {Copy} copy
 * @param {import("./copies.js").Rename} rename
 */
export function escapesHiddenFence({ nodes, fencesOmitted }, rename) {
    return fencesOmitted && nodes.some(({ path, fence_levels: levels }) => {
        if (levels === undefined) {
            return true; /* Older servers do not report the subtree ACL. */
        }
        const names = path.split("/");
        const fence = names.slice(0, Math.max(names.length - levels, 0)).join("/");

        return levels >= 0 && !coversPath(fence || "/", rename(path));
    });
}
