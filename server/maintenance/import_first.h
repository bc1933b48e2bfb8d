/* Decides at startup whether ZooKeeper's files in dataDir must be imported. */
#ifndef CORRAL_SERVER_MAINTENANCE_IMPORT_FIRST_H
#define CORRAL_SERVER_MAINTENANCE_IMPORT_FIRST_H

#include <stdbool.h>

struct buf;
struct config;
struct import_options;

enum import_first_action {
    IMPORT_FIRST_SKIP,
    IMPORT_FIRST_IMPORT,
    IMPORT_FIRST_REFUSE, /* The server must not start. */
};

/* `enabled` is true if the server was started with --import-first. For
 * IMPORT_FIRST_IMPORT, completes *import. For IMPORT_FIRST_REFUSE, appends the
 * reason to `why`. */
enum import_first_action import_first_decide(const struct config *config,
                                             bool enabled,
                                             struct import_options *import,
                                             struct buf *why);

#endif
