/* Maps a Kerberos principal to the user name that ACLs refer to. */
#ifndef CORRAL_SERVER_SASL_PRINCIPAL_H
#define CORRAL_SERVER_SASL_PRINCIPAL_H

#include "base/buf.h"
#include "server/config/sasl.h"

/* Appends the ACL identity for USER[/HOST][@REALM] to id, omitting the parts
 * that the kerberos.remove* options strip. A name without a realm is used
 * unchanged. default_realm is the Kerberos default realm, or "". Returns false
 * if the principal is malformed. */
bool principal_id(const struct config_sasl *config, const char *default_realm,
                  const char *principal, struct buf *id);
/* Returns true if id is one of the configured superUser names. */
bool principal_is_super(const struct config_sasl *config, struct slice id);

#endif
