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
#define CSRF_TOKEN_HEADER "Corral-Token"

enum { CSRF_TOKEN_SIZE = 33 }; /* hexadecimal digits and a NUL */

struct csrf {
    char *names; /* Host names to allow besides the defaults, or NULL. */
    char machine[256];
    /* The current and the previous token. Both are accepted, so a token stays
     * valid for one to two rotation periods. */
    char token[CSRF_TOKEN_SIZE], old_token[CSRF_TOKEN_SIZE];
    int64_t renewed_ms;
};

void csrf_init(struct csrf *csrf, const char *names, int64_t now_ms);
void csrf_deinit(struct csrf *csrf);
/* Rotates the token when its period has elapsed. Must be called
 * periodically. */
void csrf_rotate_token_if_due(struct csrf *csrf, int64_t now_ms);

/* Generates a random hexadecimal token. */
void csrf_make_token(char token[CSRF_TOKEN_SIZE]);
/* Compares two tokens in constant time. */
bool csrf_tokens_equal(const char *token, const char *given);

/* Copies the host part of "name:port" or "[address]:port" into name. */
void csrf_strip_port(const char *host, char *name, size_t size);
/* Returns true if requests with this Host header are allowed. */
bool csrf_host_is_allowed(const struct csrf *csrf, const char *host);
/* Returns true if the browser's headers show that the request comes from
 * another site. */
bool csrf_is_cross_site(const struct http_fields *headers);
/* Checks a state-changing request. Returns NULL if it is allowed, or else the
 * error name "CROSS_SITE" or "TOKEN". */
const char *csrf_check_write_request(const struct csrf *csrf,
                                     const struct http_fields *headers);

#endif
