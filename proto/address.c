/* Parses and formats IP addresses and prefixes. */
#include "proto/address.h"

#include <arpa/inet.h>

#include "base/check.h"
#include "base/parse.h"

#define BITS_DIGITS_MAX 3 /* the maximum digits in a prefix length */

static const uint8_t v4_prefix[12] = {[10] = 0xff, [11] = 0xff};

bool address_prefix_parse(struct slice text, struct address_prefix *prefix)
{
    const uint8_t *slash =
        text.len == 0 ? NULL : memchr(text.ptr, '/', text.len);
    size_t len = slash == NULL ? text.len : (size_t)(slash - text.ptr);
    char copy[ADDRESS_TEXT_MAX];
    uint64_t bits, bits_max;

    if (len == 0 || len >= sizeof(copy) ||
        memchr(text.ptr, '\0', len) != NULL) {
        return false;
    }
    memcpy(copy, text.ptr, len);
    copy[len] = '\0';
    if (inet_pton(AF_INET, copy, prefix->bytes + sizeof(v4_prefix)) == 1) {
        memcpy(prefix->bytes, v4_prefix, sizeof(v4_prefix));
        bits_max = 32;
    } else if (inet_pton(AF_INET6, copy, prefix->bytes) == 1) {
        bits_max = 128;
    } else {
        return false;
    }
    bits = bits_max;
    if (slash != NULL &&
        (text.len - len - 1 > BITS_DIGITS_MAX ||
         !parse_uint(slice_after(text, len + 1), 10, bits_max, &bits))) {
        return false;
    }
    prefix->bits = (uint8_t)(bits + 128 - bits_max);
    prefix->v4 = prefix->bits >= 96 &&
                 memcmp(prefix->bytes, v4_prefix, sizeof(v4_prefix)) == 0;
    return true;
}

bool address_parse(struct slice text, struct address_prefix *address)
{
    text = parse_until(text, '%'); /* Ignore the zone. */
    if (text.len > 0 && memchr(text.ptr, '/', text.len) != NULL) {
        return false;
    }
    return address_prefix_parse(text, address);
}

bool address_matches(const struct address_prefix *address,
                     const struct address_prefix *prefix)
{
    size_t whole = prefix->bits / 8;
    unsigned rest = prefix->bits % 8;

    if (address->v4 != prefix->v4 ||
        memcmp(address->bytes, prefix->bytes, whole) != 0) {
        return false;
    }
    return rest == 0 ||
           ((address->bytes[whole] ^ prefix->bytes[whole]) >> (8 - rest)) == 0;
}

bool address_is_local(const uint8_t bytes[16])
{
    static const uint8_t zeros[15];

    if (memcmp(bytes, v4_prefix, sizeof(v4_prefix)) == 0) {
        return bytes[12] == 127 || memcmp(bytes + 12, zeros, 4) == 0;
    }
    return memcmp(bytes, zeros, 15) == 0 && bytes[15] <= 1;
}

/* Returns true for "localhost" and its subdomains (RFC 6761, section 6.3), and
 * for "localhost.localdomain", which Red Hat puts in /etc/hosts. */
static bool is_localhost(const char *host)
{
    static const char name[] = "localhost", whole[] = "localhost.localdomain";
    size_t len = strlen(host), name_len = sizeof(name) - 1;

    len -= len > 0 && host[len - 1] == '.' ? 1 : 0;
    if (len == sizeof(whole) - 1 && strncasecmp(host, whole, len) == 0) {
        return true;
    }
    return len >= name_len &&
           strncasecmp(host + len - name_len, name, name_len) == 0 &&
           (len == name_len || host[len - name_len - 1] == '.');
}

bool address_host_is_local(const char *host)
{
    struct address_prefix address;
    struct in_addr four;

    /* Use inet_aton() because it also accepts short forms such as "127.1" and
     * "0". */
    if (inet_aton(host, &four) != 0) {
        memcpy(address.bytes, v4_prefix, sizeof(v4_prefix));
        memcpy(address.bytes + sizeof(v4_prefix), &four, 4);
        return address_is_local(address.bytes);
    }
    return address_parse(slice_from_text(host), &address)
               ? address_is_local(address.bytes)
               : is_localhost(host);
}

bool address_host_is_well_formed(const char *host)
{
    struct in6_addr six;
    struct in_addr four;
    char address[INET6_ADDRSTRLEN] = "";
    size_t len = strcspn(host, "%");

    if (strchr(host, ':') != NULL) {
        memcpy(address, host, len < sizeof(address) ? len : 0);
        return inet_pton(AF_INET6, address, &six) == 1;
    }
    /* Accept short forms such as 127.1, as the C library and Java do. Digits
     * alone can be a name, such as the default host name of a container. */
    return strchr(host, '.') == NULL ||
           strspn(host, "0123456789.") != strlen(host) ||
           inet_aton(host, &four) != 0;
}

struct slice address_format(const struct address_prefix *address,
                            char text[ADDRESS_TEXT_MAX])
{
    const char *done =
        address->v4
            ? inet_ntop(AF_INET, address->bytes + sizeof(v4_prefix), text,
                        ADDRESS_TEXT_MAX)
            : inet_ntop(AF_INET6, address->bytes, text, ADDRESS_TEXT_MAX);

    /* inet_ntop() cannot fail, because the buffer is large enough for any
     * address. */
    CHECK(done != NULL);
    return slice_from_text(text);
}
