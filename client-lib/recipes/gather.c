/* Reads the data of many znodes concurrently, and delivers all results in one
 * callback. */
#include "client-lib/recipes/gather.h"

#include "base/mem.h"
#include "client-lib/recipes/retry.h"

/* The read of one znode, and its result. */
struct slot {
    struct path_call call;
    struct gathering *gathering;
    char *path; /* owns the string that call.path points to */
    int code;
    struct corral_result *got;
};

struct gathering {
    struct slot *slots;
    size_t count;
    size_t left; /* outstanding reads, plus one until gather() returns */
    corral_done_fn *done;
    void *arg;
};

/* Combines the results of all reads and passes them to the callback. */
static void call_done(const struct gathering *gathering)
{
    const char **names = MEM_ARRAY(const char *, gathering->count + 1);
    struct corral_result *parts =
        MEM_ARRAY(struct corral_result, gathering->count + 1);
    struct corral_result whole = {.names = names, .parts = parts};

    for (size_t i = 0; i < gathering->count; i++) {
        const struct slot *slot = &gathering->slots[i];

        if (recipe_may_retry(slot->code) || recipe_session_ended(slot->code)) {
            whole.code = slot->code;
        }
        if (slot->code == CORRAL_NO_NODE) {
            continue;
        }
        names[whole.names_count++] = recipe_name(slot->path);
        if (slot->got != NULL) {
            parts[whole.parts_count] = *slot->got;
        }
        parts[whole.parts_count].path = slot->path;
        parts[whole.parts_count++].code = slot->code;
    }
    if (whole.code != CORRAL_OK) {
        whole = (struct corral_result){.code = whole.code};
    }
    gathering->done(gathering->arg, &whole);
    mem_free(names);
    mem_free(parts);
}

/* Counts one completed read. After the last one, delivers the results and frees
 * the state. */
static void arrived(struct gathering *gathering)
{
    if (--gathering->left > 0) {
        return;
    }
    call_done(gathering);
    for (size_t i = 0; i < gathering->count; i++) {
        mem_free(gathering->slots[i].path);
        corral_result_free(gathering->slots[i].got);
    }
    mem_free(gathering->slots);
    mem_free(gathering);
}

static void on_data(void *arg, const struct corral_result *result)
{
    struct slot *slot = arg;

    slot->code = result->code;
    if (result->code == CORRAL_OK) {
        slot->got = result_copy(result);
    }
    arrived(slot->gathering);
}

void gather(struct corral *client, char **paths, size_t count,
            corral_done_fn *done, void *arg)
{
    struct gathering *gathering = MEM_NEW(struct gathering);

    gathering->slots = MEM_ARRAY(struct slot, count + 1);
    gathering->count = count;
    gathering->left = count + 1;
    gathering->done = done;
    gathering->arg = arg;
    for (size_t i = 0; i < count; i++) {
        struct slot *slot = &gathering->slots[i];

        slot->gathering = gathering;
        slot->path = paths[i];
        slot->call = (struct path_call){client, paths[i], RECIPE_GET};
    }
    mem_free(paths);
    for (size_t i = 0; i < count; i++) {
        retry_in_session(client, path_read, on_data, &gathering->slots[i]);
    }
    arrived(gathering);
}
