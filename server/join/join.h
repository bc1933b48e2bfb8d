/* Implements corrald --join, which adds this server to a running ensemble. */
#ifndef CORRAL_SERVER_JOIN_JOIN_H
#define CORRAL_SERVER_JOIN_JOIN_H

#include "admin/security_options.h"

/* The getopt values of the credential options. JOIN_SECURITY is the base to
 * which an enum security_option is added. */
enum { JOIN_AUTH = 512, JOIN_AUTH_FILE, JOIN_SECURITY };
enum { JOIN_CREDENTIALS_MAX = 32 };

struct join_options {
    const char *host;      /* the argument of --join, or NULL */
    const char *advertise; /* NULL if not specified */
    /* The server's options, which are NULL or -1 if not specified. */
    const char *file, *data_dir;
    int port;
    struct join_credential {
        int option;
        char *value; /* points into argv; NULL for a flag */
    } credentials[JOIN_CREDENTIALS_MAX];
    size_t credentials_count;
};

/* Starts the join in a child process, which alone reads the credentials. Call
 * this function after signals_prepare() and before starting threads. Returns
 * the status with which the process must exit, or -1 if the process must now
 * run the server with the configuration file *file. */
int join_start(const struct join_options *options, const char **file);
/* Reports that the server has stopped with the given exit status, and waits for
 * any rollback. Returns the status with which the process must exit. Does
 * nothing unless join_start() has returned -1. */
int join_finish(int status);

#endif
