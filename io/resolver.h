/* The addresses of host names, as the C library finds them: by nsswitch.conf,
 * /etc/hosts and resolv.conf, as every program on the machine.
 *
 * Each lookup has a thread of its own, and is for one family of addresses: a
 * name server may be silent about one name, or about one family. */
#ifndef CORRAL_IO_RESOLVER_H
#define CORRAL_IO_RESOLVER_H

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

#define LOOKUPS_MAX 512 /* at the same time, in the whole process */

/* ---- in the background: for one thread, which never blocks ---- */

struct lookup;

/* AF_INET or AF_INET6. NULL: there is no thread or descriptor for it. */
struct lookup *lookup_start(const char *host, int family);
/* Can be read when there is an answer. */
int lookup_fd(const struct lookup *lookup);
/* False: not yet. error: EAI_*, or 0; found: its addresses, until
 * lookup_end(). */
bool lookup_answered(struct lookup *lookup, int *error,
                     const struct addrinfo **found);
/* Also before there is an answer, which is dropped then. NULL is fine. */
void lookup_end(struct lookup *lookup);
/* True: there is no such name, or it has no address of this family. False: the
 * lookup failed. */
bool lookup_is_no(int error);

/* ---- at once ---- */

/* Gives the addresses of a name for freeaddrinfo(). Blocks: when one family has
 * some, the other one's are waited for a second at most. 0, or EAI_*: EAI_AGAIN
 * after timeout_ms (-1: for ever), EAI_INTR when stop_fd (or -1) can be read.
 */
int resolve(const char *host, uint16_t port, int timeout_ms, int stop_fd,
            struct addrinfo **found);
/* Sets the port of an IPv4 or IPv6 address. */
void resolver_set_port(struct sockaddr *address, uint16_t port);

#endif
