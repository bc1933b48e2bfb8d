/* Contains the table that derives the memory limits from memoryMax. */
#include "server/config/memory.h"

#include "server/config/config.h"
#include "server/config/machine_memory.h"

#define MIB (UINT64_C(1) << 20)
#define UNLIMITED UINT64_MAX
/* The memory for the program and for the buffers that have a fixed size. */
#define FIXED_BYTES (32 * MIB)
/* A server with this much memory can afford a long backlog. */
#define LARGE_SERVER_BYTES (2048 * MIB)

static uint64_t clamp(uint64_t bytes, uint64_t min, uint64_t max)
{
    if (bytes < min) {
        return min;
    }
    return bytes < max ? bytes : max;
}

static uint64_t key_or(uint64_t key, uint64_t derived)
{
    return key != 0 ? key : derived;
}

static uint64_t default_tree_limit(uint64_t total)
{
    return total > 4 * FIXED_BYTES ? (total - FIXED_BYTES) / 3 * 2 : total / 2;
}

/* The margin yields to a raised treeMemoryMax, as far as that is safe. */
static uint64_t margin_of(uint64_t total, uint64_t tree)
{
    uint64_t max = clamp(total / 16 * 3, 0, 384 * MIB);
    uint64_t min = clamp(max / 4, 24 * MIB, UNLIMITED);

    return max < min ? max
                     : clamp(tree < total ? (total - tree) / 2 : 0, min, max);
}

struct memory_budget memory_budget_get(const struct config *config)
{
    uint64_t total = key_or(config->memory_max, memory_usable());
    uint64_t tree = key_or(config->tree_memory_max, default_tree_limit(total));
    uint64_t margin = margin_of(total, tree);
    /* Even a small server must be able to send a reply of the maximum size. */
    uint64_t reply = config->reply_size_max + 4 * MIB;

    return (struct memory_budget){
        .total = total,
        .margin = margin,
        .tree = tree,
        .restore = clamp(tree + tree / 8, total / 4 * 3, total),
        .clients = key_or(config->client_memory_max,
                          clamp(total / 4, reply, UNLIMITED)),
        .clients_min = key_or(config->client_memory_max, margin / 3),
        .connections = clamp(total / 16, 0, margin / 3),
        .socket_send = total < 4 * LARGE_SERVER_BYTES ? total / 2048 : 0,
        .socket_receive = clamp(total / 8192, MIB / 64, MIB / 8),
        .http =
            key_or(config->http_memory_max, clamp(total / 8, reply, UNLIMITED)),
        .writes = clamp(total / 32, MIB, UNLIMITED),
        .backlog = total / (total < LARGE_SERVER_BYTES ? 32 : 8),
        .ahead = clamp(total / 32, MIB, 256 * MIB),
        .checkpoint = clamp(total / 64, 2 * MIB, 32 * MIB),
        .replay = config->replay_bytes_given
                      ? config->replay_bytes
                      : clamp(total / 32, MIB, config->replay_bytes),
        .missed_events = clamp(total / 64, MIB, 32 * MIB),
        .child_names = clamp(total / 256, MIB / 2, 16 * MIB),
        .free_blocks = clamp(total / 1024, 0, 4 * MIB),
        .history_index = clamp(total / 32, 4 * MIB, 64 * MIB),
        .history_queries = clamp(total / 64, 2 * MIB, 16 * MIB),
    };
}
