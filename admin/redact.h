/* Redacts old values from the history of every server in an ensemble, for the
 * CLI and the HTTP gateway. The request blocks, so it must not be made on a
 * client's thread. */
#ifndef CORRAL_ADMIN_REDACT_H
#define CORRAL_ADMIN_REDACT_H

#include "admin/reports.h"

/* A flag in struct report's notes field, alongside those of enum
 * corral_page_note. It means that the znode still holds data in the live tree,
 * so checkpoints and the history's next base snapshot will contain that data
 * despite the redaction. */
#define FORGET_STILL_IN_TREE (1 << 16)

struct forget_request {
    const char *path; /* the absolute path; any chroot is ignored */
    bool recursive;
};

/* Redacts the values on all servers, and returns one report per server. Errors
 * are the same as for reports_collect(). A server whose history is disabled
 * counts as a failure, because it may still have history files. */
int redact_history_on_all_servers(const struct server_access *access,
                                  const struct forget_request *request,
                                  struct reports *reports, const char **why);
/* Returns true if any server has replicated the redaction. */
bool redaction_is_replicated(const struct reports *reports);
/* Writes the fields of reports_write_json() to the current JSON object,
 * followed by the flags "still_in_tree" and "replicated", the server lists
 * "still_on_disk" and "archives", and the message "backups". */
void redaction_write_json(const struct reports *reports, struct json *json);

#define FORGET_NOT_REPLICATED                                              \
    "the redaction was not replicated, so the values may become readable " \
    "again; correct the cause of history_forget_not_replicated in the "    \
    "servers' logs, and repeat the redaction"
#define FORGET_BACKUPS                                                   \
    "backups, exports and quarantined data (damaged.N, left.N, lost.N) " \
    "are not redacted; delete them manually"

#endif
