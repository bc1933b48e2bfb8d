/* Sorts the children of a double barrier into this member's znode, `ready` and
 * the other members, and selects the members of a round. */
#include "client-lib/recipes/barrier_list.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

/* The data of `ready` is "round:ZXID:ADMITTER:LAST". The data selects the
 * member named ADMITTER, and the members that existed at ZXID and whose names
 * sort no later than LAST. The size of the data is thus independent of the
 * number of members. */
#define ROUND_PREFIX "round:"
enum {
    ZXID_AT = sizeof(ROUND_PREFIX) - 1,
    ADMITTER_AT = ZXID_AT + 16 + 1,
    LAST_AT = ADMITTER_AT + RECIPE_ID_SIZE
};

void barrier_list_clear(struct barrier_list *list)
{
    corral_result_free(list->result);
    mem_free(list->others);
    *list = (struct barrier_list){0};
}

static bool contains(const struct barrier_list *list, const char *name)
{
    return bsearch(&name, list->others, list->others_count, sizeof(name),
                   text_compare_elements) != NULL;
}

void barrier_list_update(struct barrier_list *list,
                         const struct corral_result *result,
                         const char *own_path, bool ignore_new)
{
    struct barrier_list next = {
        .result = result_copy(result),
        .no_others = true,
        .others = MEM_ARRAY(const char *, result->names_count + 1)};
    const char *own = own_path == NULL ? "" : recipe_basename(own_path);

    for (size_t i = 0; i < next.result->names_count; i++) {
        const char *name = next.result->names[i];

        if (strcmp(name, "ready") == 0) {
            next.has_ready = true;
        } else if (strcmp(name, own) == 0) {
            next.has_node = true;
        } else {
            next.no_others = false;
            if (!ignore_new || list->result == NULL || contains(list, name)) {
                next.others[next.others_count++] = name;
            }
        }
    }
    qsort(next.others, next.others_count, sizeof(*next.others),
          text_compare_elements);
    barrier_list_clear(list);
    *list = next;
}

char *barrier_list_describe_round(const struct barrier_list *list,
                                  const char *own_path, size_t count)
{
    const char *last = count > 1 ? list->others[count - 2] : "";
    size_t size = LAST_AT + strlen(last) + 1;
    char *text = mem_alloc(size);

    (void)snprintf(text, size, ROUND_PREFIX "%016" PRIx64 ":%s:%s",
                   (uint64_t)list->result->stat->pzxid,
                   recipe_basename(own_path), last);
    return text;
}

int64_t barrier_round_max_czxid(const struct corral_result *ready,
                                const char *own_path)
{
    const char *own = recipe_basename(own_path);
    int64_t czxid = 0;
    char *text;

    if (ready->data_len < LAST_AT ||
        memcmp(ready->data, ROUND_PREFIX, ZXID_AT) != 0) {
        return INT64_MAX;
    }
    text = recipe_copy_bytes(ready->data, ready->data_len);
    text[ready->data_len] = '\0';
    if (strncmp(own, text + ADMITTER_AT, RECIPE_ID_SIZE - 1) == 0 ||
        strcmp(own, text + LAST_AT) <= 0) {
        czxid = strtoll(text + ZXID_AT, NULL, 16);
    }
    mem_free(text);
    return czxid;
}
