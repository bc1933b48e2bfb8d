/* Parses and formats ACL permissions, and recognizes well-known ACLs. */
#ifndef CORRAL_CLIENT_ACL_TEXT_H
#define CORRAL_CLIENT_ACL_TEXT_H

#include <corral/corral.h>

/* Parses permission letters from "cdrwa" in any order, or "-" for no
 * permissions. Returns the permission mask, or -1 if text is empty or contains
 * another character. */
int acl_perms_parse(const char *text);
void acl_perms_format(int perms, char text[6]);

/* Returns the predefined ACL named "open", "read" or "creator", or NULL for any
 * other name. */
const struct corral_acl_list *acl_by_name(const char *name);

/* Returns true if the ACL is world:anyone:cdrwa, the default for new znodes. */
bool acl_is_open(const struct corral_acl *items, size_t count);
/* Returns true if the ACL contains a masked password hash ("name:x"), which
 * servers return to clients that lack the admin permission. Writing such an ACL
 * back would lock its users out. */
bool acl_is_masked(const struct corral_acl *items, size_t count);

/* Returns a static error message if the entry names a certificate subject in a
 * spelling that matches no client, such as "cn=bob" or "CN=bob, O=Acme".
 * Servers accept such entries, as ZooKeeper does, but compare subjects as
 * strings. Returns NULL for all other entries. */
const char *acl_check_subject(const struct corral_acl *entry);

#endif
