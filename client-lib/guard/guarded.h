/* What lets a client's session end soon after its program's death: the file for
 * the next start, and the helper. Without both, all calls do nothing. */
#ifndef CORRAL_CLIENT_GUARDED_H
#define CORRAL_CLIENT_GUARDED_H

#include <stdatomic.h>

#include "client-lib/guard/helper.h"
#include "client-lib/guard/own_sessions.h"

struct guarded {
    struct own_sessions *own;        /* NULL: no file */
    _Atomic(struct helper *) helper; /* NULL: none; `corral` adds one later */
    _Atomic uint64_t session;        /* that both know; 0: none */
    bool ghosts_only; /* the helper's own client: it wants no session */
};

/* By options.state_file and options.helper. If it has to do without one of
 * them, it appends the reason to warning. BAD_ARGUMENTS, SYSTEM_ERROR: see
 * corral_reason(). */
int guarded_init(struct guarded *guarded, const struct corral_options *options,
                 struct buf *warning);
/* A session that was not forgotten is left as a ghost. */
void guarded_finish(struct guarded *guarded);

/* The client has this session. False: the file was not written; errno. */
bool guarded_keep(struct guarded *guarded, const struct corral_session *session,
                  int timeout_ms);
/* The session has ended, or is left to somebody else. Any thread. */
void guarded_forget(struct guarded *guarded);

#endif
