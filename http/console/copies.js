/* Copies, moves and imports subtrees. Znodes are read in the export format,
 * from the servers or from a file, and are recreated with their data, ACLs,
 * types and sequence counters. */
import { api, ApiError, apiPath, parentOf, readJsonLines } from "./api.js";
import { showProgress, showToast } from "./dialogs.js";
import { escapeInvisible, formatCount, toBase64 } from "./text.js";

/** @typedef {{path: string, data?: string | null, data_base64?: string, acl?: import("./api.js").Permission[], kind?: string, ttl_ms?: number, sequence?: number, fence_levels?: number, stat?: import("./api.js").Stat}} Exported */
/** @typedef {{fence: string, trial?: boolean, acl?: import("./api.js").Permission[]}} ExportedFence */
/**
 * The contents of a subtree. Parents precede their children. "fences" lists the
 * subtree ACLs that affect the subtree. They have no "acl" if the user who read
 * the subtree may not read them. "fencesOmitted" is true if that is this user.
 * @typedef {{root: string, nodes: Exported[], ephemerals: Exported[], fences: ExportedFence[], fencesOmitted: boolean}} Copy
 */
/** @typedef {(path: string) => string} Rename */

const BATCH_BYTES = 400000;
export const BATCH_NODES = 200;
// The maximum number of dummy creates used to advance a sequence counter. This
// many take a minute or two.
const DUMMY_CREATES_MAX = 1000000;
// A numeric suffix this far beyond the parent's sequence counter is assumed to
// be chosen by the application rather than by the server.
const LATE_CREATES = 1000000;
// The name of the dummy znode that is created to advance a sequence counter.
const DUMMY_NAME = "corral-import";

/* ---- Reading and parsing ---- */

/**
 * @param {string} root
 * @returns {Copy}
 */
function emptyCopy(root) {
    return { root, nodes: [], ephemerals: [], fences: [], fencesOmitted: false };
}

/**
 * Reads all znodes of a subtree.
 * @param {string} path
 * @param {(count: number, bytes: number) => void} tell
 *     reports progress, and may throw to abort
 * @param {AbortSignal} [signal]
 * @returns {Promise<Copy>}
 */
export async function readSubtree(path, tell, signal = undefined) {
    const response = await api.call(apiPath("export", path),
        { query: { stat: true, fenced: true }, signal });
    const copy = { ...emptyCopy(path),
        fencesOmitted: response.headers.has("Corral-Fences") };
    let whole = false, bytes = 0;

    for await (const line of readJsonLines(response)) {
        whole = line.nodes !== undefined;
        if (line.fence !== undefined) {
            copy.fences.push(line);
        } else if (line.path !== undefined) {
            (line.kind === "ephemeral" ? copy.ephemerals : copy.nodes).push(line);
            bytes += line.stat.bytes + line.path.length;
            tell(copy.nodes.length + copy.ephemerals.length, bytes);
        }
    }
    if (!whole) {
        throw new Error("The connection was closed before all znodes were read.");
    }
    return copy;
}

/**
 * Reads sibling subtrees into one copy.
 * @param {string[]} paths
 * @param {(count: number) => void} tell reports progress
 * @param {AbortSignal} signal
 */
export async function readSiblings(paths, tell, signal) {
    const all = emptyCopy(parentOf(paths[0]));

    for (const path of paths) {
        const copy = await readSubtree(path, (found) => tell(all.nodes.length + found),
            signal);
        const known = new Set(all.fences.map(({ fence }) => fence));

        all.nodes = all.nodes.concat(copy.nodes);
        all.ephemerals = all.ephemerals.concat(copy.ephemerals);
        /* Each sibling repeats the subtree ACLs of the common ancestors. */
        all.fences.push(...copy.fences.filter(({ fence }) => !known.has(fence)));
        all.fencesOmitted = all.fencesOmitted || copy.fencesOmitted;
    }
    return all;
}

/**
 * Builds an export file that contains the given sibling subtrees and their
 * parent.
 * @param {string[]} paths
 * @param {AbortSignal} signal
 */
export async function exportSiblings(paths, signal) {
    const root = parentOf(paths[0]);
    /** @type {Exported[]} */
    const found = [];

    for await (const line of api.streamJson(apiPath("export", root), { signal })) {
        if (line.path !== undefined) {
            found.push(line);
            break; /* Only the first znode, which is the parent, is needed. */
        }
    }
    const { nodes, ephemerals, fences } = await readSiblings(paths, () => { }, signal);
    const all = found.concat(nodes, ephemerals);
    const lines = [{ corral_export: 1, root }, ...fences,
        ...all.map((node) => ({ ...node, stat: undefined, fence_levels: undefined })),
        { nodes: all.length }];

    return new Blob(lines.map((line) => `${JSON.stringify(line)}\n`));
}

