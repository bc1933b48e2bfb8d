/* Matches, measures and formats the results of find and du. */
#include "client-lib/admin/find_results.h"

#include <string.h>

#include "base/array_size.h"
#include "base/mem.h"

/* Approximate memory for a znode, excluding its name and its data. */
#define ZNODE_MEMORY 200

static const struct {
    const char *name;
    int32_t kind;
} kinds_known[] = {{"persistent", ZK_FIND_PERSISTENT},
                   {"ephemeral", ZK_FIND_EPHEMERAL},
                   {"container", ZK_FIND_CONTAINER},
                   {"ttl", ZK_FIND_TTL},
                   {"sequential", ZK_FIND_SEQUENTIAL}};
enum { KINDS_COUNT = ARRAY_SIZE(kinds_known) };

const char *found_kind_text(int32_t kind)
{
    for (size_t i = 0; i < KINDS_COUNT; i++) {
        if (kinds_known[i].kind == kind) {
            return kinds_known[i].name;
        }
    }
    return NULL;
}

bool found_kinds_parse(const char *text, int32_t *kinds)
{
    *kinds = 0;
    for (;;) {
        size_t len = strcspn(text, ","), i = 0;

        while (i < KINDS_COUNT &&
               (strlen(kinds_known[i].name) != len ||
                memcmp(kinds_known[i].name, text, len) != 0)) {
            i++;
        }
        if (i == KINDS_COUNT) {
            return false;
        }
        *kinds |= kinds_known[i].kind;
        if (text[len] == '\0') {
            return true;
        }
        text += len + 1;
    }
}

enum zk_find_kind found_kind_from_stat(const struct corral_stat *stat)
{
    return stat->ephemeral_owner != 0 ? ZK_FIND_EPHEMERAL : ZK_FIND_PERSISTENT;
}

bool find_request_matches_znode(const struct zk_find_request *request,
                                const char *path,
                                const struct corral_stat *stat,
                                struct slice data)
{
    const struct zk_stat seen = {
        .ctime = stat->ctime,
        .mtime = stat->mtime,
        .ephemeral_owner = (uint64_t)stat->ephemeral_owner,
        .data_length = stat->data_length,
        .num_children = stat->children_count,
    };

    return find_matches(request, slice_from_text(strrchr(path, '/') + 1),
                        found_kind_from_stat(stat), &seen) &&
           find_has_text(request, data);
}

struct found_sums found_size_of_znode(const char *path, int64_t bytes)
{
    const char *slash = strrchr(path, '/');

    return (struct found_sums){1, bytes,
                               (int64_t)strlen(slash != NULL ? slash + 1 : "")};
}

struct found_sums
found_size_of_reply_entry(const struct zk_find_request *request,
                          const struct corral_result *part)
{
    struct found_node node = found_node(part);

    if (request->depth < 0) {
        return found_size_of_znode(part->path, node.bytes);
    }
    return node.kind == ZK_FIND_NAME_BYTES
               ? (struct found_sums){.name_bytes = node.bytes}
               : (struct found_sums){node.nodes, node.bytes, 0};
}

void found_sums_add(struct found_sums *to, struct found_sums more)
{
    to->nodes += more.nodes;
    to->bytes += more.bytes;
    to->name_bytes += more.name_bytes;
}

int64_t found_estimate_memory(const struct found_sums *sums)
{
    return sums->bytes + sums->name_bytes + sums->nodes * ZNODE_MEMORY;
}

bool find_fall_back_to_listing(struct zk_find_request *request, int code)
{
    if (code != CORRAL_BAD_ARGUMENTS || request->walk != 0 ||
        (request->kinds & ZK_FIND_NAME_BYTES) == 0) {
        return false;
    }
    request->kinds &= ZK_FIND_ALL;
    request->depth = -1;
    return true;
}

void found_write_znode_json(struct json *json, int32_t kind,
                            const struct corral_stat *stat)
{
    json_text(json, "kind", found_kind_text(kind));
    json_stat(json, stat);
}

void found_write_totals_json(struct json *json, const struct found_sums *sums)
{
    json_int(json, "nodes", sums->nodes);
    json_int(json, "data_bytes", sums->bytes);
    json_int(json, "memory_bytes", found_estimate_memory(sums));
}

void found_write_summary_json(struct json *json,
                              const struct search_request *asked,
                              const struct found_totals *totals)
{
    if (asked->sums) {
        found_write_totals_json(json, &totals->found);
    } else {
        json_int(json, "nodes", totals->found.nodes);
    }
    json_int(json, "visited", totals->visited);
    json_int(json, "unreadable", totals->unreadable);
    if (totals->found.nodes >= asked->limit) {
        json_bool(json, "limited", true);
    }
}
