/* The secrets that the servers of an ensemble share. quorumSecretFile contains
 * one secret per line. Empty lines and lines that start with # are ignored. */
#ifndef CORRAL_SERVER_CONFIG_SECRETS_H
#define CORRAL_SERVER_CONFIG_SECRETS_H

#include <stddef.h>
#include <stdint.h>

#include "base/slice.h"

#define CONFIG_SECRETS_MAX 4
#define CONFIG_SECRET_SIZE_MIN 16 /* shorter secrets can be guessed */
#define CONFIG_SECRET_SIZE_MAX 256

struct buf;

struct config_secret {
    uint8_t bytes[CONFIG_SECRET_SIZE_MAX];
    size_t len;
};

struct config_secrets {
    struct config_secret items[CONFIG_SECRETS_MAX];
    size_t count;
};

/* Reads the secrets from file. On failure, returns ERR_INVALID and appends a
 * one-line message to why, which names the file but never contains a secret. */
int config_secrets_read(const char *file, struct config_secrets *secrets,
                        struct buf *why);
/* Adds a secret that is derived from password. The secrets are kept sorted, and
 * only the first CONFIG_SECRETS_MAX remain, so the result depends only on the
 * set of passwords. */
void config_secrets_add_password(struct config_secrets *secrets,
                                 struct slice password);
void config_secrets_wipe(struct config_secrets *secrets);

#endif
