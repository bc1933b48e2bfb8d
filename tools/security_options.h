/* TLS and SASL of the tools: the same options and variables for all of them,
 * made into the client library's options. */
#ifndef CORRAL_TOOLS_SECURITY_OPTIONS_H
#define CORRAL_TOOLS_SECURITY_OPTIONS_H

#include <corral/corral.h>

/* option, its name, its value (NULL: a flag) */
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

enum access_option {
#define X(id, name, value) id,
    ACCESS_MAP(X) ACCESS_OPTIONS
#undef X
};

/* For --help. */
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

struct access {
    struct corral_options options; /* by access_options() */
    bool tls_chosen;
    char *mechanism, *tls_password, *sasl_password; /* owned */
    char *variables[ACCESS_OPTIONS]; /* of the environment; owned */
    char why[256];
};

/* False: why says what is wrong with it. value is borrowed for the life of
 * access. What is set later counts. */
bool access_set(struct access *access, enum access_option option,
                const char *value);
/* Takes what the environment says. */
bool access_take_environment(struct access *access);
/* Is NAME=VALUE one of the variables that it takes? */
bool access_is_variable(const char *item);
/* With what is set: tls, tls_... and sasl..., for corral_open(). Lives as long
 * as access. */
struct corral_options access_options(const struct access *access);
/* Asks at the terminal, if there is one, for a password that SASL lacks. */
void access_ask(struct access *access);
void access_finish(struct access *access);

#endif
