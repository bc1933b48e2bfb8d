/* Calls of the HTTP API (docs/http.md), and what pages keep between them. */

/**
 * @typedef {object} Stat
 * @property {number} czxid
 * @property {number} mzxid
 * @property {number} pzxid
 * @property {number} ctime
 * @property {number} mtime
 * @property {number} version
 * @property {number} cversion
 * @property {number} aversion
 * @property {string | null} owner
 * @property {number} bytes
 * @property {number} children
 */
/** @typedef {{path: string, data?: string | null, data_base64?: string, stat: Stat, tag: string}} Content */
/** @typedef {{name: string, stat: Stat | null}} ChildNode */
/** @typedef {{scheme: string, id?: string, id_base64?: string, perms: string}} Permission */
/** @typedef {{name: string, servers: string}} Ensemble */
/** @typedef {{user: string, password: string, kind?: string}} Login */

/** What the server, or the way to it, refused. */
export class Refusal extends Error {
    /**
     * @param {number} status 0: no answer
     * @param {string} name as "NO_NODE"
     * @param {string} message
     */
    constructor(status, name, message) {
        super(message);
        this.status = status;
        this.name = name;
    }
}

/**
 * The servers are away, which says nothing about a node.
 * @param {unknown} error
 */
export function isAway(error) {
    return error instanceof Refusal && (error.status === 0 || error.status === 503);
}

/**
 * An ACL or a fence refuses the user.
 * @param {unknown} error
 */
export function isForbidden(error) {
    return error instanceof Refusal && error.name === "NO_AUTH";
}

/** @typedef {{method?: string, query?: Record<string, string | number | boolean>, body?: BodyInit, tag?: string, signal?: AbortSignal}} Options */

const LOGIN = "corral-login";

class Api {
    constructor() {
        this.token = "";
        this.version = "";
        /** @type {Ensemble[]} */
        this.ensembles = [];
        this.ensemble = "";
        this.superuser = false; // the login passes all fences
        /** @type {Login | null} */
        this.login = JSON.parse(sessionStorage.getItem(LOGIN) ?? "null");
    }

    /** Reads what the API says of itself. */
    async open() {
        const about = await this.json("");

        this.token = about.token;
        this.version = about.version;
        this.ensembles = about.ensembles;
        this.ensemble = this.ensemble || about.ensembles[0].name;
    }

    /** @param {Login | null} login kept as long as this tab is open */
    setLogin(login) {
        this.login = login;
        if (login === null) {
            sessionStorage.removeItem(LOGIN);
        } else {
            sessionStorage.setItem(LOGIN, JSON.stringify(login));
        }
    }

    headers() {
        /** @type {Record<string, string>} */
        const headers = { "Corral-Token": this.token };

        if (this.login !== null) {
            const bytes = new TextEncoder().encode(
                `${this.login.user}:${this.login.password}`);

            headers.Authorization =
                `Basic ${btoa(String.fromCharCode(...bytes))}`;
            headers["Corral-Login"] = this.login.kind ?? "digest";
        }
        return headers;
    }

    /**
     * @param {string} call behind /v1, as "/node/app"
     * @param {Options} [options]
     * @param {boolean} [again] a refused token was renewed already
     * @returns {Promise<Response>} a successful one
     */
    async call(call, options = {}, again = false) {
        const query = new URLSearchParams();
        const headers = this.headers();
        let response;

        for (const [name, value] of Object.entries(options.query ?? {})) {
            if (value !== false) {
                query.set(name, value === true ? "" : String(value));
            }
        }
        if (this.ensemble !== "" && this.ensembles.length > 1) {
            query.set("ensemble", this.ensemble);
        }
        if (options.tag !== undefined) { /* of what it replaces */
            headers["If-Match"] = options.tag;
        }
        try {
            response = await fetch(`v1${call}?${query}`,
                { method: options.method ?? "GET", headers,
                    body: options.body, signal: options.signal });
        } catch (error) {
            if (options.signal?.aborted) {
                throw error;
            }
            throw new Refusal(0, "NO_ANSWER",
                "no answer from the server that this page came from");
        }
        if (response.ok) {
            return response;
        }
        const refusal = await refusalOf(response);

        if (refusal.name === "TOKEN" && !again) { /* it has grown too old */
            await this.open();
            return this.call(call, options, true);
        }
        if (refusal.name === "QUOTA_EXCEEDED") {
            refusal.message = await this.whatIsFull() ?? refusal.message;
        }
        throw refusal;
    }

    /** Servers refuse writes in the same way over a quota and with a full disk. */
    async whatIsFull() {
        try {
            return (await this.json("/ensemble")).refuses_writes
                ? "the disks of the servers are full" : "that is over a quota";
        } catch {
            return null;
        }
    }

    /**
     * @param {string} call
     * @param {Options} [options]
     */
    async json(call, options) {
        const response = await this.call(call, options);

        return response.status === 204 ? null : response.json();
    }

    /**
     * The same with its entity tag, for who wants to replace it.
     * @param {string} call
     */
    async tagged(call) {
        const response = await this.call(call);

        return { ...await response.json(), tag: response.headers.get("ETag") };
    }

    /**
     * The lines of a long answer, each as an object.
     * @param {string} call
     * @param {Options} [options]
     */
    async* lines(call, options) {
        for await (const line of linesOf(await this.call(call, options))) {
            const item = JSON.parse(line);

            if (item.error !== undefined) {
                throw new Refusal(200, item.error, item.message);
            }
            yield item;
        }
    }
}

export const api = new Api();

/** @param {Response} response */
async function refusalOf(response) {
    try {
        const { error, message } = await response.json();

        return new Refusal(response.status, error, message);
    } catch {
        return new Refusal(response.status, "HTTP", `status ${response.status}`);
    }
}

/**
 * @param {Response} response
 * @returns {AsyncGenerator<string>}
 */
export async function* linesOf(response) {
    const reader = /** @type {ReadableStream<Uint8Array>} */ (response.body)
        .getReader();
    const decoder = new TextDecoder();
    let rest = "";

    try {
        for (;;) {
            const { done, value } = await reader.read();

            if (done) {
                return;
            }
            const lines = (rest + decoder.decode(value, { stream: true }))
                .split("\n");

            rest = /** @type {string} */ (lines.pop());
            yield* lines;
        }
    } finally {
        await reader.cancel().catch(() => { });
    }
}

/**
 * @param {string} call as "node"
 * @param {string} path of a node
 */
export function at(call, path) {
    return `/${call}${path.split("/").map(encodeURIComponent).join("/")}`;
}

/**
 * @param {string} parent
 * @param {string} name
 */
export function join(parent, name) {
    return `${parent === "/" ? "" : parent}/${name}`;
}

/** @param {string} path */
export function parentOf(path) {
    return path.slice(0, path.lastIndexOf("/")) || "/";
}

/** @param {string} path */
export function nameOf(path) {
    return path.slice(path.lastIndexOf("/") + 1);
}

/**
 * Where this page shows the sessions of one client.
 * @param {string} client its address, identity, or a session
 */
export function linkToSessions(client) {
    return `#sessions=${encodeURIComponent(client)}`;
}

/**
 * Where this page shows the deleted nodes of a subtree.
 * @param {string} path
 */
export function linkToDeleted(path) {
    return `#deleted=${encodeURIComponent(path)}`;
}

/**
 * Where this page shows a node.
 * @param {string} path
 */
export function linkTo(path) {
    return `#${path.split("/").map(encodeURIComponent).join("/")}`;
}
