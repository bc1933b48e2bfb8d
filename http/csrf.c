/* Implements protection against cross-site request forgery and DNS rebinding.
 * See csrf.h for the design. */
#include "http/csrf.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text_file.h"

#define PERIOD_MS ((int64_t)12 * 3600 * 1000)

void csrf_make_token(char token[CSRF_TOKEN_SIZE])
{
    static const char digits[] = "0123456789abcdef";
    uint8_t bytes[CSRF_TOKEN_SIZE / 2];

    CHECK(getrandom(bytes, sizeof(bytes), 0) == (ssize_t)sizeof(bytes));
    for (size_t i = 0; i < sizeof(bytes); i++) {
        token[2 * i] = digits[bytes[i] >> 4];
        token[2 * i + 1] = digits[bytes[i] & 15];
    }
    token[2 * sizeof(bytes)] = '\0';
}

void csrf_init(struct csrf *csrf, const char *names, int64_t now_ms)
{
    memset(csrf, 0, sizeof(*csrf));
    csrf->names = names == NULL ? NULL : mem_copy_text(names);
    if (gethostname(csrf->machine, sizeof(csrf->machine) - 1) != 0) {
        csrf->machine[0] = '\0';
    }
    csrf_make_token(csrf->token);
    csrf_make_token(csrf->old_token);
    csrf->renewed_ms = now_ms;
}

void csrf_deinit(struct csrf *csrf)
{
    mem_free(csrf->names);
    csrf->names = NULL;
}

void csrf_rotate_token_if_due(struct csrf *csrf, int64_t now_ms)
{
    if (now_ms - csrf->renewed_ms >= PERIOD_MS) {
        memcpy(csrf->old_token, csrf->token, sizeof(csrf->token));
        csrf_make_token(csrf->token);
        csrf->renewed_ms = now_ms;
    }
}

void csrf_strip_port(const char *host, char *name, size_t size)
{
    size_t len = *host == '[' ? strcspn(++host, "]") : strcspn(host, ":");

    len = min_size(len, size - 1);
    memcpy(name, host, len);
    name[len] = '\0';
}

bool csrf_host_is_allowed(const struct csrf *csrf, const char *host)
{
    char name[256];
    uint8_t address[sizeof(struct in6_addr)];

    /* Only HTTP/1.0 allows a missing Host header, and browsers always send
     * one. */
    if (host == NULL) {
        return true;
    }
    csrf_strip_port(host, name, sizeof(name));
    /* Always allow IP addresses and names without a dot. A DNS rebinding attack
     * cannot use them, because it needs a name that the attacker can publish in
     * DNS. */
    return strchr(name, '.') == NULL ||
           inet_pton(AF_INET, name, address) == 1 ||
           inet_pton(AF_INET6, name, address) == 1 ||
           strcasecmp(name, csrf->machine) == 0 ||
           text_has_word_nocase(csrf->names, "*") ||
           text_has_word_nocase(csrf->names, name);
}

/* Returns the "name:port" part of an Origin header such as "http://name:port",
 * or NULL if there is none. */
static const char *origin_host(const char *origin)
{
    const char *name = strstr(origin, "://");

    return name == NULL ? NULL : name + 3;
}

/* Returns true if a Sec-Fetch-Site header indicates a cross-site request. The
 * browser computes this header, so it is reliable even if a proxy has changed
 * the Host header. */
static bool is_cross_site_fetch(const char *site)
{
    return site != NULL && strcmp(site, "same-origin") != 0 &&
           strcmp(site, "none") != 0;
}

bool csrf_tokens_equal(const char *token, const char *given)
{
    int different = 0;

    if (strlen(given) != CSRF_TOKEN_SIZE - 1) {
        return false;
    }
    for (size_t i = 0; i < CSRF_TOKEN_SIZE; i++) {
        different |= token[i] ^ given[i];
    }
    return different == 0;
}

bool csrf_is_cross_site(const struct http_fields *headers)
{
    const char *origin = http_find_header(headers, "Origin");
    const char *site = http_find_header(headers, "Sec-Fetch-Site");
    const char *host = http_find_header(headers, "Host");
    const char *name = origin == NULL ? NULL : origin_host(origin);

    return is_cross_site_fetch(site) ||
           (origin != NULL &&
            (name == NULL || host == NULL || strcasecmp(name, host) != 0));
}

/* Returns true if the request appears to come from the console through a proxy
 * that rewrites the Host header, so that Origin and Host differ. The request
 * must carry a token, which only the console can read. The origin must also be
 * an allowed name, because an attacker could point another name at the
 * proxy. */
static bool is_behind_proxy(const struct csrf *csrf,
                            const struct http_fields *headers)
{
    const char *origin = http_find_header(headers, "Origin");
    const char *name = origin == NULL ? NULL : origin_host(origin);

    return !is_cross_site_fetch(http_find_header(headers, "Sec-Fetch-Site")) &&
           http_find_header(headers, CSRF_TOKEN_HEADER) != NULL &&
           name != NULL && csrf_host_is_allowed(csrf, name);
}

const char *csrf_check_write_request(const struct csrf *csrf,
                                     const struct http_fields *headers)
{
    const char *origin = http_find_header(headers, "Origin");
    const char *site = http_find_header(headers, "Sec-Fetch-Site");
    const char *token = http_find_header(headers, CSRF_TOKEN_HEADER);

    if (csrf_is_cross_site(headers) && !is_behind_proxy(csrf, headers)) {
        return "CROSS_SITE";
    }
    if (token == NULL ? origin != NULL || site != NULL
                      : !csrf_tokens_equal(csrf->token, token) &&
                            !csrf_tokens_equal(csrf->old_token, token)) {
        return "TOKEN";
    }
    return NULL;
}
