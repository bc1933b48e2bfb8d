/* Implements the commands with short output, such as ruok, isro, the statistics
 * resets and the trace mask. */
#include <inttypes.h>

#include "server/admin/admin_internal.h"
#include "server/loop_input.h"

/* ZooKeeper's default trace mask. Corral stores the mask but does not use
 * it. */
#define TRACE_MASK_DEFAULT UINT64_C(306)
/* Version of the digest algorithm. It differs from ZooKeeper's version 2,
 * because Corral's digests can be compared only with each other. */
#define DIGEST_VERSION 1001

bool admin_ruok(struct admin_job *job, struct buf *out)
{
    if (!job->as_json) {
        buf_append_text(out, "imok");
    }
    return true;
}

bool admin_isro(struct admin_job *job, struct buf *out)
{
    struct inspect_server server;

    admin_inspect_server(job, &server);
    if (job->as_json) {
        json_bool(&job->json, "read_only", server.read_only);
    } else {
        buf_append_text(out, server.serving     ? "rw"
                             : server.read_only ? "ro"
                                                : "null");
    }
    return true;
}

static bool reset_stats(struct admin_job *job, enum replica_input_type type,
                        const char *text, struct buf *out)
{
    struct replica_input input = {.type = type};

    loop_input(job->loop, &input);
    if (!job->as_json) {
        buf_append_text(out, text);
    }
    return true;
}

bool admin_reset_conn_stats(struct admin_job *job, struct buf *out)
{
    return reset_stats(job, REPLICA_RESET_CONN_STATS,
                       "Connection stats reset.\n", out);
}

bool admin_reset_server_stats(struct admin_job *job, struct buf *out)
{
    return reset_stats(job, REPLICA_RESET_STATS, "Server stats reset.\n", out);
}

bool admin_digests(struct admin_job *job, struct buf *out)
{
    const struct inspect_digest *digests;
    size_t count = inspect_digests(job->replica, &digests);

    if (job->as_json) {
        json_open(&job->json, "digests", '[');
    }
    for (size_t i = 0; i < count; i++) {
        if (job->as_json) {
            json_open(&job->json, NULL, '{');
            json_int(&job->json, "zxid", (int64_t)digests[i].zxid);
            json_int(&job->json, "digest", (int64_t)digests[i].digest);
            json_int(&job->json, "digest_version", DIGEST_VERSION);
            json_close(&job->json, '}');
        } else {
            buf_printf(out, "%" PRIx64 ": %" PRId64 "\n",
                       (uint64_t)digests[i].zxid, (int64_t)digests[i].digest);
        }
    }
    if (job->as_json) {
        json_close(&job->json, ']');
    }
    return true;
}

bool admin_get_trace_mask(struct admin_job *job, struct buf *out)
{
    uint64_t flipped = loop_admin_state(job->loop)->trace_mask_flipped;
    int64_t mask = (int64_t)(flipped ^ TRACE_MASK_DEFAULT);

    if (job->as_json) {
        json_int(&job->json, "tracemask", mask);
    } else {
        buf_printf(out, "%" PRId64, mask);
    }
    return true;
}

bool admin_set_trace_mask(struct admin_job *job, struct buf *out)
{
    loop_admin_state(job->loop)->trace_mask_flipped =
        job->argument ^ TRACE_MASK_DEFAULT;
    return admin_get_trace_mask(job, out);
}
