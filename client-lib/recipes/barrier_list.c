/* Sorts the children of a double barrier into this member's znode, `ready` and
 * the other members. */
#include "client-lib/recipes/barrier_list.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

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
