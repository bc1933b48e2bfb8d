/* Client for the HTTP API (docs/reference/http-api.md). It holds the state that all pages
 * share: the CSRF token, the credentials and the selected ensemble. */
import { ApiError, readLines, readText, request } from "./request.js";

export { ApiError };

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

/**
 * Returns true if a request failed because the servers are unavailable.
 * @param {unknown} error
 */
export function isUnavailable(error) {
    return error instanceof ApiError && (error.status === 0 || error.status === 503);
}

/**
 * Returns true if an ACL or a subtree ACL (fence) denied the request.
 * @param {unknown} error
 */
export function isForbidden(error) {
    return error instanceof ApiError && error.name === "NO_AUTH";
}

/** @typedef {{method?: string, query?: Record<string, string | number | boolean>, body?: BodyInit, tag?: string, signal?: AbortSignal, login?: Login | null, timeout?: number, keepsMessage?: boolean}} Options */

const LOGIN = "corral-login";
// How long a request may receive nothing before it fails. A write needs time
// for its upload, and a traversal of a subtree or of the history can be silent
// while it makes progress.
const READ_MS = 15000, WRITE_MS = 60000, TRAVERSAL_MS = 600000;
const TRAVERSALS = ["count", "diff", "du", "export", "find", "revert", "tree",
    "undelete", "undo", "usage"];

/**
 * Returns the default timeout of a request.
 * @param {string} call
 * @param {string} method
 */
function timeoutOf(call, method) {
    return TRAVERSALS.includes(call.split("/")[1]) ? TRAVERSAL_MS
        : method === "GET" ? READ_MS : WRITE_MS;
}

class Api {
    constructor() {
        this.token = "";
        this.uploadMax = 0; // The size limit of /v1/import, in bytes.
        this.version = "";
        /** @type {Ensemble[]} */
        this.ensembles = [];
        this.ensemble = "";
        // The user is a superuser, and so bypasses all subtree ACLs.
        this.superuser = false;
        /** @type {Login | null} */
        this.login = JSON.parse(sessionStorage.getItem(LOGIN) ?? "null");
    }

    /** Fetches the CSRF token, the server version and the list of ensembles. */
    async loadInfo() {
        const about = await this.json("");

        this.token = about.token;
        this.uploadMax = about.upload_max;
        this.version = about.version;
        this.ensembles = about.ensembles;
        this.ensemble = this.ensemble || about.ensembles[0].name;
    }

    /**
     * Stores the credentials until the browser tab is closed. Null clears them.
     * @param {Login | null} login
     */
    setLogin(login) {
        this.login = login;
        if (login === null) {
            sessionStorage.removeItem(LOGIN);
        } else {
            sessionStorage.setItem(LOGIN, JSON.stringify(login));
        }
    }

    /** Identifies the selected ensemble. It is "" for the first ensemble, even
     * before the list of ensembles has been loaded. */
    get selection() {
        return this.ensemble === this.ensembles[0]?.name ? "" : this.ensemble;
    }

    /** @param {Login | null} [login] replaces the stored credentials */
    headers(login = this.login) {
        /** @type {Record<string, string>} */
        const headers = { "Corral-Token": this.token };

        if (login !== null) {
            const bytes = new TextEncoder().encode(`${login.user}:${login.password}`);

            headers.Authorization =
                `Basic ${btoa(String.fromCharCode(...bytes))}`;
            headers["Corral-Login"] = login.kind ?? "digest";
        }
        return headers;
    }

