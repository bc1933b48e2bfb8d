/* Model clients. They send bytes as real clients do, remember every reply, and
 * check it at once (checker_linear.c). They pipeline requests, change servers,
 * resume sessions (also from a "new process", with xids from 1), are silent for
 * longer than their time-out, set watches again, sync and read, own ephemerals,
 * create sequential nodes, update counters by version, provoke refusals between
 * writes, close their sessions and open new ones. They also send every other
 * operation (request_gen.h). The seed determines what they do. */
#ifndef CORRAL_TESTS_SIM_CLIENT_H
#define CORRAL_TESTS_SIM_CLIENT_H

#include "tests/sim/sim.h"

struct clients;
struct model;
struct tree;

struct clients *clients_create(struct sim *sim,
                               const struct sim_options *options,
                               uint64_t seed);
void clients_destroy(struct clients *clients);
/* Sets the model of committed txns, with which replies are compared. */
void clients_attach(struct clients *clients, struct model *model);

/* Sets a function that is told each request, with its who (proto/txn.h). */
typedef void clients_listener(void *context, uint64_t session_id, int32_t xid,
                              struct slice who);
void clients_listen(struct clients *clients, clients_listener *listener,
                    void *context);
/* Tells the listener, if there is one, about a request of another client. */
void clients_report_author(struct clients *clients, uint64_t session_id,
                           int32_t xid, struct slice who);
/* Records that a server has forwarded its client's write to a leader. */
void clients_note_forwarded(struct clients *clients, unsigned server,
                            uint64_t session_id, struct slice frame);
/* Allows the servers to reject writes that add data from now on. */
void clients_note_low_disk(struct clients *clients);
/* Returns true if the call above allows the leader to reject a
 * restore with this code. */
bool clients_may_reject_restore(const struct clients *clients, int32_t code);
/* Returns a counter's name and the number of replies that the clients have
 * received for a row of client_ops. Returns NULL after the last row. */
const char *clients_reply_counter(const struct clients *clients, size_t row,
                                  uint64_t *count);

/* Input from the network and from timers. */
void client_connected(struct clients *clients, unsigned client,
                      uint64_t conn_id);
void client_bytes(struct clients *clients, unsigned client, uint64_t conn_id,
                  struct slice bytes); /* any part of the stream */
void client_closed(struct clients *clients, unsigned client, uint64_t conn_id);
void client_wake(struct clients *clients, unsigned client); /* its timer */

/* Makes some clients send a burst of requests, because a fault is imminent. */
void clients_hurry(struct clients *clients);

/* Ends a run: clients start no new work; each connects, writes once and syncs.
 * settled: all have done so. */
void clients_wind_up(struct clients *clients);
bool clients_settled(const struct clients *clients);
/* While settled clients rest, they only ping, which must suffice. */
void clients_rest(struct clients *clients, bool resting);
/* Records that a server has given up its data. Like a crash, this loses the
 * pings that the server has not reported yet, and it can happen during the rest
 * because digests are compared only periodically. */
void clients_note_divergence(struct clients *clients, unsigned server);
/* Records that a server has loaded its data, after which a diverged server
 * reports pings again. */
void clients_note_load(struct clients *clients, unsigned server);
/* The tree must have everything that was acknowledged, and nothing that was not
 * written. */
void clients_check_tree(struct clients *clients, const struct tree *tree);

/* All data and sessions are lost: a new history begins, with this model. */
void clients_outlive(struct clients *clients, struct model *model);

/* For scenarios: sends a request given as text, such as "create /a x", "set /a
 * y 3", "delete /a", "get /a w", "sync /a", "create -e /e", "create -s /q-",
 * "close". Its reply becomes a line, in order. */
void client_submit(struct clients *clients, unsigned client,
                   const char *request);
void client_connect_to(struct clients *clients, unsigned client,
                       /* Resumes the session, if there is one. */
                       unsigned server);
const char *client_lines(struct clients *clients,
                         unsigned client); /* replies since the last call */
#endif
