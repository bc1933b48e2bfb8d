/* Values that an administrator has asked to forget. An order hides them at
 * once. They are erased in the history's files now, and in each file that the
 * store adds later. */
#ifndef CORRAL_SERVER_HISTORY_REDACT_H
#define CORRAL_SERVER_HISTORY_REDACT_H

#include "server/history/redactions.h"
#include "server/history/retention.h"

struct forgotten {
    struct redactions set;
    bool unsaved;     /* the file lacks an order */
    int64_t retry_ms; /* after a failure */
    bool sync;
    /* Why the orders are not known, or NULL. Any value may be a forgotten one
     * then, so the history answers nothing. */
    const char *trouble;
    /* The redactions that are stored in the tree. The list is allocated in the
     * arena. */
    struct redaction_list replicated;
    struct arena *arena;
    size_t prune_count; /* The set is pruned when it reaches this size. */
    int64_t prune_ms;   /* The next attempt is not made before this time. */
};

void forgotten_init(struct forgotten *forgotten,
                    const struct history_options *options);
/* Reads the orders from their file; after trouble it may be called again. */
void forgotten_load(struct forgotten *forgotten, struct shelf *shelf);
void forgotten_finish(struct forgotten *forgotten);
/* Stores the redaction durably. Returns 0 or ERR_IO. */
int forgotten_add(struct forgotten *forgotten, struct shelf *shelf,
                  const struct redaction *redaction);
/* Implements history_redact(). */
void forgotten_replicate(struct forgotten *forgotten, struct shelf *shelf,
                         struct redaction_list list, struct arena *arena);
/* Erases the values in one segment or base. 0: none is left; ERR_BUSY: call
 * again; ERR_IO. */
int forgotten_erase(struct forgotten *forgotten, struct shelf *shelf);
/* True if the server's own log or checkpoint has one of the values, or that is
 * unknown. */
bool forgotten_in_store(const struct forgotten *forgotten, struct shelf *shelf);
/* Removes the redactions whose values are no longer in any file. Does nothing
 * until the set has grown large. Call this function only after
 * forgotten_erase() has returned 0. */
void forgotten_prune(struct forgotten *forgotten, struct shelf *shelf);

#endif
