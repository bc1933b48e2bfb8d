/* Parses an ensemble's membership from the "server.N=..." lines in zoo.cfg or
 * /zookeeper/config. This module performs no I/O. */
#ifndef CORRAL_ADMIN_MEMBERS_H
#define CORRAL_ADMIN_MEMBERS_H

#include "base/buf.h"
#include "proto/quorum.h"

/* The quorum rules of a membership. */
struct members_votes {
    struct quorum quorum;
    uint64_t numbers[MEMBERS_MAX]; /* the server ID of each member index */
    size_t count;                  /* 0 if the membership is unknown */
};

/* Converts the text of a zoo.cfg, in place, to a comma-separated list of its
 * server, group and weight lines. Returns NULL on success. If a line looks like
 * a misspelled member, returns that line instead, because ignoring it would
 * remove the member from the ensemble. */
const char *members_text_to_list(char *text);
/* Builds a connect string for the whole ensemble from the membership text.
 * Appends the members' client addresses to out as "host:port,...", and returns
 * the number of members. `given` is the connect string that the user supplied.
 *
 * If a member's line has no client port, as is usual in zoo.cfg, the port is
 * taken from the server in `given` with the same host name, or else from its
 * first server. If tls is true, all ports are taken from `given` in this way,
 * because the members usually list only their plaintext ports; the exception
 * is when a listed port also appears in `given`. If no additional servers are
 * found, `given` itself is appended. */
size_t members_client_addresses(const char *text, const char *given, bool tls,
                                struct buf *out);
/* Returns true if the connect string has at least one address per member. */
bool members_are_listed(const char *text, const char *given);
/* Appends the membership text to out, and completes the lines that have no
 * client port. `announced` is the field client_ports from the health report of
 * the server with the ID `source`, which was reached at `port`. If that server
 * has announced a different port for itself, the ports are forwarded, so the
 * text is left unchanged. The hosts never change, because commands send
 * credentials to them and verify certificates against them. */
void members_add_client_ports(const char *text, const char *announced,
                              uint64_t source, uint16_t port, struct buf *out);
/* Returns the server ID of the member whose client address is "host:port", or 0
 * if it cannot be determined. */
uint64_t members_find_server_id(const char *text, const char *address);
/* Returns the number of voters. Returns 0 if the number is unknown, or if
 * groups and weights define the quorum. */
size_t members_count_voters(const char *text);
/* Reads the quorum rules from the membership text, which may be NULL. If the
 * text is missing or invalid, votes->count is 0. */
void members_parse_votes(const char *text, struct members_votes *votes);
/* Returns the server's bit for quorum_reached(), or 0 if it is not a member. */
uint64_t members_vote_bit(const struct members_votes *votes, uint64_t number);
/* Returns true if the two membership texts have an identical "server." line,
 * which indicates that they describe the same ensemble. The texts need not be
 * equal, because a server may list its own host as 0.0.0.0. */
bool members_share_server(const char *text, const char *other);
/* Returns true if any member in the membership text has this "host:port" as its
 * client address. */
bool members_contain_address(const char *text, const char *address);

#endif
