/* Reports the history's retention window, size and gaps for the mntr and hlth
 * commands. */
#include <inttypes.h>

#include "base/clock.h"
#include "server/admin/mntr.h"

static bool has_gap_before_chapter(const struct history_status *history,
                                   size_t i)
{
    return i > 0 && history->chapters[i].first != history->chapters[i - 1].last;
}

static uint64_t seconds_since(int64_t ms)
{
    int64_t age_ms = clock_wall_ms() - ms;

    return age_ms > 0 ? (uint64_t)age_ms / 1000 : 0;
}

/* Returns the number of transactions that are not indexed yet, counting only
 * those of the current epoch. */
static uint64_t count_unindexed(const struct history_status *history)
{
    const struct zk_history_chapter *live =
        &history->chapters[history->chapters_count - 1];
    zxid_t from = history->indexed != 0 ? history->indexed : live->first;

    if (from >= live->last) {
        return 0;
    }
    return zxid_epoch(from) == zxid_epoch(live->last)
               ? live->last - from
               : zxid_counter(live->last);
}

void mntr_write_history(const struct history_status *history,
                        struct metrics *to)
{
    bool on = history->state == HISTORY_ON && history->chapters_count > 0;
    size_t gaps = 0, unbroken = 0;

    for (size_t i = 0; i < history->chapters_count; i++) {
        if (has_gap_before_chapter(history, i)) {
            gaps++;
            unbroken = i;
        }
    }
    metric(to, METRIC_corral_history_paused, history->state == HISTORY_PAUSED);
    metric(to, METRIC_corral_history_bytes, history->bytes);
    metric(to, METRIC_corral_history_max_bytes, history->bytes_max);
    metric(to, METRIC_corral_history_reach_seconds,
           history->chapters_count > 0
               ? seconds_since(history->chapters[0].began)
               : 0);
    metric(to, METRIC_corral_history_unbroken_seconds,
           on ? seconds_since(history->chapters[unbroken].began) : 0);
    metric(to, METRIC_corral_history_gaps, gaps);
    metric(to, METRIC_corral_history_unindexed,
           on ? count_unindexed(history) : 0);
    metric(to, METRIC_corral_history_rebuilds, history->rebuilds);
}

static const char *state_text(const struct history_status *history)
{
    return history->state == HISTORY_ON       ? "on"
           : history->state == HISTORY_PAUSED ? "paused"
                                              : "off";
}

void health_print_history(const struct history_status *history, struct buf *out)
{
    buf_printf(out, "history\t%s\n", state_text(history));
    if (history->state != HISTORY_ON && history->reason != NULL) {
        buf_printf(out, "history_reason\t%s\n", history->reason);
    }
    buf_printf(out,
               "history_bytes\t%" PRIu64 "\nhistory_max_bytes\t%" PRIu64 "\n",
               history->bytes, history->bytes_max);
    for (size_t i = 0; i < history->chapters_count; i++) {
        const struct zk_history_chapter *chapter = &history->chapters[i];

        if (i == 0) {
            buf_printf(out, "history_since\t%" PRId64 " 0x%" PRIx64 "\n",
                       chapter->began, chapter->first);
        } else if (has_gap_before_chapter(history, i)) {
            buf_printf(
                out, "history_gap\t%" PRId64 " 0x%" PRIx64 " 0x%" PRIx64 "\n",
                chapter->began, history->chapters[i - 1].last, chapter->first);
        }
        if (history->restored[i]) {
            buf_printf(out, "history_restore\t0x%" PRIx64 "\n", chapter->first);
        }
    }
}
