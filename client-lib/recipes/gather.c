/* Reads the data of many znodes concurrently, and delivers all results in one
 * callback. */
#include "client-lib/recipes/gather.h"

#include "base/mem.h"
#include "client-lib/recipes/retry.h"

/* The read of one znode, and its result. */
struct gather_slot {
    struct path_call call;
    struct gathering *gathering;
    char *path; /* owns the string that call.path points to */
    int code;
    struct corral_result *result;
};

struct gathering {
    struct gather_slot *slots;
    size_t count;
    /* The number of outstanding reads. The count is one higher until
     * gather_node_data() returns, so that the results are not delivered
     * early. */
    size_t left;
    corral_done_fn *done;
    void *arg;
};

/* Combines the results of all reads and passes them to the callback. */
static void deliver_results(const struct gathering *gathering)
{
    const char **names = MEM_ARRAY(const char *, gathering->count + 1);
    struct corral_result *parts =
        MEM_ARRAY(struct corral_result, gathering->count + 1);
    struct corral_result combined = {.names = names, .parts = parts};

    for (size_t i = 0; i < gathering->count; i++) {
        const struct gather_slot *slot = &gathering->slots[i];

        if (recipe_may_retry(slot->code) || recipe_session_ended(slot->code)) {
            combined.code = slot->code;
        }
        if (slot->code == CORRAL_NO_NODE) {
            continue;
        }
        names[combined.names_count++] = recipe_basename(slot->path);
        if (slot->result != NULL) {
            parts[combined.parts_count] = *slot->result;
        }
        parts[combined.parts_count].path = slot->path;
        parts[combined.parts_count++].code = slot->code;
    }
    if (combined.code != CORRAL_OK) {
        combined = (struct corral_result){.code = combined.code};
    }
    gathering->done(gathering->arg, &combined);
    mem_free(names);
    mem_free(parts);
}

/* Counts one completed read. After the last one, delivers the results and frees
 * the state. */
static void count_completion(struct gathering *gathering)
{
    if (--gathering->left > 0) {
        return;
    }
    deliver_results(gathering);
    for (size_t i = 0; i < gathering->count; i++) {
        mem_free(gathering->slots[i].path);
        corral_result_free(gathering->slots[i].result);
    }
    mem_free(gathering->slots);
    mem_free(gathering);
}

static void on_data(void *arg, const struct corral_result *result)
{
    struct gather_slot *slot = arg;

    slot->code = result->code;
    if (result->code == CORRAL_OK) {
        slot->result = result_copy(result);
    }
    count_completion(slot->gathering);
}

void gather_node_data(struct corral *client, char **paths, size_t count,
                      corral_done_fn *done, void *arg)
{
    struct gathering *gathering = MEM_NEW(struct gathering);

    gathering->slots = MEM_ARRAY(struct gather_slot, count + 1);
    gathering->count = count;
    gathering->left = count + 1;
    gathering->done = done;
    gathering->arg = arg;
    for (size_t i = 0; i < count; i++) {
        struct gather_slot *slot = &gathering->slots[i];

        slot->gathering = gathering;
        slot->path = paths[i];
        slot->call = (struct path_call){client, paths[i], RECIPE_GET};
    }
    mem_free(paths);
    for (size_t i = 0; i < count; i++) {
        retry_until_session_lost(client, path_call_send_read, on_data,
                                 &gathering->slots[i]);
    }
    count_completion(gathering);
}