/**
 * Decodes a file as UTF-8, and removes any byte order mark.
 * @param {Uint8Array} bytes
 */
function decode(bytes) {
    const notText = new Error("The file is not UTF-8 text. Save it as UTF-8, "
        + "or convert it with iconv.");

    // UTF-16 without a byte order mark can be valid UTF-8, but has NUL bytes.
    if (bytes.includes(0)) {
        throw notText;
    }
    try {
        return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    } catch {
        throw notText;
    }
}

/**
 * Returns the total number of object keys in a parsed JSON value.
 * @param {any} value
 */
function countKeys(value) {
    /** @type {number} */
    let keys = value === null || typeof value !== "object" || Array.isArray(value)
        ? 0 : Object.keys(value).length;

    if (value !== null && typeof value === "object") {
        for (const part of Object.values(value)) {
            keys += countKeys(part);
        }
    }
    return keys;
}

/**
 * Returns true if a JSON text has a duplicate key, which JSON.parse() would
 * silently accept.
 * @param {string} text valid JSON
 * @param {any} value the result of parsing text
 */
function hasDuplicateKey(text, value) {
    let keys = 0;

    for (let at = text.indexOf('"'); at >= 0; at = text.indexOf('"', at)) {
        for (at++; text[at] !== '"'; at++) {
            at += text[at] === "\\" ? 1 : 0;
        }
        at++;
        keys += /^\s*:/u.test(text.slice(at, at + 20)) ? 1 : 0;
    }
    return keys !== countKeys(value);
}

/**
 * Returns an error message if the object has an unknown key, and otherwise
 * null.
 * @param {any} object
 * @param {string[]} known
 */
function checkKeys(object, known) {
    const key = Object.keys(object ?? {}).find((name) => !known.includes(name));

    return key === undefined ? null : `unknown field “${key}”`;
}

/**
 * Validates the ACL of an exported znode. Returns an error message or null.
 * @param {any} acl
 * @returns {string | null}
 */
function validateAcl(acl) {
    if (acl === undefined || ["open", "read", "creator"].includes(acl)) {
        return null;
    }
    if (!Array.isArray(acl) || acl.length === 0) {
        return "“acl” must be a non-empty array";
    }
    for (const entry of acl) {
        const why = checkKeys(entry, ["scheme", "id", "id_base64", "perms"]);

        if (why !== null) {
            return why;
        }
        if (typeof entry?.scheme !== "string" || !/^(-|[cdrwa]+)$/u.test(entry.perms) ||
            typeof (entry.id ?? entry.id_base64) !== "string") {
            return "each “acl” entry must have “scheme”, “id” and “perms” "
                + "(letters from cdrwa)";
        }
    }
    return null;
}

const KEYS = ["path", "data", "data_base64", "acl", "kind", "ttl_ms", "sequence",
    "stat"];

/**
 * Validates one parsed line of an export. Returns an error message or null.
 * @param {any} line
 * @returns {string | null}
 */
function validateExportLine(line) {
    if (typeof line?.path !== "string" || !line.path.startsWith("/")) {
        return line?.path_base64 !== undefined || line?.root_base64 !== undefined
            ? "cannot import a path that is not valid UTF-8"
            : "expected a “path” field with an absolute path";
    }
    if (line.path !== "/" && line.path.slice(1).split("/").some(
        (/** @type {string} */ name) => ["", ".", ".."].includes(name))) {
        return `invalid path ${escapeInvisible(line.path)}`;
    }
    if (typeof line.data !== "string" && line.data !== null &&
        typeof line.data_base64 !== "string") {
        return "missing “data” or “data_base64” field";
    }
    if (line.data !== undefined && line.data_base64 !== undefined) {
        return "“data” and “data_base64” cannot be used together";
    }
    if (line.sequence !== undefined && !(Number.isInteger(line.sequence) &&
        line.sequence >= 0)) {
        return "“sequence” must be a non-negative integer";
    }
    if (![undefined, "ephemeral", "container", "ttl"].includes(line.kind)) {
        return "“kind” must be “ephemeral”, “container” or “ttl”, or be omitted";
    }
    if (line.kind === "ttl" ? !(Number.isInteger(line.ttl_ms) && line.ttl_ms > 0)
        : line.ttl_ms !== undefined) {
        return "“ttl_ms” must be positive if “kind” is “ttl”, and omitted otherwise";
    }
    return checkKeys(line, KEYS) ?? validateAcl(line.acl);
}

