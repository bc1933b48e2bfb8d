/* The authenticated ids of a connection: ip, x509, digest, super. Uses OpenSSL
 * for SHA-1 and inet_pton for addresses; no state. */
#ifndef CORRAL_SESSION_AUTH_H
#define CORRAL_SESSION_AUTH_H

#include "base/arena.h"
#include "proto/client.h"

/* The ids of one connection; owns their bytes. A zeroed struct is empty. */
struct auth_list {
    struct zk_auth *items;
    size_t count, capacity;
};
void auth_list_finish(struct auth_list *list);
size_t auth_list_bytes(const struct auth_list *list);
/* Copies the id, unless the list has it already. */
void auth_list_add(struct auth_list *list, struct slice scheme, struct slice id,
                   bool super);

/* Returns a copy of the ids, including their text, in the arena. */
const struct zk_auth *auth_copy(const struct zk_auth *ids, size_t count,
                                struct arena *arena);

/* Adds the "ip" id of a peer's address text (v4, v6, v4-mapped v6 as v4). */
void auth_add_address(struct auth_list *list, struct slice address);

/* Adds the "x509" id of a client's certificate, or several with UTF8_NEVER
 * between them; adds super if one of them is super_id (or ptr NULL). */
void auth_add_certificate(struct auth_list *list, struct slice ids,
                          struct slice super_id);

struct auth_policy {
    bool digest_enabled;
    struct slice super_digest; /* "super:<base64>", or ptr NULL: no super */
    /* More super users, valid without digest_enabled: the operators of this
     * server's machine, or ptr NULL, and of others'. */
    struct slice operator_digest;
    const struct slice *operators;
    size_t operators_count;
    struct slice ensemble_name; /* or ptr NULL */
};
/* Handles an auth packet. ZK_OK: ids were added. ZK_AUTH_FAILED: the caller
 * answers and closes the connection. Credentials are never logged. At most 64
 * ids per connection. */
enum zk_code auth_packet(struct auth_list *list,
                         const struct zk_auth_request *request,
                         const struct auth_policy *policy);

/* True if the id of the scheme "digest" is an operator's. */
bool auth_is_operator(const struct auth_policy *policy, struct slice id);

/* True if the comma-separated list contains the name; blanks are ignored. */
bool auth_names_have(struct slice names, struct slice name);

/* The user that an id names, for logs: a digest id without its hash. Borrowed
 * from auth. */
struct slice auth_user(const struct zk_auth *auth);

/* Returns the id that identifies a client: the first id whose scheme is not
 * "ip", or else the client's address. Returns NULL if count is 0. */
const struct zk_auth *auth_primary_id(const struct zk_auth *ids, size_t count);

/* Returns the who of a transaction (proto/txn.h) for a connection's ids, in the
 * arena. Commas, percent signs, control characters and bytes that are not UTF-8
 * are written as %XX. A text that is too long ends after a whole character. */
struct slice auth_who(const struct zk_auth *ids, size_t count,
                      struct arena *arena);

/* Returns "user:<base64>", the hash being SHA-1 of "user:password"; in the
 * arena. */
struct slice auth_digest_id(struct slice user_and_password,
                            struct arena *arena);

#endif
