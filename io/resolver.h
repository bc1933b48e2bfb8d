/* Resolves host names through the C library, so that nsswitch.conf, /etc/hosts
 * and resolv.conf apply as they do for other programs.
 *
 * Each lookup runs on its own thread and covers one address family, because a
 * name server may fail to respond for just one name or one family. */
#ifndef CORRAL_IO_RESOLVER_H
#define CORRAL_IO_RESOLVER_H

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

#define LOOKUPS_MAX 512 /* concurrent lookups per process */

/* ---- non-blocking interface; each lookup is used by one thread ---- */

struct lookup;

/* Starts a lookup for AF_INET or AF_INET6. Returns NULL if no thread or file
 * descriptor is available. */
struct lookup *lookup_start(const char *host, int family);
/* Returns a descriptor that becomes readable when the lookup completes. */
int lookup_fd(const struct lookup *lookup);
/* Returns false if the lookup has not completed yet. Otherwise, sets *error to
 * 0 or an EAI_* code and *found to the addresses, which remain valid until
 * lookup_release(). */
bool lookup_get_result(struct lookup *lookup, int *error,
                       const struct addrinfo **found);
/* Releases a lookup. If it has not completed, its result is discarded. Accepts
 * NULL. */
void lookup_release(struct lookup *lookup);
/* Returns true if the error means that the name does not exist or has no
 * address of this family, as opposed to a failure of the lookup itself. */
bool lookup_error_is_not_found(int error);

/* ---- blocking interface ---- */

/* Resolves a name for both address families. Once one family has returned
 * addresses, waits at most one second for the other. The caller must free
 * *found with freeaddrinfo().
 *
 * Returns 0 or an EAI_* code: EAI_AGAIN after timeout_ms (-1 means no timeout),
 * or EAI_INTR if stop_fd becomes readable (-1 means none). */
int resolve(const char *host, uint16_t port, int timeout_ms, int stop_fd,
            struct addrinfo **found);
/* Sets the port of an IPv4 or IPv6 address. */
void resolver_set_port(struct sockaddr *address, uint16_t port);

#endif
