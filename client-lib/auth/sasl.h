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

/* An exchange repeats three calls until one of them reports the result:
 * sasl_step(), sasl_encode_request() and sasl_handle_reply(). None of them
 * accesses the connection. */
enum sasl_status {
    SASL_CONTINUE, /* make the next of the three calls */
    SASL_DONE,     /* authentication has succeeded */
    SASL_FAILED,   /* see sasl_reason() */
    SASL_MALFORMED /* the reply cannot be decoded */
};
/* Computes the client's next token. May block, because Kerberos contacts its
 * servers. */
enum sasl_status sasl_step(struct sasl *sasl);
/* Appends the request frame that contains the client's token. */
void sasl_encode_request(const struct sasl *sasl, int32_t xid, struct buf *out);
/* Handles the server's reply, whose xid the caller has checked. SASL_FAILED
 * means that the server has refused the client. */
enum sasl_status sasl_handle_reply(struct sasl *sasl, struct slice frame);
const char *sasl_reason(const struct sasl *sasl); /* static text */

/* Wraps sasl_step() in a blocking job, which takes ownership of sasl. */
struct blocking_work sasl_work(struct sasl *sasl);
/* Returns the result for the arg of a completed job, and passes the ownership
 * of *sasl back to the caller. */
enum sasl_status sasl_work_result(void *arg, struct sasl **sasl);

#endif
