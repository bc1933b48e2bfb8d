/* Keeps the operator's password off plaintext connections to a server on
 * another machine, unless that server reports that it does not offer TLS.
 *
 * The server is queried in plaintext. This protects the password from
 * eavesdroppers, but not from an attacker who can modify the reply. */
#ifndef CORRAL_CLIENT_OPERATOR_PASSWORD_H
#define CORRAL_CLIENT_OPERATOR_PASSWORD_H

#include "base/buf.h"
#include "client-lib/net/blocking_job.h"
#include "client-lib/net/hosts.h"

#define OPERATOR_PASSWORD_NEEDS_TLS                                            \
    "cannot send the operator's password unencrypted to a server that offers " \
    "TLS (specify its TLS port and --tls-dir, or set CORRAL_TLS=off to allow " \
    "plaintext)"

enum tls_offer { TLS_OFFER_UNKNOWN, TLS_OFFER_NONE, TLS_OFFER_FOUND };

/* Returns true if the credentials have the form that a server generates. */
bool operator_password_matches(struct slice credentials);

/* Makes every client of this process check each plaintext connection before it
 * sends the password. Corral's commands enable the check unless the user has
 * chosen plaintext. Other programs cannot express that choice, and are exempt.
 */
void operator_password_set_protected(bool is_protected);
bool operator_password_is_protected(void);

/* Starts asking a server whether it offers TLS. Returns NULL if no thread can
 * be started. */
struct blocking_job *
operator_password_start_check(struct waker owner,
                              const struct host_address *address);
/* Returns the result of a finished check. */
enum tls_offer operator_password_check_result(const struct blocking_job *job);

/* Returns OPERATOR_PASSWORD_NEEDS_TLS if the credentials are the operator's and
 * one of the hosts is known to need TLS, and otherwise NULL. Blocks. This lets
 * a command fail early, but does not replace the check of each connection. */
const char *operator_password_refusal(const char *hosts,
                                      struct slice credentials);

#endif
