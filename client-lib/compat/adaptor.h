/* The differences between libzookeeper_mt (mt.c) and libzookeeper_st (st.c). */
#ifndef CORRAL_COMPAT_ADAPTOR_H
#define CORRAL_COMPAT_ADAPTOR_H

#include "client-lib/compat/handle.h"

/* Sets zh->adaptor and zh->client. OK, or a corral code. */
int adaptor_open(zhandle_t *zh, const struct corral_options *options);

/* Passes a delivery to the program, at once or soon. On the client's thread.
 * result may be NULL, and is borrowed for the call only. */
void adaptor_deliver(struct delivery *delivery,
                     const struct corral_result *result);

/* Called around each of the program's calls, except while it waits for an
 * answer: another thread that closes the handle waits for adaptor_leave(). The
 * calling thread cannot be canceled until it calls adaptor_leave(). zh may be
 * NULL. */
void adaptor_enter(zhandle_t *zh);
void adaptor_leave(zhandle_t *zh);

/* Runs fn on the client's thread and waits for it; between enter and leave.
 * False: the handle is being closed, and fn did not run. */
bool adaptor_call(zhandle_t *zh, void (*fn)(void *arg), void *arg);

/* Returns false if the calling process inherited the handle through fork() and
 * the session still belongs to the parent process. */
bool adaptor_owned(const zhandle_t *zh);

/* Ends the session and frees the handle, at once or after the callback that is
 * running. */
void adaptor_close(zhandle_t *zh);

#endif