    /**
     * Sends a request and returns the response. Throws unless it succeeded.
     * @param {string} call the route after /v1, such as "/node/app"
     * @param {Options} [options]
     * @param {boolean} [again] true when retrying with a renewed CSRF token
     * @returns {Promise<Response>}
     */
    async call(call, options = {}, again = false) {
        const query = new URLSearchParams();
        const headers = this.headers(options.login);
        const { method = "GET", body, signal } = options;

        for (const [name, value] of Object.entries(options.query ?? {})) {
            if (value !== false) {
                query.set(name, value === true ? "" : String(value));
            }
        }
        if (this.ensemble !== "" && this.ensembles.length > 1) {
            query.set("ensemble", this.ensemble);
        }
        if (options.tag !== undefined) {
            /* Apply the write only if the resource still has this ETag. */
            headers["If-Match"] = options.tag;
        }
        const response = await request(`v1${call}?${query}`,
            { method, headers, body, signal }, options.timeout ?? timeoutOf(call, method));

        if (response.ok) {
            return response;
        }
        const refusal = await parseApiError(response);

        if (refusal.name === "TOKEN" && !again) {
            /* The CSRF token has expired, so renew it and retry once. */
            await this.loadInfo();
            return this.call(call, options, true);
        }
        if (refusal.name === "QUOTA_EXCEEDED" && refusal.quota === null &&
            !options.keepsMessage) {
            refusal.message = await this.explainQuotaError() ?? refusal.message;
        }
        throw refusal;
    }

    /** Returns the cause of a QUOTA_EXCEEDED error that names no quota, or null.
     * That code stands for an exceeded quota, a full disk or full memory. */
    async explainQuotaError() {
        try {
            return (await this.json("/ensemble")).refuses_writes
                ? "the servers are out of disk space or memory"
                : "a quota would be exceeded";
        } catch {
            return null;
        }
    }

    /**
     * Sends a request and returns the parsed body, or null for status 204.
     * @param {string} call
     * @param {Options} [options]
     */
    async json(call, options) {
        const response = await this.call(call, options);

        return response.status === 204 ? null : JSON.parse(await readText(response));
    }

    /**
     * Fetches a JSON resource and adds its ETag as the property "tag", for use
     * in a later conditional write.
     * @param {string} call
     * @param {Options} [options]
     */
    async getWithEtag(call, options) {
        const response = await this.call(call, options);

        return { ...JSON.parse(await readText(response)), tag: response.headers.get("ETag") };
    }

    /**
     * Yields each object of a streamed JSON Lines response. Throws if the
     * stream reports an error.
     * @param {string} call
     * @param {Options} [options]
     */
    async* streamJson(call, options) {
        yield* readJsonLines(await this.call(call, options));
    }
}

export const api = new Api();

/**
 * Converts an error response into an exception object.
 * @param {Response} response
 */
async function parseApiError(response) {
    try {
        const { error, message, steps = [], quota = null, warnings = [] } =
            await response.json();

        return Object.assign(new ApiError(response.status, error, message,
            steps.some((/** @type {{done: boolean}} */ step) => step.done)),
        { quota, warnings });
    } catch {
        return new ApiError(response.status, "HTTP",
            `the request failed with HTTP status ${response.status}`);
    }
}

/**
 * Returns the API route for a znode, with the path percent-encoded.
 * @param {string} call the endpoint, such as "node"
 * @param {string} path
 */
export function apiPath(call, path) {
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
 * Returns the URL fragment of the page that lists a client's sessions.
 * @param {string} client an address, an identity or a session ID
 */
export function linkToSessions(client) {
    return `#sessions=${encodeURIComponent(client)}`;
}

/**
 * Returns the URL fragment of the page that lists a subtree's deleted znodes.
 * @param {string} path
 */
export function linkToDeleted(path) {
    return `#deleted=${encodeURIComponent(path)}`;
}

/**
 * Returns the URL fragment of a znode's page.
 * @param {string} path
 * @param {string | null} [tab]
 */
export function linkTo(path, tab = null) {
    return `#${path.split("/").map(encodeURIComponent).join("/")}${
        tab === null ? "" : `?tab=${tab}`}`;
}

/**
 * Yields each object of a JSON Lines response. Throws if the stream reports an
 * error.
 * @param {Response} response
 */
export async function* readJsonLines(response) {
    for await (const line of readLines(response)) {
        const item = JSON.parse(line);

        if (item.error !== undefined) {
            throw Object.assign(new ApiError(200, item.error, item.message),
                { warnings: item.warnings ?? [] });
        }
        yield item;
    }
}
