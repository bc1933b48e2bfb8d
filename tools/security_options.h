/* The TLS and SASL options and environment variables that all command-line
 * tools share, and their conversion into client library options. */
#ifndef CORRAL_TOOLS_SECURITY_OPTIONS_H
#define CORRAL_TOOLS_SECURITY_OPTIONS_H

#include <corral/corral.h>

/* Lists each option as X(ID, long name, name of its value or NULL for a
 * flag). */
#define ACCESS_MAP(X)                                     \
    X(ACCESS_TLS, "tls", NULL)                            \
    X(ACCESS_TLS_CA, "tls-ca", "FILE")                    \
    X(ACCESS_TLS_CERT, "tls-cert", "FILE")                \
    X(ACCESS_TLS_KEY, "tls-key", "FILE")                  \
    X(ACCESS_TLS_PASSWORD, "tls-password-file", "FILE")   \
    X(ACCESS_TLS_ANY_NAME, "tls-any-name", NULL)          \
    X(ACCESS_TLS_INSECURE, "tls-insecure", NULL)          \
    X(ACCESS_SASL, "sasl", "MECHANISM[:USER]")            \
    X(ACCESS_SASL_PASSWORD, "sasl-password-file", "FILE") \
    X(ACCESS_SASL_KEYTAB, "sasl-keytab", "FILE")          \
    X(ACCESS_SASL_SERVICE, "sasl-service", "NAME[/HOST]")

enum security_option {
#define X(id, name, value) id,
    ACCESS_MAP(X) ACCESS_OPTIONS
#undef X
};

/* The part of the --help text that describes these options. */
#define ACCESS_USAGE                                                           \
    "TLS, by any of these, or by the environment's CORRAL_TLS_CA and so on:\n" \
    "      --tls               servers need a certificate for their name\n"    \
    "      --tls-ca FILE       of this authority, not of the system's\n"       \
    "      --tls-cert FILE     our certificate; --tls-key FILE and\n"          \
    "                          --tls-password-file FILE: its key\n"            \
    "      --tls-any-name      a certificate for another name will do\n"       \
    "      --tls-insecure      any certificate will do\n"                      \
    "Who we are, also by CORRAL_SASL, CORRAL_SASL_PASSWORD and so on:\n"       \
    "      --sasl DIGEST-MD5:USER, with --sasl-password-file FILE\n"           \
    "      --sasl GSSAPI       Kerberos, with kinit or --sasl-keytab FILE;\n"  \
    "                          --sasl-service NAME[/HOST]: the servers\n"

struct security_options {
    struct corral_options
        options; /* read this through security_client_options() */
    bool tls_chosen;
    char *mechanism, *tls_password, *sasl_password; /* owned by this struct */
    /* Owned copies of the environment variables, indexed by option. */
    char *variables[ACCESS_OPTIONS];
    char why[256];
};

/* Applies an option, overriding any earlier value. value is not copied and must
 * outlive access. On failure, returns false with the reason in access->why. */
bool security_set_option(struct security_options *access,
                         enum security_option option, const char *value);
/* Applies the CORRAL_TLS* and CORRAL_SASL* environment variables. Returns false
 * if one is invalid. */
bool security_read_environment(struct security_options *access);
/* Returns true if item, which has the form NAME=VALUE, is one of the TLS or
 * SASL environment variables. */
bool security_is_env_variable(const char *item);
/* Returns options for corral_open() with the TLS and SASL fields filled in. The
 * strings remain valid as long as access does. */
struct corral_options
security_client_options(const struct security_options *access);
/* Prompts for the SASL password if it is missing and standard input is a
 * terminal. */
void security_prompt_for_password(struct security_options *access);
void security_options_deinit(struct security_options *access);

#endif
