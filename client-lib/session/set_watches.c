/* Implements the restoration of watches that set_watches.h describes. */
#include "client-lib/session/set_watches.h"

#include "base/bytes.h"
#include "base/check.h"
#include "client-lib/net/deadlines.h"
#include "proto/client.h"

#define RETRY_FIRST_MS 20
#define RETRY_MAX_MS 10000

void set_watches_deinit(struct set_watches *set)
{
    buf_deinit(&set->bytes);
    buf_deinit(&set->unanswered);
    buf_deinit(&set->refused);
}

int64_t set_watches_due_ms(const struct set_watches *set)
{
    if (set->sent_ms != 0) {
        return INT64_MAX;
    }
    if (set->bytes.len > 0) {
        return 0;
    }
    return set->refused.len > 0 ? set->retry_ms : INT64_MAX;
}

void set_watches_send_next(struct set_watches *set, int64_t now_ms,
                           struct buf *out)
{
    struct slice frame;

    if (set->bytes.len == 0) {
        buf_deinit(&set->bytes);
        set->bytes = set->refused;
        set->refused = (struct buf){0};
        set->retries++;
    }
    frame = slice_after(buf_bytes(&set->bytes), set->at);
    frame.len = 4 + (size_t)bytes_load32(frame.ptr);
    buf_append(out, frame);
    buf_append(&set->unanswered, frame);
    set->at += frame.len;
    set->sent_ms = now_ms;
    if (set->at == set->bytes.len) {
        buf_deinit(&set->bytes);
        set->at = 0;
    }
}

/* Restricts a list to the paths at the positions [from, to) of all lists
 * together. *position is that of the list's first path, and is advanced. */
static void cut_list(const struct slice **paths, size_t *count,
                     size_t *position, size_t from, size_t to)
{
    size_t first = min_size(from - min_size(from, *position), *count);
    size_t end = min_size(to - min_size(to, *position), *count);

    *position += *count;
    *count = end - first;
    if (*count > 0) {
        *paths += first;
    }
}

static void encode_part(struct client_request request, size_t from, size_t to,
                        struct buf *out)
{
    struct zk_set_watches2_request *set = &request.set_watches;
    size_t at = 0;

    cut_list(&set->data, &set->data_count, &at, from, to);
    cut_list(&set->exist, &set->exist_count, &at, from, to);
    cut_list(&set->child, &set->child_count, &at, from, to);
    cut_list(&set->persistent, &set->persistent_count, &at, from, to);
    cut_list(&set->recursive, &set->recursive_count, &at, from, to);
    client_request_encode(&request, out);
}

/* Appends two frames with half of the paths each, or the only path. */
static void encode_halves(struct slice frame, struct arena *arena,
                          struct buf *out)
{
    struct client_request request = {0};
    const struct zk_set_watches2_request *set = &request.set_watches;
    size_t count;

    CHECK(client_request_decode(slice_after(frame, 4), arena, &request) == 0);
    count = set->data_count + set->exist_count + set->child_count +
            set->persistent_count + set->recursive_count;
    if (count > 1) {
        encode_part(request, 0, count / 2, out);
    }
    encode_part(request, count / 2, count, out);
}

bool set_watches_on_reply(struct set_watches *set, int32_t code,
                          struct arena *arena, int64_t now_ms)
{
    if (code == ZK_BAD_ARGUMENTS) {
        /* The frame exceeds the server's jute.maxbuffer. */
        encode_halves(buf_bytes(&set->unanswered), arena, &set->refused);
    } else if (code != ZK_OK) {
        buf_append(&set->refused, buf_bytes(&set->unanswered));
    }
    buf_deinit(&set->unanswered);
    set->sent_ms = 0;
    set->retry_ms =
        now_ms + earlier((int64_t)RETRY_FIRST_MS << earlier(set->retries, 16),
                         RETRY_MAX_MS);
    return set->retries > 0 && set->bytes.len == 0 && set->refused.len == 0;
}
