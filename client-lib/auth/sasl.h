/* The client's side of SASL, by GNU SASL: DIGEST-MD5 and GSSAPI (Kerberos). The
 * library is loaded when the first client asks for it, so that programs without
 * SASL need neither it nor Kerberos. */
#ifndef CORRAL_CLIENT_SASL_H
#define CORRAL_CLIENT_SASL_H

#include <corral/corral.h>

#include "base/buf.h"
#include "client-lib/blocking_job.h"

struct sasl_user; /* the client's identity: never changes */
struct sasl;      /* one exchange; one thread at a time */

/* *user is NULL without SASL. BAD_ARGUMENTS, SYSTEM_ERROR (the library cannot
 * be loaded): see corral_reason(). */
int sasl_user_create(const struct corral_options *options,
                     struct sasl_user **user);
void sasl_user_destroy(struct sasl_user *user); /* NULL is fine */
/* Returns the configured user name, or "" if Kerberos chooses the principal. */
const char *sasl_user_name(const struct sasl_user *user);

/* Begins an exchange with the server of this name or address. */
struct sasl *sasl_create(const struct sasl_user *user, const char *host);
void sasl_destroy(struct sasl *sasl); /* NULL is fine */

enum sasl_turn {
    SASL_TURN_MORE,  /* send the token, and give the answer to the next step */
    SASL_TURN_LAST,  /* the same, but the answer only says that all is well */
    SASL_TURN_DONE,  /* the server is done, too: send nothing */
    SASL_TURN_FAILED /* see sasl_reason() */
};
/* Takes the server's token, empty at first, and appends ours to out. May block:
 * Kerberos asks its servers. */
enum sasl_turn sasl_step(struct sasl *sasl, struct slice token,
                         struct buf *out);
const char *sasl_reason(const struct sasl *sasl); /* static text */

/* A step as a blocking job. Takes sasl. */
struct blocking_work sasl_work(struct sasl *sasl, struct slice token);
/* arg: of such a job that is done. Gives *sasl back; *token is ours, and lives
 * as long as the job. */
enum sasl_turn sasl_work_result(void *arg, struct sasl **sasl,
                                struct slice *token);

#endif
