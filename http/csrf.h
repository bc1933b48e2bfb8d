/* Keeps other sites' pages away from the listener. A browser that runs here may
 * show a page of anybody, and that page may send requests to 127.0.0.1.
 *
 * Host: a page can have its own name resolve to our address ("DNS rebinding"),
 * and then counts as the same site. So requests under a foreign name are
 * refused.
 *
 * Requests that change something are refused when the browser says that
 * another site is behind them, and else need a token, which only a page of ours
 * can read. Programs, which send neither Origin nor Sec-Fetch-Site, need none.
 */
#ifndef CORRAL_HTTP_CSRF_H
#define CORRAL_HTTP_CSRF_H

#include <stdint.h>

#include "http/parse.h"

/* The header that carries the token. */
#define GUARD_HEADER "Corral-Token"

enum { GUARD_TOKEN_SIZE = 33 }; /* hexadecimal digits and a NUL */

struct guard {
    char *names; /* NULL: none but those that are always fine */
    char machine[256];
    /* Each is good for one to two periods. */
    char token[GUARD_TOKEN_SIZE], old_token[GUARD_TOKEN_SIZE];
    int64_t renewed_ms;
};

void guard_init(struct guard *guard, const char *names, int64_t now_ms);
void guard_finish(struct guard *guard);
/* To be called now and then: renews the token in time. */
void guard_tick(struct guard *guard, int64_t now_ms);

/* Random hexadecimal digits. */
void guard_make_token(char token[GUARD_TOKEN_SIZE]);
/* In a time that does not depend on where they differ. */
bool guard_same_token(const char *token, const char *given);

/* May a request under this Host header be answered? */
bool guard_host(const struct guard *guard, const char *host);
/* Does the browser say that another site's page is behind the request? */
bool guard_is_cross_site(const struct http_fields *headers);
/* NULL: it may change something. Else what is wrong: "CROSS_SITE", "TOKEN". */
const char *guard_write(const struct guard *guard,
                        const struct http_fields *headers);

#endif
