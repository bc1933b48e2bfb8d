/* Parses and prints a server specification as it appears in zoo.cfg, in
 * reconfig requests and in /zookeeper/config:
 *
 *     HOST:QUORUM_PORT:ELECTION_PORT[:ROLE][;[CLIENT_HOST:]CLIENT_PORT]
 *
 * ROLE is "participant" or "observer". A struct server_line owns its strings.
 * These functions perform no I/O. */
#ifndef CORRAL_PROTO_SERVER_LINE_H
#define CORRAL_PROTO_SERVER_LINE_H

#include "base/buf.h"
#include "base/slice.h"

/* The host of a member whose address is unknown because the ensemble was moved
 * without that member. RFC 6761 reserves the name. */
#define SERVER_LINE_UNKNOWN_HOST "unknown.invalid"

struct server_line {
    /* The server ID (see proto/server_id.h), which is not part of the text. */
    uint64_t id;
    /* The host for the quorum and election ports. An IPv6 address has no
     * brackets. */
    char *host;
    /* A port is 0 if it was not specified. */
    uint16_t quorum_port, election_port, client_port;
    char *client_host; /* NULL if not specified */
    bool observer;
    /* The TLS client address, which is neither compared nor printed, because
     * the membership does not store it. Only SERVER_LINE_TLS sets it. */
    uint16_t tls_port;
    char *tls_host; /* NULL if not specified */
};

/* Flags that accept the forms that only ZooKeeper can apply. */
enum {
    /* ";[TLS_HOST:]TLS_PORT" after the client address, which may then be empty.
     * ZooKeeper 3.10 introduced this form. */
    SERVER_LINE_TLS = 1,
    /* Several peer addresses, separated by "|". The first address is stored. */
    SERVER_LINE_MULTI_ADDRESS = 2
};

/* Parses the text after "server.N=" into line, leaving line->id unchanged.
 * Returns NULL on success, or a static error message. The caller must call
 * server_line_deinit() in either case. */
const char *server_line_parse(struct slice text, struct server_line *line);
/* Like server_line_parse(), with a mask of the flags above. */
const char *server_line_parse_with(struct slice text, unsigned flags,
                                   struct server_line *line);
void server_line_deinit(struct server_line *line);
void server_lines_free(struct server_line *lines, size_t count);
/* Returns the line with the given ID, or NULL. */
const struct server_line *server_lines_find(const struct server_line *lines,
                                            size_t count, uint64_t id);
/* Returns a deep copy, which the caller must free with server_line_deinit(). */
struct server_line server_line_copy(const struct server_line *line);
bool server_line_equal(const struct server_line *a,
                       const struct server_line *b);
/* Returns true if the hosts are spelled identically, and the quorum and
 * election ports are equal. */
bool server_line_same_peer_address(const struct server_line *a,
                                   const struct server_line *b);
/* Returns false for a wildcard host and for SERVER_LINE_UNKNOWN_HOST. */
bool server_line_host_is_specific(const struct server_line *line);
/* Appends the specification in canonical form, without the ID. If no client
 * host was specified, `any` is printed before the client port. It should be
 * "0.0.0.0:" or "". */
void server_line_print(const struct server_line *line, const char *any,
                       struct buf *out);

/* Returns true if the text consists of characters that are valid in a host name
 * or in an address without brackets. */
bool server_line_host_is_valid(struct slice text);

#endif
