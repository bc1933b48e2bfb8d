/* What operators see of a history: plain data. */
#ifndef CORRAL_SERVER_HISTORY_STATUS_H
#define CORRAL_SERVER_HISTORY_STATUS_H

#include "proto/history.h"

/* One more drops the oldest. */
#define HISTORY_CHAPTERS_MAX 16

enum history_state {
    HISTORY_OFF, /* historyBytes=0 */
    HISTORY_ON,
    HISTORY_PAUSED, /* it answers no questions: see reason */
};

struct history_status {
    enum history_state state;
    const char *reason; /* static; "" while it is on */
    uint64_t bytes, bytes_max;
    zxid_t indexed; /* of the last chapter; 0: its index was not needed yet */
    uint64_t rebuilds; /* of indexes that were damaged, since the start */
    /* Oldest first. The last zxid of a chapter that is not indexed yet is the
     * one that it should reach. */
    struct zk_history_chapter chapters[HISTORY_CHAPTERS_MAX];
    size_t chapters_count;
};

#endif
