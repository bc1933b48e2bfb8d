/* Totals and formats the results of find and du. */
#include "admin/find_results.h"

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

struct du_row *du_table_append(struct du_table *table, struct slice path)
{
    struct du_row *row = mem_zalloc(sizeof(*row) + path.len + 1);

    memcpy(row->path, path.ptr, path.len);
    table->rows = mem_grow(table->rows, &table->capacity, table->count + 1,
                           sizeof(struct du_row *));
    table->rows[table->count++] = row;
    return row;
}

static struct du_row *find_or_append_row(struct du_table *table,
                                         struct slice path)
{
    struct map_link *link = map_find_bytes(&table->by_path, path);
    struct du_row *row;

    if (link != NULL) {
        return MAP_ENTRY(link, struct du_row, link);
    }
    row = du_table_append(table, path);
    map_add_bytes(&table->by_path, &row->link, slice_make(row->path, path.len));
    return row;
}

void du_table_add(struct du_table *table, const char *root, int64_t depth_min,
                  int64_t depth_max, const struct found *found)
{
    size_t end = strcmp(root, "/") == 0 ? 0 : strlen(root);

    for (int64_t depth = 0; depth <= depth_max; depth++) {
        struct slice path =
            end == 0 ? SLICE_LITERAL("/") : slice_make(found->path, end);

        if (depth >= depth_min) {
            found_sums_add(&find_or_append_row(table, path)->size, found->size);
        }
        if (found->path[end] == '\0' || found->path[end + 1] == '\0') {
            break;
        }
        end += 1 + strcspn(found->path + end + 1, "/");
    }
}

void du_table_init(struct du_table *table)
{
    *table = (struct du_table){0};
    map_init(&table->by_path, 0);
}

void du_table_deinit(struct du_table *table)
{
    for (size_t i = 0; i < table->count; i++) {
        mem_free(table->rows[i]);
    }
    mem_free(table->rows);
    map_deinit(&table->by_path);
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
