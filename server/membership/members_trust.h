/* Decides whether a running server may use the addresses in the last membership
 * record. The log of a copied ensemble contains records with the original
 * ensemble's addresses, and a server replays those records while catching
 * up. */
#ifndef CORRAL_SERVER_MEMBERSHIP_MEMBERS_TRUST_H
#define CORRAL_SERVER_MEMBERSHIP_MEMBERS_TRUST_H

#include "proto/server_line.h"
#include "proto/zxid.h"
#include "server/membership/membership.h"

struct net_peer;
struct replica;

struct members_trust {
    /* The addresses in records at or after this zxid may be used. The value is
     * UINT64_MAX if no such record is known. */
    zxid_t from_zxid;
    /* True if the server started without data and has not served yet. */
    bool is_new;
    bool relocated; /* the server started with relocated data */
    /* This server's address in the dynamic record of relocated data. The host
     * is NULL if there is no such address. */
    struct server_line former;
};

/* Initializes the state at startup, and logs a warning about relocated data. */
void members_trust_init(struct members_trust *trust,
                        const struct replica *replica,
                        const struct config *config,
                        const struct membership *membership,
                        enum relocation relocation);
void members_trust_deinit(struct members_trust *trust);
/* Returns true if the last record's addresses may be used. peers may be NULL.
 */
bool members_trust_update(struct members_trust *trust,
                          const struct replica *replica,
                          const struct config *config,
                          const struct net_peer *peers);

#endif
