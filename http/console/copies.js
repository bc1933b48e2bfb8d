/* Reads subtrees in the export format, and runs the gateway's imports, copies
 * and moves. */
import { api, ApiError, apiPath, parentOf, readJsonLines } from "./api.js";
import { messageOf, showProgress, showToast } from "./dialogs.js";
import { formatCount, pluralize } from "./text.js";

/** @typedef {{path: string, kind?: string, stat: import("./api.js").Stat}} Exported */
/**
 * The lines of an export. Parents precede their children.
 * @typedef {{nodes: Exported[], ephemerals: Exported[], fences: {fence: string}[]}} Copy
 */
/** @typedef {{step: string, count: number, total: number}} Progress */
/** @typedef {{path: string, skipped: number, ephemerals_left_out: number, first_ephemeral?: string, notices: string[], warnings: string[]}} Outcome */

const TRUNCATED = "The connection was closed before all znodes were read.";
// The number of warnings and notices that are shown separately.
const MESSAGES_SHOWN = 5;

/* ---- Reading ---- */

/**
 * Returns the line with which an export file stores a znode.
 * @param {object} line
 */
export function toFileLine(line) {
    return `${JSON.stringify({ ...line, stat: undefined })}\n`;
}

/**
 * Reads all znodes of a subtree.
 * @param {string} path
 * @param {AbortSignal} signal
 * @param {(node: Exported) => void} [visit] may throw to abort
 * @returns {Promise<Copy>}
 */
export async function readSubtree(path, signal, visit = () => { }) {
    /** @type {Copy} */
    const copy = { nodes: [], ephemerals: [], fences: [] };

    for await (const line of api.streamJson(apiPath("export", path),
        { query: { stat: true }, signal })) {
        if (line.nodes !== undefined) {
            return copy;
        }
        if (line.fence !== undefined) {
            copy.fences.push(line);
        } else if (line.stat !== undefined) {
            (line.kind === "ephemeral" ? copy.ephemerals : copy.nodes).push(line);
            visit(line);
        }
    }
    throw new Error(TRUNCATED);
}

/**
 * Downloads the export of a subtree. Throws if the export is incomplete.
 * @param {string} path
 * @param {AbortSignal} signal
 */
export async function exportSubtree(path, signal) {
    const file = await (await api.call(apiPath("export", path), { signal })).blob();

    for await (const line of readJsonLines(new Response(file))) {
        if (line.nodes !== undefined) {
            return file;
        }
    }
    throw new Error(TRUNCATED);
}

/**
 * Builds an export file that contains the given sibling subtrees and their
 * parent.
 * @param {string[]} paths
 * @param {AbortSignal} signal
 */
export async function exportSiblings(paths, signal) {
    const root = parentOf(paths[0]);
    /* Each sibling repeats the subtree ACLs of the common ancestors. */
    const fences = new Set();
    /** @type {string[]} */
    const nodes = [];

    for await (const line of api.streamJson(apiPath("export", root), { signal })) {
        if (line.path !== undefined) {
            nodes.push(toFileLine(line));
            break; /* Only the first znode, which is the parent, is needed. */
        }
    }
    for (const path of paths) {
        const copy = await readSubtree(path, signal, (node) => nodes.push(toFileLine(node)));

        copy.fences.forEach((fence) => fences.add(toFileLine(fence)));
    }
    return new Blob([toFileLine({ corral_export: 1, root }), ...fences, ...nodes,
        toFileLine({ nodes: nodes.length })]);
}

/* ---- Importing, copying and moving ---- */

/** @param {Progress} progress */
function describeProgress({ step, count, total }) {
    const part = `${formatCount(count)} of ${pluralize(total, "znode")}`;

    return { read: `Read ${pluralize(count, "znode")}`, create: `Created ${part}`,
        counters: "Restoring the sequence counters",
        delete: `Copied all znodes, and deleted ${part} from the source`,
    }[step] ?? "Preparing";
}

/**
 * Returns the error for a request that ended without a result. The gateway stops
 * when it notices the disconnection, but may have advanced further by then.
 * @param {string} cause
 * @param {Progress | null} progress the last report
 */
function interruption(cause, progress) {
    return new Error(`${cause}. ${progress === null ? "" : `Last reported progress: ${
        describeProgress(progress)}. `}The operation may have advanced further, so check `
        + "the znodes before you repeat it.");
}

/** @param {string[]} warnings */
function showWarnings(warnings) {
    warnings.slice(0, MESSAGES_SHOWN).forEach((text) => showToast(text, "error"));
    if (warnings.length > MESSAGES_SHOWN) {
        showToast(`${pluralize(warnings.length - MESSAGES_SHOWN, "more warning")} omitted.`,
            "error");
    }
}

/**
 * Sends an import, a copy or a move, and shows its progress and messages.
 * @param {string} call
 * @param {import("./api.js").Options} options
 * @param {HTMLElement} status
 * @returns {Promise<Outcome>}
 */
export async function transfer(call, options, status) {
    /** @type {Progress | null} */
    let progress = null;

    try {
        for await (const line of api.streamJson(call,
            { ...options, method: "POST", keepsMessage: true })) {
            if (line.done) {
                /** @type {Outcome} */
                const outcome = line;

                showWarnings(outcome.warnings);
                outcome.notices.slice(0, MESSAGES_SHOWN).forEach((text) => showToast(text));
                return outcome;
            }
            progress = line;
            showProgress(status, describeProgress(line), line.count / (line.total || NaN));
        }
    } catch (error) {
        if (error instanceof ApiError && error.status !== 0 && error.name !== "HTTP") {
            showWarnings(error.warnings);
            throw error; /* The gateway's message states what was done. */
        }
        throw interruption(options.signal?.aborted ? "Canceled" : messageOf(error),
            progress);
    }
    throw interruption("The connection was closed", progress);
}
