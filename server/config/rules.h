/* Implements security.auth_to_local, the Kerberos rules that map a principal to
 * a user name, with the syntax of Hadoop and ZooKeeper. For example:
 *
 *     RULE:[2:$1@$0](app@.+)s/@.+// DEFAULT
 *
 * The first rule applies to principals with two components. It builds the
 * string "first component@realm", checks that the string starts with "app@",
 * and then removes the realm. DEFAULT maps a principal of the default realm to
 * its first component. The first matching rule is used. */
#ifndef CORRAL_SERVER_CONFIG_RULES_H
#define CORRAL_SERVER_CONFIG_RULES_H

#include "base/buf.h"

struct name_rules;

/* Parses the rules. On a syntax error, returns NULL and sets *why. The caller
 * must free the result with name_rules_free(). */
struct name_rules *name_rules_parse(const char *text, const char **why);
void name_rules_free(struct name_rules *rules); /* accepts NULL */
/* Appends the principal's user name to name, or returns false if no rule
 * matches. parts holds the realm, the user and the host, which may be NULL. If
 * rules is NULL, only DEFAULT applies. */
bool name_rules_apply(const struct name_rules *rules,
                      const char *const parts[3], const char *default_realm,
                      struct buf *name);

#endif
