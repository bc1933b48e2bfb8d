/* Declarations that are shared by net.c (servers and events), net_links.c
 * (messages) and net_effects.c (effects and invariants). */
#ifndef CORRAL_TESTS_UNIT_ZAB_NET_INTERNAL_H
#define CORRAL_TESTS_UNIT_ZAB_NET_INTERNAL_H

#include "tests/unit/zab/net.h"

/* Fails the test and prints the seed. */
void net_fail(struct net *net, unsigned id, const char *format, ...)
    __attribute__((format(printf, 3, 4), noreturn));
void net_input(struct net *net, unsigned id, const struct zab_input *input);
/* Records an event of a server. The caller fills in the remaining fields. */
struct net_event *net_note(struct net *net, enum net_what what, unsigned server,
                           unsigned peer);
void net_note_message(struct net_event *event, enum peer_link link,
                      const struct peer_msg *msg);
unsigned net_server_of(const struct net *net, size_t index);

/* ---- net_links.c */

void links_init(struct net *net);
void links_finish(struct net *net);
/* Queues a message for the other end, or discards it if the link is down. */
void links_send(struct net *net, unsigned from, unsigned to,
                enum peer_link link, const struct peer_msg *msg);
/* Closes the server's end of a link and discards its unread messages. */
void links_drop(struct net *net, unsigned id, enum peer_link link,
                unsigned peer);
/* Closes all links of a server that has crashed. */
void links_drop_all(struct net *net, unsigned id);
void links_break(struct net *net, unsigned a,
                 unsigned b); /* Both servers receive PEER_DOWN. */
/* Connects a server to `leader`. If `leader` is 0, only closes the old link. */
void links_dial(struct net *net, unsigned id, unsigned leader);
void links_dialled(struct net *net, unsigned id);
void links_mesh(struct net *net); /* Creates the missing election links. */
/* Returns the number of queues whose first item can be delivered now. */
size_t links_ready(const struct net *net);
/* Delivers the first item of the ready queue with the index `which`. */
void links_deliver(struct net *net, size_t which);

/* ---- net_effects.c */

/* Encodes a checkpoint that contains these values and a marker record. */
struct blob *effects_records(const struct net_value *values, size_t count,
                             zxid_t zxid);

void effects_carry_out(struct net *net, unsigned id,
                       struct zab_effects *effects);
/* Handles the result of a disk operation. */
void effects_on_result(struct net *net, unsigned id,
                       struct store_result *result);

#endif
