/* Erases old values from the history of every server of an ensemble. Used by
 * corral, too. Blocks: any thread but a client's. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_FORGET_H
#define CORRAL_CLIENT_LIB_ADMIN_FORGET_H

#include "client-lib/admin/reports.h"

/* Beside those of enum corral_page_note in a report's notes: the tree still has
 * a value there, which checkpoints and the next chapter have, too. */
#define FORGET_STILL_IN_TREE (1 << 16)

struct forget_request {
    const char *path; /* without regard to a chroot */
    bool recursive;
};

/* As reports_ask(). A server that keeps no history counts as not reached: it
 * may have files of one. */
int forget_everywhere(const struct server_access *access,
                      const struct forget_request *request,
                      struct reports *reports, const char **why);
/* Returns true if any server has replicated the redaction. */
bool forget_is_replicated(const struct reports *reports);
/* Writes the fields of reports_json() to the current JSON object, followed by
 * the flags "still_in_tree" and "replicated", the server lists "still_on_disk"
 * and "archives", and the message "backups". */
void forget_json(const struct reports *reports, struct json *json);

#define FORGET_BACKUPS                                                   \
    "backups, exports and data that servers have set aside (damaged.N, " \
    "left.N) keep the values that they have: delete them yourself"

#endif
