/* Redaction removes old znode values from the history at an administrator's
 * request. A redaction hides the values from queries immediately. The values
 * are then erased from the history's existing files, and from every file that
 * the store adds later. */
#ifndef CORRAL_SERVER_HISTORY_REDACT_H
#define CORRAL_SERVER_HISTORY_REDACT_H

#include "server/history/redactions.h"
#include "server/history/retention.h"

struct redactor {
    struct redactions set;
    /* True if the set has changes that are not yet saved to its file. */
    bool unsaved;
    /* After a failure, erasing is not retried before this time. */
    int64_t retry_ms;
    bool sync;
    /* The reason why the saved redactions could not be loaded, or NULL. While
     * it is set, the history rejects all queries, because any value might be
     * redacted. */
    const char *disabled_reason;
    /* True if the tree contained every redaction in the file when the file was
     * written. */
    bool file_is_replicated;
    zxid_t startup_zxid; /* A copy of history_options.startup_zxid. */
    /* The redactions that are stored in the tree. The list is allocated in the
     * arena. */
    struct redaction_list replicated;
    struct arena *arena;
    size_t prune_count; /* The set is pruned when it reaches this size. */
    int64_t prune_ms;   /* The set is not pruned again before this time. */
};

void redactor_init(struct redactor *redactor,
                   const struct history_options *options);
/* Loads the saved redactions from their file. May be called again after a
 * failure. */
void redactor_load(struct redactor *redactor, struct retention *retention);
/* Replaces a corrupt file with the redactions that are stored in the tree. Does
 * nothing unless the tree is known to contain all redactions of the file. */
void redactor_rebuild(struct redactor *redactor, struct retention *retention);
void redactor_deinit(struct redactor *redactor);
/* Stores the redaction durably. Returns 0 or ERR_IO. */
int redactor_add(struct redactor *redactor, struct retention *retention,
                 const struct redaction *redaction);
/* Implements history_apply_redactions(). */
void redactor_apply_replicated(struct redactor *redactor,
                               struct retention *retention,
                               struct redaction_list list, struct arena *arena);
/* Erases the redacted values from one log segment or base checkpoint. Returns 0
 * if no file remains to be processed, ERR_BUSY if it must be called again, or
 * ERR_IO. */
int redactor_erase_next_file(struct redactor *redactor,
                             struct retention *retention);
/* Returns true if the server's active log or checkpoint still contains a
 * redacted value, or if that cannot be determined. */
bool redactor_store_has_values(const struct redactor *redactor,
                               struct retention *retention);
/* Removes the redactions whose values are no longer in any file. Does nothing
 * until the set has grown large. Call this function only after
 * redactor_erase_next_file() has returned 0. */
void redactor_prune(struct redactor *redactor, struct retention *retention);

#endif
