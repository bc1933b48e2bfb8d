/* Authentication of client connections. Each connection has a list of
 * identities in schemes such as ip, x509, digest and super, which ACLs are
 * checked against. This module has no global state. It uses OpenSSL for SHA-1
 * and inet_pton() to parse addresses. */
#ifndef CORRAL_SESSION_AUTH_H
#define CORRAL_SESSION_AUTH_H

#include "base/arena.h"
#include "proto/client.h"

/* The authenticated identities of one connection. The list owns their strings.
 * A zeroed struct is a valid empty list. */
struct auth_list {
    struct zk_auth *items;
    size_t count, capacity;
};
void auth_list_deinit(struct auth_list *list);
/* Returns the amount of heap memory that the list uses. */
size_t auth_list_bytes(const struct auth_list *list);
/* Adds a copy of an identity, unless the list already contains it. */
void auth_list_add(struct auth_list *list, struct slice scheme, struct slice id,
                   bool super);

/* Returns a deep copy of an array of identities, allocated in the arena. */
const struct zk_auth *auth_copy(const struct zk_auth *ids, size_t count,
                                struct arena *arena);

/* Adds the "ip" identity for a client's IPv4 or IPv6 address, given as text. An
 * IPv4-mapped IPv6 address is added as IPv4. */
void auth_add_address(struct auth_list *list, struct slice address);

/* Adds the "x509" identities from a client certificate. `ids` contains one or
 * more names separated by UTF8_INVALID_BYTE. Also adds the "super" identity if
 * one of the names equals super_id, whose ptr is NULL if no superuser is
 * configured. */
void auth_add_certificate(struct auth_list *list, struct slice ids,
                          struct slice super_id);

struct auth_policy {
    bool digest_enabled;
    /* The superuser's digest ID, "USER:<base64>". ptr is NULL if there is
     * none. */
    struct slice super_digest;
    /* Digest IDs of operators, who are superusers even if digest_enabled is
     * false. operator_digest is the operator of this server (ptr is NULL if
     * there is none), and `operators` lists those of the other servers. */
    struct slice operator_digest;
    const struct slice *operators;
    size_t operators_count;
    /* Names accepted by the "ensemble" scheme. An empty list accepts every
     * name. ptr is NULL if the scheme is disabled. */
    struct slice ensemble_name;
};
/* Handles an auth packet and adds the authenticated identities to the list, up
 * to a limit of 64. Returns ZK_OK on success. On ZK_AUTH_FAILED, the caller
 * must send the reply and close the connection. Credentials are never
 * logged. */
enum zk_code auth_handle_packet(struct auth_list *list,
                                const struct zk_auth_request *request,
                                const struct auth_policy *policy);

/* Adds the identities of a client of the operator socket. They are those that
 * the operator credentials grant, and OPERATOR_SOCKET_ADDRESS in place of an IP
 * address. */
void auth_add_operator(struct auth_list *list,
                       const struct auth_policy *policy);

/* Returns true if the digest ID belongs to an operator. */
bool auth_is_operator(const struct auth_policy *policy, struct slice id);
/* Returns true if the digest ID is the superDigest, and digests are enabled. */
bool auth_is_super_digest(const struct auth_policy *policy, struct slice id);

/* Returns true if the comma-separated list contains the name. Whitespace around
 * list items is ignored. */
bool auth_name_list_contains(struct slice names, struct slice name);

/* Returns the user name of an identity for logging, which omits the hash of a
 * digest ID. The result points into *auth. */
struct slice auth_user_name(const struct zk_auth *auth);

/* Returns the id that identifies a client: the first id whose scheme is not
 * "ip", or else the client's address. Returns NULL if count is 0. */
const struct zk_auth *auth_primary_id(const struct zk_auth *ids, size_t count);

/* Formats a connection's identities as the author of a transaction (the `who`
 * field in proto/txn.h). The result is allocated in the arena. Commas, percent
 * signs, control characters and invalid UTF-8 bytes are escaped as %XX. Text
 * that is too long is truncated at a character boundary. */
struct slice auth_format_author(const struct zk_auth *ids, size_t count,
                                struct arena *arena);

/* Converts "user:password" to the digest ID "user:<base64>", which contains the
 * SHA-1 hash of the whole input. The result is allocated in the arena. */
struct slice auth_digest_id(struct slice user_and_password,
                            struct arena *arena);

#endif