/**
 * Validates the line of a subtree ACL. Returns an error message or null.
 * @param {any} line
 * @returns {string | null}
 */
function validateFenceLine(line) {
    if (!["undefined", "boolean"].includes(typeof line.trial) ||
        (line.trial && line.acl === undefined)) {
        return "“trial” must be true or false, and a dry run must have an “acl”";
    }
    return checkKeys(line, ["fence", "trial", "acl"]) ??
        validateExportLine({ path: line.fence, data: null, acl: line.acl });
}

/**
 * Parses an export file, or an excerpt without the header and trailer lines.
 * Throws if the input is invalid.
 * @param {Uint8Array} bytes
 * @returns {Copy}
 */
export function parseExport(bytes) {
    const copy = emptyCopy("");
    let headed = false, ended = false, found = 0;

    decode(bytes).split(/\r\n?|\n/u).forEach((text, i) => {
        const refuse = (/** @type {string} */ why) => {
            throw new Error(`Line ${i + 1}: ${why}.`);
        };
        let line;

        if (text.trim() === "") {
            return;
        }
        try {
            line = JSON.parse(text);
        } catch {
            refuse("invalid JSON");
        }
        if (hasDuplicateKey(text, line)) {
            refuse("duplicate field name");
        }
        if (ended) {
            refuse("unexpected content after the end of the export");
        }
        if (line?.error !== undefined) {
            refuse(`the file is incomplete because the export failed: ${line.message}`);
        }
        if (line?.corral_export !== undefined && found === 0 && !headed) {
            if (line.corral_export !== 1 || typeof line.root !== "string") {
                refuse(line.root_base64 === undefined
                    ? "unsupported export format; the file may be from a newer release"
                    : validateExportLine(line) ?? "");
            }
            const odd = checkKeys(line, ["corral_export", "root"]);

            if (odd !== null) {
                refuse(odd);
            }
            copy.root = line.root;
            headed = true;
            return;
        }
        if (line?.nodes !== undefined && line.path === undefined) {
            if (line.nodes !== found) {
                refuse(`expected ${line.nodes} znodes, but the file contains ${found}`);
            }
            ended = true;
            return;
        }
        const isFence = line?.fence !== undefined;
        const why = isFence ? validateFenceLine(line) : validateExportLine(line);

        if (why !== null) {
            refuse(why);
        }
        if (isFence) {
            copy.fences.push(line);
            return;
        }
        copy.root = copy.root || line.path;
        if (copy.root !== "/" && line.path !== copy.root &&
            !line.path.startsWith(`${copy.root}/`)) {
            refuse(`the path is outside the exported subtree ${
                escapeInvisible(copy.root)}`);
        }
        found++;
        if (line.kind === "ephemeral") {
            copy.ephemerals.push(line);
        } else {
            copy.nodes.push(line);
        }
    });
    if (found === 0 && !ended) {
        throw new Error("The file contains no znodes.");
    }
    if (headed && !ended) {
        throw new Error("The file is incomplete: its last line is missing.");
    }
    return copy;
}

/* ---- Writing ---- */

/**
 * Returns the length of a text in UTF-8 bytes.
 * @param {string | null | undefined} text
 */
function utf8Length(text) {
    return text ? new TextEncoder().encode(text).length : 0;
}

/**
 * Estimates the size in bytes of the request that creates a znode.
 * @param {Exported} node
 */
function estimateRequestSize(node) {
    return utf8Length(node.path) + 100 + utf8Length(node.data) +
        (node.data_base64?.length ?? 0) * 3 / 4;
}

/**
 * Returns the multi operation that creates a znode at its new path.
 * @param {Exported} node
 * @param {Rename} rename
 */
function createOperation(node, rename) {
    /* Send long texts as Base64, because JSON escapes could multiply their
     * size. */
    const data = node.data && node.data.length > BATCH_BYTES
        ? { data_base64: toBase64(new TextEncoder().encode(node.data)) }
        : { data: node.data, data_base64: node.data_base64 };

    return { op: "create", path: rename(node.path), ...data, acl: node.acl,
        kind: node.kind, ttl_ms: node.ttl_ms };
}

/**
 * Returns the sequence number at the end of a path, or -1 if there is none.
 * @param {string} path
 */
function sequenceNumberOf(path) {
    const [, digits] = path.match(/(?:^|[^0-9])([0-9]{10})$/u) ?? [];

    return digits === undefined || Number(digits) > 0x7fffffff ? -1
        : Number(digits);
}

