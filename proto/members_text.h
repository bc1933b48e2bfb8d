/* Members as text: what /zookeeper/config shows, a dynamicConfigFile has, and
 * reconfig takes.
 *
 *     server.1=a.example:2888:3888:participant;0.0.0.0:2181
 *     group.1=1:2:3        (only with groups, and then weight.N=... too)
 *     version=10000001f    (the zxid of the change, hexadecimal) */
#ifndef CORRAL_PROTO_MEMBERS_TEXT_H
#define CORRAL_PROTO_MEMBERS_TEXT_H

#include "proto/members.h"
#include "proto/server_line.h"
#include "proto/zxid.h"

/* Parses lines that are separated by commas or newlines, in any order. Fields
 * that the text does not have (data) are 0. Allocates in the arena. Returns
 * NULL, or an error as static text. */
const char *members_text_read(struct slice text, struct arena *arena,
                              struct member_list *list);
/* Parses one "server.N=..." or "N=...". */
const char *members_text_server(struct slice line, struct arena *arena,
                                struct member *member);
/* Sets the role, also in the member's address, which is allocated in the
 * arena. */
void members_text_set_role(struct member *member, bool observer,
                           struct arena *arena);
/* Returns the number in version=..., or 0. */
zxid_t members_text_version(struct slice text);
/* Appends the text, with this host in the server's line if the host there is
 * valid on its own machine only, as 0.0.0.0. False: no change was needed. */
bool members_text_set_host(struct slice text, uint64_t id, const char *host,
                           struct buf *out);
/* Appends the whole text, without a final newline. */
void members_text_print(const struct member_list *list, zxid_t version,
                        struct buf *out);

/* The first member whose address is valid on its own machine only, while others
 * are on other machines; or NULL. */
const struct member *members_find_hidden(const struct member_list *list);
/* True if any member has a group. Votes have weights then. */
bool members_have_groups(const struct member_list *list);
/* Returns true if the member would listen on the same address as another server
 * in the list. As in ZooKeeper, wildcard and loopback addresses are ignored. */
bool members_collide(const struct member *member,
                     const struct member_list *list);
/* Returns the list with this member added, or in place of the one with its id.
 * The array is allocated in the arena; texts are borrowed. */
struct member_list members_with(const struct member_list *list,
                                const struct member *member,
                                struct arena *arena);
struct member_list members_without(const struct member_list *list, uint64_t id,
                                   struct arena *arena);

#endif
