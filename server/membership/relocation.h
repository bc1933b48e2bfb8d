/* Detects data that has been copied or moved to other addresses. A server with
 * such data must not contact the addresses in the stored membership, because
 * the original ensemble may still run there
 * (docs/internals/disk-format.md#relocated-data). */
#ifndef CORRAL_SERVER_MEMBERSHIP_RELOCATION_H
#define CORRAL_SERVER_MEMBERSHIP_RELOCATION_H

#include "proto/members.h"

struct config;
struct durable_state;
struct membership;

#define RELOCATION_NEEDS_OWN_LINE                                            \
    "the data belongs to an ensemble, and this server cannot listen on the " \
    "address that is stored with the data; add this server's server.N line " \
    "to zoo.cfg"

enum relocation {
    RELOCATION_NONE,
    /* This server's address has changed, but the configuration still lists
     * another server at the recorded address. */
    RELOCATION_SERVER,
    RELOCATION_ENSEMBLE, /* No configured address is in the record. */
    /* The configuration has no address, and NAT or a DNS failure prevents a
     * test of the recorded address. The server contacts no member until a
     * member has connected to that address. */
    RELOCATION_UNCONFIRMED,
};

/* Returns config->configured as a list that is allocated in the arena. */
struct member_list relocation_configured(const struct config *config,
                                         struct arena *arena);
/* Compares the configuration with the last membership record. Call this
 * function before listening for peers. The call may wait for a DNS reply. */
enum relocation relocation_detect(const struct config *config, bool ensemble,
                                  const struct durable_state *durable);
/* Adds this server's recorded address to the membership if zoo.cfg has no
 * server.N lines, so that the server can start as RELOCATION_UNCONFIRMED.
 * Returns false if the server could never listen for the members at that
 * address. */
bool relocation_adopt_address(const struct config *config,
                              struct membership *membership,
                              const struct durable_state *durable);
/* Returns true if config was read with a CONFIG_MEMBERS_FILE that belongs to
 * other addresses. The same restrictions apply as for relocation_detect(). */
bool relocation_affects_members_file(const struct config *config);

/* Appends the configured server.N lines to out. */
void relocation_format_configured(const struct config *config, struct buf *out);
/* Records that the data of server `self` belongs to both lists of server.N
 * lines, so that neither is later mistaken for a move. Logs any failure. This
 * function waits for the disk, and may run on any thread. */
void relocation_remember(const char *data_dir, uint64_t self,
                         struct slice configured, struct slice members);

#endif
