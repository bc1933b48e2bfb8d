/* Parses, matches and formats the IP addresses of connections and of ACL
 * entries. All functions are pure.
 *
 * Every address is stored in the 16-byte IPv6 format, with IPv4 addresses
 * mapped to ::ffff:a.b.c.d. Text in that mapped form is treated as IPv4. An
 * IPv6 prefix never matches an IPv4 address, however short the prefix is. */
#ifndef CORRAL_PROTO_ADDRESS_H
#define CORRAL_PROTO_ADDRESS_H

#include "base/arena.h"
#include "base/slice.h"

#define ADDRESS_TEXT_MAX 46 /* the buffer size, including the NUL */

struct address_prefix {
    uint8_t bytes[16];
    /* The prefix length, out of 128 bits. For an IPv4 prefix, this is 96 more
     * than the length in the text. */
    uint8_t bits;
    bool v4;
};

/* Parses an address without a "/bits" suffix, such as "10.0.0.1", "fe80::1" or
 * "::ffff:10.0.0.1", into a 128-bit prefix. Ignores a zone ID after "%".
 * Returns false if the text is not a valid address. */
bool address_parse(struct slice text, struct address_prefix *address);
/* Parses an address with an optional "/bits" suffix. Zone IDs are not allowed.
 * Returns false if the text is invalid. */
bool address_prefix_parse(struct slice text, struct address_prefix *prefix);
bool address_matches(const struct address_prefix *address,
                     const struct address_prefix *prefix);
/* Returns true for loopback and wildcard addresses, which other machines cannot
 * connect to: 0.0.0.0, 127.0.0.0/8, ::, ::1, and the IPv4-mapped forms. */
bool address_is_local(const uint8_t bytes[16]);
/* Returns true if host, which is a name or an address without brackets, is a
 * loopback or wildcard address. Names are not resolved, so only "localhost" and
 * its subdomains count as local. */
bool address_host_is_local(const char *host);
/* Returns false if host has a colon, or consists of digits and at least one
 * dot, but is not a valid IP address. */
bool address_host_is_well_formed(const char *host);
/* Formats an address in canonical form, without a prefix length. IPv4 addresses
 * use dotted-decimal notation. The result points into text. */
struct slice address_format(const struct address_prefix *address,
                            char text[ADDRESS_TEXT_MAX]);

#endif
