/* The threading interface of the drop-in libraries. mt.c implements it for
 * libzookeeper_mt, and st.c for libzookeeper_st. The rest of the code is
 * shared. */
#ifndef CORRAL_COMPAT_ADAPTOR_H
#define CORRAL_COMPAT_ADAPTOR_H

#include "client-lib/compat/handle.h"

/* Creates zh->adaptor and zh->client. Returns CORRAL_OK or a libcorral error
 * code. */
int adaptor_open(zhandle_t *zh, const struct corral_options *options);

/* Runs an application callback immediately (st) or queues it for the completion
 * thread (mt). Must be called on the client's thread. result may be NULL, and
 * only needs to be valid during this call. */
void adaptor_deliver(struct delivery *delivery,
                     const struct corral_result *result);

/* These functions bracket every API call, except for the time spent waiting for
 * a reply. Between them, the calling thread cannot be canceled, and another
 * thread that closes the handle has to wait. zh may be NULL. */
void adaptor_enter(zhandle_t *zh);
void adaptor_leave(zhandle_t *zh);

/* Runs fn on the client's thread and waits for it to return. Must be called
 * between adaptor_enter() and adaptor_leave(). Returns false without running fn
 * if the handle is being closed. */
bool adaptor_run_on_client(zhandle_t *zh, void (*fn)(void *arg), void *arg);

/* Returns false if the calling process inherited the handle through fork() and
 * the session still belongs to the parent process. */
bool adaptor_is_owner_process(const zhandle_t *zh);

/* Closes the session and frees the handle. If called from a callback, defers
 * the cleanup until the callback returns. */
void adaptor_close(zhandle_t *zh);

#endif
