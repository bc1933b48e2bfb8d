/* The TLS and SASL options and environment variables that all command-line
 * tools share, and their conversion into client library options. */
#ifndef CORRAL_ADMIN_SECURITY_OPTIONS_H
#define CORRAL_ADMIN_SECURITY_OPTIONS_H

#include <corral/corral.h>

/* Lists each option as X(ID, long name, name of its value or NULL for a flag,
 * description). */
#define ACCESS_MAP(X)                                                        \
    X(ACCESS_TLS, "tls", NULL, "connect with TLS")                           \
    X(ACCESS_TLS_DIR, "tls-dir", "DIR",                                      \
      "trust the CA in DIR/ca.crt, and present the client certificate "      \
      "DIR/tls.crt with the key DIR/tls.key")                                \
    X(ACCESS_TLS_CA, "tls-ca", "FILE",                                       \
      "trust the CA certificates in FILE, in PEM, PKCS7 or DER format "      \
      "(default: the system's CAs)")                                         \
    X(ACCESS_TLS_CERT, "tls-cert", "FILE",                                   \
      "present the client certificate and chain in FILE")                    \
    X(ACCESS_TLS_KEY, "tls-key", "FILE",                                     \
      "read the private key from FILE (default: the certificate file)")      \
    X(ACCESS_TLS_PASSWORD, "tls-password-file", "FILE",                      \
      "read the password of the private key from the first line of FILE")    \
    X(ACCESS_TLS_ANY_NAME, "tls-any-name", NULL,                             \
      "do not verify the server's name; anyone with a certificate from a "   \
      "trusted CA can then impersonate a server")                            \
    X(ACCESS_TLS_INSECURE, "tls-insecure", NULL,                             \
      "do not verify the server's certificate; an attacker on the network "  \
      "can then read and modify all traffic")                                \
    X(ACCESS_SASL, "sasl", "MECHANISM[:USER]",                               \
      "authenticate with DIGEST-MD5:USER or GSSAPI")                         \
    X(ACCESS_SASL_PASSWORD, "sasl-password-file", "FILE",                    \
      "read the DIGEST-MD5 password from the first line of FILE")            \
    X(ACCESS_SASL_KEYTAB, "sasl-keytab", "FILE",                             \
      "obtain Kerberos tickets with this keytab")                            \
    X(ACCESS_SASL_SERVICE, "sasl-service", "NAME[/HOST]",                    \
      "expect this Kerberos principal for the servers (default: zookeeper, " \
      "with each server's host name)")

enum security_option {
#define X(id, name, value, help) id,
    ACCESS_MAP(X) ACCESS_OPTIONS
#undef X
};

/* A summary of these options for tools that have no help topics. */
#define ACCESS_USAGE                                                          \
    "TLS options (or set CORRAL_TLS_CA and so on; see corral(1)):\n"          \
    "      --tls                connect with TLS\n"                           \
    "      --tls-dir DIR        directory with ca.crt, tls.crt and tls.key\n" \
    "      --tls-ca FILE        trusted CAs (default: the system's CAs)\n"    \
    "      --tls-cert FILE      client certificate\n"                         \
    "      --tls-key FILE       private key of the client certificate\n"      \
    "      --tls-password-file FILE   password of the private key\n"          \
    "      --tls-any-name       do not verify the server's name\n"            \
    "      --tls-insecure       do not verify the server's certificate\n"     \
    "SASL options (or set CORRAL_SASL and so on):\n"                          \
    "      --sasl MECHANISM[:USER]    DIGEST-MD5:USER or GSSAPI (Kerberos)\n" \
    "      --sasl-password-file FILE  password for DIGEST-MD5\n"              \
    "      --sasl-keytab FILE         keytab (default: tickets from kinit)\n" \
    "      --sasl-service NAME[/HOST] server principal (default: zookeeper)\n"

/* The files in the directory that --tls-dir names. */
#define TLS_DIR_CA "ca.crt"
#define TLS_DIR_CERT "tls.crt"
#define TLS_DIR_KEY "tls.key"

struct security_options {
    struct corral_options
        options; /* read this through security_client_options() */
    bool tls_chosen;
    char *mechanism, *tls_password, *sasl_password; /* owned by this struct */
    /* Owned copies of the environment variables, indexed by option. */
    char *variables[ACCESS_OPTIONS];
    /* Owned copies of the file and service names, indexed by option. */
    char *names[ACCESS_OPTIONS];
    /* True for the files that were named individually, which --tls-dir does not
     * replace. */
    bool is_explicit[ACCESS_OPTIONS];
    bool has_directory_key;  /* True if the key comes from --tls-dir. */
    bool has_typed_password; /* True if the user was prompted for SASL. */
    char why[256];
};

/* Applies an option, overriding any earlier value. value is copied. On failure,
 * returns false with the reason in access->why. */
bool security_set_option(struct security_options *access,
                         enum security_option option, const char *value);
/* Sets the TLS mode to "on", "off", "any-name" or "insecure". On failure,
 * returns false with the reason in access->why, which refers to the setting as
 * name. */
bool security_set_tls_mode(struct security_options *access, const char *name,
                           const char *text);
/* Returns the name of a mode, which security_set_tls_mode() accepts. */
const char *security_tls_mode_name(enum corral_tls mode);
/* Applies the CORRAL_TLS* and CORRAL_SASL* environment variables. Returns false
 * if one is invalid. */
bool security_read_environment(struct security_options *access);

/* corral passes its security options to a command in variables with this
 * prefix. They apply only to the servers in CORRAL_INHERITED_SERVERS. */
#define INHERITED_PREFIX "CORRAL_INHERITED_"
/* Returns the inherited counterpart of a CORRAL_* variable. The caller must
 * free the result. */
char *security_inherited_name(const char *name);
/* Applies the inherited variables of a group, which is "CORRAL_TLS" or
 * "CORRAL_SASL", unless an ordinary variable of that group is set. Sets *found
 * if it applies any. Returns false if one is invalid. */
bool security_read_inherited(struct security_options *access, const char *group,
                             bool *found);
/* Returns true if item, which has the form NAME=VALUE, is one of the TLS or
 * SASL environment variables. */
bool security_is_env_variable(const char *item);
/* Returns options for corral_open() with the TLS and SASL fields filled in. The
 * strings remain valid as long as access does. */
struct corral_options
security_client_options(const struct security_options *access);
/* Returns true if TLS is off although the user has not turned it off. */
bool security_defaults_to_plaintext(const struct security_options *access);
/* Prompts for the SASL password if it is missing and standard input is a
 * terminal. */
void security_prompt_for_password(struct security_options *access);
void security_options_deinit(struct security_options *access);

#endif
