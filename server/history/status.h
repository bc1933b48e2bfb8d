/* The status of the history as reported to operators. This header contains only
 * plain data types. */
#ifndef CORRAL_SERVER_HISTORY_STATUS_H
#define CORRAL_SERVER_HISTORY_STATUS_H

#include "proto/history.h"

/* The maximum number of chapters. Adding another one deletes the oldest. */
#define HISTORY_CHAPTERS_MAX 16

enum history_state {
    HISTORY_OFF, /* The history is disabled (historyBytes=0). */
    HISTORY_ON,
    /* Queries are rejected. history_status.reason explains why. */
    HISTORY_PAUSED,
};

struct history_status {
    enum history_state state;
    /* A static string, which is empty while the history is on. */
    const char *reason;
    uint64_t bytes, bytes_max;
    /* The last indexed zxid of the current chapter, or 0 if the full index has
     * not been needed yet. */
    zxid_t indexed;
    /* The number of failed indexes deleted for rebuilding since startup. */
    uint64_t rebuilds;
    /* The chapters, oldest first. For a chapter that is not indexed yet, the
     * last zxid is the one that the chapter is expected to end with. */
    struct zk_history_chapter chapters[HISTORY_CHAPTERS_MAX];
    size_t chapters_count;
    /* The result of chapter_follows_restore() for each chapter. */
    bool restored[HISTORY_CHAPTERS_MAX];
};

#endif
