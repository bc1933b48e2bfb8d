/* Compares the peer addresses in two lists of servers, to detect data that has
 * been copied or moved (docs/internals/disk-format.md#relocated-data). The
 * lists need not be sorted, and may contain several addresses of a server. */
#ifndef CORRAL_PROTO_MEMBERS_LOCATION_H
#define CORRAL_PROTO_MEMBERS_LOCATION_H

#include "proto/members.h"

/* Returns true if the list contains the member's ID with the same host, quorum
 * port and election port. Ignores letter case, a final dot and the notation of
 * an IPv6 address. */
bool members_have_peer_address(const struct member_list *list,
                               const struct member *member);
/* Returns true if any host is neither a wildcard nor a loopback address. */
bool members_are_distributed(const struct member_list *list);
/* Returns true if the lists agree on any server's address that identifies a
 * machine. */
bool members_share_address(const struct member_list *a,
                           const struct member_list *b);
/* Returns true if the lists agree on the address of server `self`. If a list
 * has no specific host for that server, the other servers' addresses decide. */
bool members_same_location(const struct member_list *configured,
                           const struct member_list *recorded, uint64_t self);
/* Returns true if a peer that connected to server `self` under the given host
 * name has used the recorded address, which proves that the server has not
 * moved. */
bool members_reached_as_recorded(const struct member_list *configured,
                                 const struct member_list *recorded,
                                 uint64_t self, struct slice host);
/* Returns a copy of the recorded list with the configured addresses. The votes
 * are unchanged. A server that is not configured gets SERVER_LINE_UNKNOWN_HOST.
 * The result is allocated in the arena. */
struct member_list members_relocate(const struct member_list *configured,
                                    const struct member_list *recorded,
                                    struct arena *arena);

#endif
