/* The summary of a chapter is what the history needs to know about a chapter
 * that has no index: whether the log is intact, which times the log spans, and
 * how large the index would be. Computing a summary takes one sequential read
 * of the log. Summaries are kept only in memory. */
#ifndef CORRAL_SERVER_HISTORY_SUMMARY_H
#define CORRAL_SERVER_HISTORY_SUMMARY_H

#include "server/history/segments.h"

struct chapter_summary {
    /* True once the base checkpoint has been counted. The other fields are 0
     * until then. */
    bool has_base;
    /* True if a file is missing, corrupt or unreadable. The summary then stays
     * incomplete, and only indexing can determine the chapter's last zxid. */
    bool failed;
    zxid_t zxid; /* The last zxid that the summary covers. */
    struct log_resume_point log;
    /* The number of checkpoint records and operations. A multi counts as the
     * operations that it contains. */
    uint64_t records;
    uint64_t table_bytes; /* The estimated size of the full index's tables. */
    /* The range of the transactions' timestamps. */
    int64_t time_min_ms, time_max_ms;
    int64_t time_last_ms; /* The timestamp of the last transaction. */
};

/* Returns the estimated size of the full index on disk. */
uint64_t summary_index_bytes(const struct chapter_summary *summary);
/* Extends the summary of the chapter in dir toward the zxid `last` by a bounded
 * amount. Returns ERR_BUSY if more calls are needed, and 0 if the summary has
 * reached `last` or has failed. */
int summary_update(struct chapter_summary *summary, const char *dir,
                   const struct chapter_head *head, struct segments *segments,
                   zxid_t last);

#endif
