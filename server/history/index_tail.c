/* Caches the most recent changes in memory, starting with the first forward
 * walk. Every subscriber to the change feed examines every change, and
 * iterating in LevelDB is too slow for that. */
#include "base/mem.h"
#include "server/history/index_internal.h"

struct tail_change {
    struct change_position position;
    /* The offset in tail.paths at which this change's path ends. */
    size_t path_end;
    struct historical_change change;
};

void tail_deinit(struct index_tail *tail)
{
    mem_free(tail->changes);
    buf_deinit(&tail->paths);
}

static void discard_older_half(struct index_tail *tail)
{
    size_t count = (tail->count + 1) / 2;
    size_t bytes = tail->changes[count - 1].path_end;

    tail->after = tail->changes[count - 1].position;
    tail->count -= count;
    for (size_t i = 0; i < tail->count; i++) {
        tail->changes[i] = tail->changes[count + i];
        tail->changes[i].path_end -= bytes;
    }
    tail->paths.len -= bytes;
    memmove(tail->paths.data, tail->paths.data + bytes, tail->paths.len);
}

void tail_add(struct index_tail *tail, struct slice path,
              struct change_position position,
              const struct historical_change *change)
{
    if (!tail->on) {
        return;
    }
    if (tail->count * sizeof(*tail->changes) + tail->paths.len >
        tail->bytes_max) {
        discard_older_half(tail);
    }
    tail->changes = mem_grow(tail->changes, &tail->capacity, tail->count + 1,
                             sizeof(*tail->changes));
    buf_append(&tail->paths, path);
    tail->changes[tail->count++] =
        (struct tail_change){position, tail->paths.len, *change};
}

void tail_seek(struct index_tail *tail, struct change_position position,
               zxid_t indexed)
{
    size_t high = tail->count;

    if (!tail->on) {
        tail->on = true;
        tail->after = position_after(indexed);
    }
    tail->has_walk = !position_is_before(position, tail->after);
    for (tail->next = 0; tail->next < high;) {
        size_t middle = (tail->next + high) / 2;

        if (position_is_before(position, tail->changes[middle].position)) {
            high = middle;
        } else {
            tail->next = middle + 1;
        }
    }
}

bool tail_next(struct index_tail *tail, struct found_change *found)
{
    const struct tail_change *at;
    size_t begin;

    if (tail->next == tail->count) {
        return false;
    }
    at = &tail->changes[tail->next];
    begin = tail->next++ == 0 ? 0 : at[-1].path_end;
    found->position = at->position;
    found->path = slice_make(tail->paths.data + begin, at->path_end - begin);
    found->change = at->change;
    return true;
}
