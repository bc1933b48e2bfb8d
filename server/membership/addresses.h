/* Chooses the address of each member of a running server. The log of a copied
 * ensemble contains records with the original ensemble's addresses, and a
 * server replays those records while catching up. A record's addresses are
 * therefore used only once the record is trusted. These functions are pure. */
#ifndef CORRAL_SERVER_MEMBERSHIP_ADDRESSES_H
#define CORRAL_SERVER_MEMBERSHIP_ADDRESSES_H

#include "replica/inspect.h"
#include "server/membership/membership.h"

struct address_trust {
    uint64_t my_id;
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

/* What a server knows about the last membership record. */
struct address_evidence {
    struct members record;
    zxid_t zxid; /* of the record, or 0 if there is no record */
    struct member_list configured; /* the addresses in config->configured */
    /* The host name by which a member last addressed this server, or an empty
     * slice. */
    struct slice called_host;
    /* The address that each member of record.now has announced, or NULL. */
    const struct server_line *announced[MEMBERS_MAX];
    bool caught_up; /* the server is serving with a leader */
};

struct member_addresses {
    struct inspect_member members[INSPECT_MEMBERS_MAX];
    size_t count;
    /* addresses_choose() sets the other fields. The host of a line is NULL if
     * the member's address is unknown. */
    struct server_line lines[INSPECT_MEMBERS_MAX];
    bool changed; /* the record overrides the server lines in zoo.cfg */
};

/* Initializes the state at startup from the last record, whose zxid is 0 if
 * there is no record. */
void addresses_trust_init(struct address_trust *trust, uint64_t my_id,
                          const struct members *record, zxid_t zxid,
                          enum relocation relocation, bool has_data);
void addresses_trust_deinit(struct address_trust *trust);
/* Returns true if the last record's addresses may be used. */
bool addresses_trust_update(struct address_trust *trust,
                            const struct address_evidence *evidence);
/* Chooses each member's address from the last record if the record is trusted,
 * and otherwise from the membership. The lines must be zeroed, and the caller
 * must release them with addresses_deinit(). */
void addresses_choose(struct member_addresses *table,
                      const struct membership *membership, bool trusted);
void addresses_deinit(struct member_addresses *table);
/* Returns true if the record that the replica has applied may be written to the
 * files. `last` is the last record of the log, and must be trusted. */
bool addresses_may_save(const struct address_trust *trust,
                        const struct members *last, zxid_t last_zxid,
                        zxid_t applied_zxid);

#endif