/**
 * Returns, for each parent, the number of dummy creates needed to restore its
 * sequence counter. Servers derive sequence numbers from the number of children
 * ever created. Throws if too many creates are needed.
 * @param {Exported[]} nodes
 * @returns {[string, number][]}
 */
export function missingCreates(nodes) {
    const parents = new Map(nodes.map(({ path, sequence = 0 }) =>
        [path, { sequence, next: sequence, children: 0 }]));

    for (const { path } of nodes) {
        const parent = parents.get(parentOf(path)), number = sequenceNumberOf(path);

        if (parent !== undefined && path !== "/") {
            parent.children++;
            if (number < parent.sequence + LATE_CREATES) {
                parent.next = Math.max(parent.next, number + 1);
            }
        }
    }
    const missing = [...parents].map(([path, { next, children }]) =>
        /** @type {[string, number]} */ ([path, next - children]))
        .filter(([, creates]) => creates > 0);
    const far = missing.find(([, creates]) => creates > DUMMY_CREATES_MAX);

    if (far !== undefined) {
        throw new Error(`Cannot restore the sequence counter of ${
            escapeInvisible(far[0])}: advancing it by ${formatCount(far[1])} would take `
            + "too long in the console. Use “corral export” and “corral import” instead.");
    }
    return missing;
}

/**
 * Returns create and delete operations that advance a sequence counter.
 * @param {string} parent
 * @param {number} creates
 */
function advanceCounterOps(parent, creates) {
    const path = `${parent}/${DUMMY_NAME}`;

    return Array.from({ length: 2 * creates }, (_, i) =>
        ({ op: i % 2 === 0 ? "create" : "delete", path }));
}

/**
 * Executes the operations as one atomic transaction. If TTL znodes are
 * disabled, creates persistent znodes instead and tells the user.
 * @param {Record<string, unknown>[]} operations
 */
async function multi(operations) {
    try {
        await api.call("/multi", { method: "POST", body: JSON.stringify(operations) });
    } catch (error) {
        if (!(error instanceof ApiError && error.name === "UNIMPLEMENTED" &&
            operations.some(({ kind }) => kind === "ttl"))) {
            throw error;
        }
        await multi(operations.map((operation) => operation.kind !== "ttl" ? operation
            : { ...operation, kind: undefined, ttl_ms: undefined }));
        showToast("TTL znodes were created as persistent znodes, because the servers do "
            + "not allow TTL znodes.", "error");
    }
}

/**
 * Returns true if the servers can delete a znode once it has no children.
 * @param {Exported} node
 */
function canExpire({ kind }) {
    return kind === "container" || kind === "ttl";
}

/**
 * Advances a sequence counter.
 * @param {string} parent
 * @param {number} creates
 * @param {boolean} mayBeGone true if the parent is allowed to have expired
 */
async function advanceCounter(parent, creates, mayBeGone) {
    await multi(advanceCounterOps(parent, creates)).catch((error) => {
        if (!(mayBeGone && error instanceof ApiError && error.name === "NO_NODE")) {
            throw error;
        }
    });
}

/**
 * Divides znodes into groups that must each be created in one transaction. A
 * container or TTL znode is grouped with a child, preferably a persistent one,
 * so that the parent cannot expire before the other children are created.
 * @param {Exported[]} nodes
 */
function groupWithChildren(nodes) {
    /** @type {Map<string, Exported>} */
    const chosen = new Map();
    const remaining = new Set(nodes), groups = [];

    for (const node of nodes) {
        const sibling = chosen.get(parentOf(node.path));

        if (sibling === undefined || canExpire(sibling) && !canExpire(node)) {
            chosen.set(parentOf(node.path), node);
        }
    }
    for (const first of remaining) {
        const group = { members: [first], bytes: estimateRequestSize(first) };

        for (let last = first; canExpire(last);) {
            const child = chosen.get(last.path);

            if (child === undefined ||
                group.bytes + estimateRequestSize(child) > BATCH_BYTES) {
                break;
            }
            remaining.delete(child);
            group.members.push(child);
            group.bytes += estimateRequestSize(child);
            last = child;
        }
        groups.push(group);
    }
    return groups;
}

/**
 * Divides znodes into batches, in which parents still precede their children.
 * @param {Exported[]} nodes
 */
function splitIntoBatches(nodes) {
    /** @type {Exported[][]} */
    const batches = [];
    let total = 0;

    for (const { members, bytes } of groupWithChildren(nodes)) {
        const batch = batches[batches.length - 1];

        if (batch === undefined || batch.length + members.length > BATCH_NODES ||
            total + bytes > BATCH_BYTES) {
            batches.push(members);
            total = bytes;
        } else {
            batch.push(...members);
            total += bytes;
        }
    }
    return batches;
}

