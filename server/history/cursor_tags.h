/* Derives the parts of a change feed cursor that depend on a secret.
 *
 * A cursor must reveal a change of the subscriber's password, but must not let
 * its holder test password guesses. The key for this purpose is the random tag
 * of the cursor's epoch (proto/epoch_table.h), which all servers store. Clients
 * never receive that tag, but only HMACs that are computed with it. */
#ifndef CORRAL_SERVER_HISTORY_CURSOR_TAGS_H
#define CORRAL_SERVER_HISTORY_CURSOR_TAGS_H

#include "base/arena.h"
#include "proto/history.h"

/* Sets response->epochs and response->credential_epochs for the epochs from
 * since_zxid onward. The results are allocated in the arena. */
void cursor_tags_add(const struct history_client_query *question,
                     zxid_t since_zxid, struct arena *arena,
                     struct zk_history_response *response);

/* Returns the hash of the client's IP address for history_grant.address. */
uint16_t cursor_tags_hash_address(const struct history_client_query *question);
/* Returns the grant that proves that the client has been following the path
 * since `start`. The grant proves nothing if the server has no key for the
 * epoch of `start`. */
struct history_grant
cursor_tags_make_grant(const struct history_client_query *question,
                       struct slice path, zxid_t start);
/* Returns true if a server of this ensemble has issued the grant for this path
 * and the client's certificate name. */
bool cursor_tags_verify_grant(const struct history_client_query *question,
                              struct slice path, struct history_grant grant);
/* Returns true if the grant was issued to a client with another certificate
 * name, or if only one of the two clients has a certificate. */
bool cursor_tags_certificate_differs(
    const struct history_client_query *question, struct history_grant grant);

#endif
