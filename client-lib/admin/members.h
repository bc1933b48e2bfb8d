/* An ensemble's members as text: lines of "server.N=..." as in zoo.cfg and in
 * /zookeeper/config. Pure. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_MEMBERS_H
#define CORRAL_CLIENT_LIB_ADMIN_MEMBERS_H

#include "base/buf.h"

/* Joins the lines of members, of their groups and weights into one list with
 * commas, in place, and leaves out what else a zoo.cfg has. Gives NULL, or a
 * line that is misspelt: without it a member would be removed. */
const char *members_join(char *text);
/* Appends where clients connect to the members, "host:port,...", and gives
 * their number. given: the servers that are known already, likewise. A member
 * whose line has no client port, as most of those in a zoo.cfg, has that of the
 * given server with its name, else that of the first one. With tls so have all,
 * unless one of their own ports is a given one: those speak plainly. If that
 * adds nothing to given, given is appended. */
size_t members_clients(const char *text, const char *given, bool tls,
                       struct buf *out);
/* The N of the member to which clients connect at address, "host:port"; 0: it
 * is not known. */
uint64_t members_number(const char *text, const char *address);
/* 0: not known, or groups and weights decide what a quorum is. */
size_t members_voters(const char *text);
/* Returns true if any member in the membership text has this "host:port" as its
 * client address. */
bool members_have_address(const char *text, const char *address);

#endif
