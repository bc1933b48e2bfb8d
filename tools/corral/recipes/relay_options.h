/* Converts command-line options into the settings of a relay. The functions
 * that return an int report their errors, and return an exit status. */
#ifndef CORRAL_TOOLS_CORRAL_RECIPES_RELAY_OPTIONS_H
#define CORRAL_TOOLS_CORRAL_RECIPES_RELAY_OPTIONS_H

#include "tools/corral/cli.h"
#include "tools/proxy/relay.h"

#define RELAY_USERS_MAX 16

/* Initialize cli and command, and set the other members to zero. */
struct relay_options {
    struct cli *cli;
    const char *command; /* The name with which messages begin. */
    struct hosts *hosts;
    struct secure *secure;
    struct sasl_user *sasl_user;
    struct buf auths; /* The --auth credentials, encoded as auth requests. */
    uid_t users[RELAY_USERS_MAX];
    size_t users_count;
};

/* Parses --servers, which must not contain the relay's own loopback port. */
int relay_options_parse_servers(struct relay_options *options, uint16_t port);
/* Adds a comma-separated list of users. names may be NULL. */
int relay_options_parse_users(struct relay_options *options, const char *names);
/* Prepares the TLS settings and credentials that the relay adds to its
 * connections. */
int relay_options_load_credentials(struct relay_options *options);
/* Returns settings that refer to the options. */
struct relay_settings relay_options_settings(struct relay_options *options,
                                             struct event_base *base);
void relay_options_deinit(struct relay_options *options);

/* Raises the limit on open files, because a relay needs two descriptors for
 * each connection. */
void relay_raise_descriptor_limit(void);

#endif
