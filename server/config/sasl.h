/* The SASL configuration, which comes from zoo.cfg and from the jaas.conf that
 * it names. */
#ifndef CORRAL_SERVER_CONFIG_SASL_H
#define CORRAL_SERVER_CONFIG_SASL_H

#include <stdbool.h>
#include <stddef.h>

struct name_rules;

struct config_sasl_user {
    char *name, *password;
};

struct config_sasl {
    char *file;    /* java.security.auth.login.config; NULL disables SASL */
    char *section; /* sasl.serverconfig; NULL means "Server" */
    char
        *super_password; /* SASLAuthenticationProvider.superPassword, or NULL */
    char *super_users;   /* superUser and superUser.X, one per line, or NULL */
    /* kerberos.removeHostFromPrincipal and kerberos.removeRealmFromPrincipal */
    bool remove_host, remove_realm;
    char *rules_text;         /* security.auth_to_local; NULL means DEFAULT */
    struct name_rules *rules; /* the parsed rules_text (see rules.h) */
    bool failed_stay;         /* allowSaslFailedClients */

    /* The remaining fields come from jaas.conf. */
    struct config_sasl_user *users; /* the users for DIGEST-MD5 */
    size_t users_count, users_capacity;
    char *principal; /* SERVICE/HOST[@REALM]; NULL disables Kerberos */
    char *keytab;    /* NULL means the system's default keytab */
};

void config_sasl_deinit(struct config_sasl *sasl);
/* Fills in fresh with the zoo.cfg settings of sasl and the current contents of
 * jaas.conf. If the file has errors, logs them, leaves fresh empty and returns
 * ERR_INVALID. Any thread may call this function. */
int config_sasl_reload(const struct config_sasl *sasl,
                       struct config_sasl *fresh);

#endif