/** @param {AbortSignal} [signal] */
function throwIfAborted(signal) {
    if (signal?.aborted) {
        throw new Error("The operation was canceled");
    }
}

/**
 * Creates znodes in atomic batches, and then restores their sequence counters.
 * @param {Exported[]} nodes
 * @param {Rename} rename
 * @param {HTMLElement} status
 * @param {AbortSignal} [signal] cancels the operation between batches
 */
export async function createNodes(nodes, rename, status, signal = undefined) {
    const missing = missingCreates(nodes);
    const expiring = new Set(nodes.filter(canExpire).map(({ path }) => path));
    let done = 0;

    try {
        for (const batch of splitIntoBatches(nodes)) {
            await multi(batch.map((node) => createOperation(node, rename)));
            done += batch.length;
            throwIfAborted(signal);
            showProgress(status,
                `Created ${formatCount(done)} of ${formatCount(nodes.length)} znodes`,
                done / nodes.length);
        }
        for (const [path, creates] of missing) {
            for (let left = creates; left > 0; left -= BATCH_NODES) {
                showProgress(status,
                    `Restoring the sequence counter of ${escapeInvisible(path)}`,
                    1 - left / creates);
                await advanceCounter(rename(path), Math.min(left, BATCH_NODES),
                    expiring.has(path));
                throwIfAborted(signal);
            }
        }
    } catch (error) {
        throw done === 0 ? error : new Error(`${/** @type {Error} */ (error)
            .message}. ${formatCount(done)} of ${formatCount(nodes.length)} znodes were created${
            done === nodes.length ? ", but their sequence counters were not restored" : ""}.`);
    }
}

/**
 * Returns operations that delete the znodes, children first. An operation fails
 * if the znode's version has changed since it was read.
 * @param {Exported[]} nodes
 */
function deleteOperations(nodes) {
    return [...nodes].reverse().map(({ path, stat }) =>
        ({ op: "delete", path, version: stat?.version }));
}

/**
 * Returns true if an error was caused by a concurrent modification.
 * @param {unknown} error
 */
function isConflict(error) {
    return error instanceof ApiError &&
        ["BAD_VERSION", "NOT_EMPTY", "NO_NODE"].includes(error.name);
}

/**
 * Atomically deletes a small subtree. Returns false, and deletes nothing, if
 * the subtree has changed since it was read.
 * @param {Copy} copy
 * @returns {Promise<boolean>}
 */
export async function deleteIfUnchanged({ nodes, ephemerals }) {
    try {
        await multi([...deleteOperations(ephemerals), ...deleteOperations(nodes)]);
        return true;
    } catch (error) {
        if (isConflict(error)) {
            return false;
        }
        throw error;
    }
}

/**
 * Moves a subtree. A small subtree is moved in one transaction, whereas a large
 * subtree is copied and then deleted in batches.
 * @param {Exported[]} nodes
 * @param {Rename} rename
 * @param {HTMLElement} status
 * @param {AbortSignal} signal
 */
export async function moveSubtree(nodes, rename, status, signal) {
    const numbers = missingCreates(nodes);
    const bytes = nodes.reduce((sum, node) => sum + estimateRequestSize(node), 0) +
        numbers.reduce((sum, [path, creates]) =>
            sum + 2 * creates * (100 + utf8Length(rename(path))), 0);
    let left = nodes.length;

    try {
        if (nodes.length <= BATCH_NODES && bytes <= BATCH_BYTES) {
            await multi([...nodes.map((node) => createOperation(node, rename)),
                ...numbers.flatMap(([path, creates]) =>
                    advanceCounterOps(rename(path), creates)),
                        ...deleteOperations(nodes)]);
            return;
        }
        await createNodes(nodes, rename, status, signal);
        for (; left > 0; left -= BATCH_NODES) {
            await multi(deleteOperations(nodes.slice(Math.max(0, left - BATCH_NODES),
                left)));
            showProgress(status,
                `Deleted ${formatCount(nodes.length - left)} source znodes`,
                1 - left / nodes.length);
        }
    } catch (error) {
        throw !isConflict(error) ? error : new Error("Another client modified these "
            + `znodes during the move. ${nodes.length <= BATCH_NODES && bytes <= BATCH_BYTES
                ? "Nothing was moved." : "All znodes were copied, but the source still "
                + `contains ${formatCount(left)} of them.`}`);
    }
}
