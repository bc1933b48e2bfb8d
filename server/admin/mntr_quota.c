/* Writes the quota metrics. As in ZooKeeper, the quotas are summed per
 * top-level namespace, so all quotas below "/a" appear as zk_a_quota_*. */
#include <stdlib.h>

#include "base/mem.h"
#include "base/parse.h"
#include "server/admin/mntr.h"

/* The quota metrics are omitted if there are more quotas than this, because
 * they are computed in one pass that blocks the event loop. */
#define QUOTAS_MAX 1000

struct quota_sums {
    struct slice space; /* the namespace, such as "a" for "/a/b" */
    int64_t count_limit, bytes_limit, count, bytes;
};

/* Returns the first component of a path, such as "a" for "/a/b". */
static struct slice path_namespace(struct slice path)
{
    return parse_until(slice_after(path, 1), '/');
}

static int compare_namespaces(const void *a, const void *b)
{
    return slice_compare(((const struct quota_sums *)a)->space,
                         ((const struct quota_sums *)b)->space);
}

static size_t collect_quotas(const struct admin_job *job,
                             struct quota_sums *sums)
{
    struct inspect_quota quota;
    const void *cursor = NULL;
    size_t count = 0;

    while (inspect_quota_next(job->replica, &cursor, &quota)) {
        if (!inspect_path_is_public(job->replica, quota.path)) {
            continue;
        }
        sums[count++] = (struct quota_sums){.space = path_namespace(quota.path),
                                            .count_limit = quota.count_limit,
                                            .bytes_limit = quota.bytes_limit,
                                            .count = quota.count,
                                            .bytes = quota.bytes};
    }
    qsort(sums, count, sizeof(*sums), compare_namespaces);
    return count;
}

/* Adds two quota values, ignoring a negative value, which means no limit.
 * Saturates at INT64_MAX. */
static int64_t add_quota_values(int64_t a, int64_t b)
{
    int64_t sum;

    if (a < 0 || b < 0) {
        return a < 0 ? b : a;
    }
    return __builtin_add_overflow(a, b, &sum) ? INT64_MAX : sum;
}

/* Merges the adjacent entries of each namespace in place. Returns the new
 * number of entries. */
static size_t merge_by_namespace(struct quota_sums *sums, size_t count)
{
    size_t left = 0;

    for (size_t i = 0; i < count; i++) {
        struct quota_sums *last = &sums[left > 0 ? left - 1 : 0];

        if (left == 0 || compare_namespaces(last, &sums[i]) != 0) {
            sums[left++] = sums[i];
            continue;
        }
        last->count_limit =
            add_quota_values(last->count_limit, sums[i].count_limit);
        last->bytes_limit =
            add_quota_values(last->bytes_limit, sums[i].bytes_limit);
        last->count = add_quota_values(last->count, sums[i].count);
        last->bytes = add_quota_values(last->bytes, sums[i].bytes);
    }
    return left;
}

/* Writes one quota metric. Replaces special characters in the namespace,
 * because a path chosen by a client must not be able to forge another line or
 * value. */
static void add_quota_metric(const struct quota_sums *sums, enum metric_id id,
                             int64_t value, struct metrics *to)
{
    struct buf text = {0};

    for (size_t i = 0; i < sums->space.len; i++) {
        char c = (char)sums->space.ptr[i];
        bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                     (c >= '0' && c <= '9') || c == '-' || c == '.';

        buf_printf(&text, "%c", plain ? c : '_');
    }
    metric_instance(to, id, buf_text(&text), value);
    buf_deinit(&text);
}

void mntr_write_quotas(const struct admin_job *job, struct metrics *to)
{
    size_t count = inspect_quotas_count(job->replica);
    struct quota_sums *sums;

    metric(to, METRIC_corral_quotas, count);
    if (count == 0 || count > QUOTAS_MAX) {
        return;
    }
    sums = mem_alloc(count * sizeof(*sums));
    count = merge_by_namespace(sums, collect_quotas(job, sums));
    for (size_t i = 0; i < count; i++) {
        add_quota_metric(&sums[i], METRIC_ID_quota_count_limit_per_namespace,
                         sums[i].count_limit, to);
        add_quota_metric(&sums[i], METRIC_ID_quota_count_usage_per_namespace,
                         sums[i].count, to);
        add_quota_metric(&sums[i], METRIC_ID_quota_bytes_limit_per_namespace,
                         sums[i].bytes_limit, to);
        add_quota_metric(&sums[i], METRIC_ID_quota_bytes_usage_per_namespace,
                         sums[i].bytes, to);
    }
    mem_free(sums);
}
