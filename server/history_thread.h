/* The history's thread: takes questions from the loop, and gives it answers
 * and the events of followers. The functions are for the loop's thread. */
#ifndef CORRAL_SERVER_HISTORY_THREAD_H
#define CORRAL_SERVER_HISTORY_THREAD_H

#include "server/history/status.h"

struct config;
struct event_base;
struct history_thread;
struct loop;
struct replica;
struct replica_input;
struct store;

/* Gets answers and events. */
typedef void history_input_fn(struct loop *loop, struct replica_input *input);

/* With historyBytes=0 it removes the history's files, starts no thread, and
 * refuses all questions. The store must stay open until the stop. */
struct history_thread *history_thread_start(struct event_base *base,
                                            const struct config *config,
                                            struct store *store,
                                            history_input_fn *input,
                                            struct loop *loop);
void history_thread_stop(struct history_thread *thread); /* NULL is fine */
/* Passes the replica's last applied zxid and its redactions to the history
 * thread. Call this function before submitting a step's operations to the disk
 * thread. */
void history_thread_advance(struct history_thread *thread,
                            const struct replica *replica);
/* Copies the question. REPLICA_HISTORY_ANSWER follows once. */
void history_thread_ask(struct history_thread *thread,
                        const struct history_question *question);
void history_thread_status(struct history_thread *thread,
                           struct history_status *status);

#endif
