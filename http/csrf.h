/* Protects the listener against cross-site request forgery (CSRF) and DNS
 * rebinding. Any web page that is open in a browser can send requests to the
 * listener, even if it listens only on 127.0.0.1.
 *
 * In a DNS rebinding attack, a page makes its own host name resolve to the
 * listener's address and so becomes same-origin. Requests with an unknown name
 * in the Host header are therefore rejected.
 *
 * A state-changing request is rejected if the browser reports that it is
 * cross-site. Otherwise it requires a token that only the console can read.
 * Non-browser clients, which send neither Origin nor Sec-Fetch-Site, do not
 * need the token. */
#ifndef CORRAL_HTTP_CSRF_H
#define CORRAL_HTTP_CSRF_H

#include <stdint.h>

#include "http/parse.h"

/* The header that carries the token. */
#define GUARD_HEADER "Corral-Token"

enum { GUARD_TOKEN_SIZE = 33 }; /* hexadecimal digits and a NUL */

struct guard {
    char *names; /* Additional allowed host names, or NULL. */
    char machine[256];
    /* The current and the previous token. Both are accepted, so a token stays
     * valid for one to two rotation periods. */
    char token[GUARD_TOKEN_SIZE], old_token[GUARD_TOKEN_SIZE];
    int64_t renewed_ms;
};

void guard_init(struct guard *guard, const char *names, int64_t now_ms);
void guard_finish(struct guard *guard);
/* Rotates the token when its period has elapsed. Must be called
 * periodically. */
void guard_tick(struct guard *guard, int64_t now_ms);

/* Generates a random hexadecimal token. */
void guard_make_token(char token[GUARD_TOKEN_SIZE]);
/* Compares two tokens in constant time. */
bool guard_same_token(const char *token, const char *given);

/* Returns true if requests with this Host header are allowed. */
bool guard_host(const struct guard *guard, const char *host);
/* Returns true if the browser's headers show that the request comes from
 * another site. */
bool guard_is_cross_site(const struct http_fields *headers);
/* Checks a state-changing request. Returns NULL if it is allowed, or else the
 * error name "CROSS_SITE" or "TOKEN". */
const char *guard_write(const struct guard *guard,
                        const struct http_fields *headers);

#endif
