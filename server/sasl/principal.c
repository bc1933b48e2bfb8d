/* Converts Kerberos principals to user names, and recognizes superusers. */
#include "server/sasl/principal.h"

#include "base/mem.h"
#include "server/config/rules.h"

/* Splits USER[/HOST]@REALM in place into realm, user and host, in that order.
 * Returns false if the principal has any other form. */
static bool split_principal(char *copy, const char *parts[3])
{
    char *at = strchr(copy, '@'), *slash = strchr(copy, '/');

    if (at == copy || slash == copy || strpbrk(at + 1, "/@") != NULL) {
        return false;
    }
    *at = '\0';
    parts[0] = at + 1;
    parts[1] = copy;
    parts[2] = slash == NULL ? NULL : slash + 1;
    if (slash != NULL) {
        *slash = '\0';
    }
    return slash == NULL || strchr(slash + 1, '/') == NULL;
}

/* Appends the user name that the mapping rules produce. If no rule matches, the
 * full principal is used. Without configured rules, this applies to all users
 * of other realms, who must not be confused with local users. */
static void map_principal_to_user(const struct config_sasl *config,
                                  const char *default_realm,
                                  const char *principal,
                                  const char *const parts[3], struct buf *id)
{
    if (!name_rules_apply(config->rules, parts, default_realm, id)) {
        buf_append_text(id, principal);
        return;
    }
    if (parts[2] != NULL && !config->remove_host) {
        buf_printf(id, "/%s", parts[2]);
    }
    if (!config->remove_realm) {
        buf_printf(id, "@%s", parts[0]);
    }
}

bool principal_id(const struct config_sasl *config, const char *default_realm,
                  const char *principal, struct buf *id)
{
    const char *parts[3];
    char *copy;
    bool good;

    if (strchr(principal, '@') == NULL) {
        buf_append_text(id, principal);
        return *principal != '\0';
    }
    copy = mem_copy_text(principal);
    good = split_principal(copy, parts);
    if (good) {
        map_principal_to_user(config, default_realm, principal, parts, id);
    }
    mem_free(copy);
    return good;
}

bool principal_is_super(const struct config_sasl *config, struct slice id)
{
    const char *line = config->super_users;

    while (line != NULL && *line != '\0') {
        size_t len = strcspn(line, "\n");

        if (slice_equal(slice_make(line, len), id)) {
            return true;
        }
        line += len + 1;
    }
    return false;
}
