/* Sends HTTP requests that time out when the server stops responding. */

/** An error response from the API, or a failure to reach the server. */
export class ApiError extends Error {
    /**
     * @param {number} status the HTTP status, or 0 if there was no response
     * @param {string} name the error code, such as "NO_NODE"
     * @param {string} message
     * @param {boolean} [partial] true if a part of the request was applied
     */
    constructor(status, name, message, partial = false) {
        super(message);
        this.status = status;
        this.partial = partial;
        this.name = name;
        /**
         * The path of the quota that a write would have exceeded, if it is known.
         * @type {string | null}
         */
        this.quota = null;
        /**
         * The warnings of a failed import, copy or move.
         * @type {string[]}
         */
        this.warnings = [];
    }
}

let heard = -Infinity;

/** Returns the milliseconds since a part of a successful response arrived. */
export function silenceMs() {
    return performance.now() - heard;
}

/** Returns the error for a request to which the server did not respond. */
export function noAnswer() {
    return new ApiError(0, "NO_ANSWER", "cannot reach the server that hosts this console");
}

/**
 * Works like fetch(), but fails with noAnswer() if the connection breaks or if
 * nothing arrives for the given time. The timeout applies to the headers and to
 * each part of the body, so it never interrupts a response that makes progress.
 * @param {string} url
 * @param {RequestInit} init
 * @param {number} timeout in milliseconds
 * @returns {Promise<Response>}
 */
export async function request(url, init, timeout) {
    const { signal } = init, controller = new AbortController();
    const abort = () => controller.abort();
    /** @type {<T>(step: Promise<T>) => Promise<T>} */
    const limit = async (step) => {
        const timer = setTimeout(abort, timeout);

        try {
            const result = await step;

            if (signal?.aborted) {
                throw new DOMException("The request was canceled.", "AbortError");
            }
            return result;
        } catch (error) {
            throw signal?.aborted ? error : noAnswer();
        } finally {
            clearTimeout(timer);
        }
    };

    signal?.addEventListener("abort", abort);
    if (signal?.aborted) {
        abort();
    }
    const response = await limit(fetch(url, { ...init, signal: controller.signal }));
    const reader = response.status === 204 ? undefined : response.body?.getReader();

    return reader === undefined ? response : new Response(new ReadableStream({
        async pull(body) {
            const { done, value } = await limit(reader.read());

            /* An error may come from a proxy that cannot reach the server. */
            heard = response.ok ? performance.now() : heard;
            if (done) {
                body.close();
            } else {
                body.enqueue(value);
            }
        },
        cancel: () => reader.cancel(),
    }), response);
}

/**
 * Yields the text of a response body as it arrives. Unlike the methods of
 * Response, this function preserves the errors of request().
 * @param {Response} response
 * @returns {AsyncGenerator<string>}
 */
async function* readParts(response) {
    const reader = /** @type {ReadableStream<Uint8Array>} */ (response.body)
        .getReader();
    const decoder = new TextDecoder();

    try {
        for (;;) {
            const { done, value } = await reader.read();

            if (done) {
                return;
            }
            yield decoder.decode(value, { stream: true });
        }
    } finally {
        await reader.cancel().catch(() => { });
    }
}

/**
 * Returns the whole body of a response.
 * @param {Response} response
 */
export async function readText(response) {
    let text = "";

    for await (const part of readParts(response)) {
        text += part;
    }
    return text;
}

/**
 * Yields the lines of a response body as they arrive.
 * @param {Response} response
 * @returns {AsyncGenerator<string>}
 */
export async function* readLines(response) {
    let rest = "";

    for await (const part of readParts(response)) {
        const lines = (rest + part).split("\n");

        rest = /** @type {string} */ (lines.pop());
        yield* lines;
    }
}
