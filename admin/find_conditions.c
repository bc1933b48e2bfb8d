/* Maps each search condition to its field in a find request. */
#include "admin/find_conditions.h"

#include <string.h>

#include "admin/find_results.h"
#include "admin/session_list.h"
#include "base/clock.h"

#define FIELD(name) offsetof(struct zk_find_request, name)

const struct find_condition find_conditions[FIND_CONDITIONS] = {
    [FIND_BY_NAME] = {"name", FIND_PATTERN, FIELD(name)},
    [FIND_BY_TEXT] = {"text", FIND_TEXT, FIELD(text)},
    [FIND_BY_KIND] = {"kind", FIND_KINDS, FIELD(kinds)},
    [FIND_BY_OWNER] = {"owner", FIND_SESSION, FIELD(owner)},
    [FIND_BY_LARGER] = {"larger", FIND_NUMBER, FIELD(size_min)},
    [FIND_BY_SMALLER] = {"smaller", FIND_NUMBER, FIELD(size_max)},
    [FIND_BY_CHILDREN] = {"children", FIND_NUMBER, FIELD(children_min)},
    [FIND_BY_OLDER] = {"older", FIND_AGE, FIELD(created_to)},
    [FIND_BY_NEWER] = {"newer", FIND_AGE, FIELD(created_from)},
    [FIND_BY_UNCHANGED] = {"unchanged", FIND_AGE, FIELD(changed_to)},
    [FIND_BY_CHANGED_WITHIN] = {"changed_within", FIND_AGE,
                                FIELD(changed_from)},
};

const char *find_condition_set(const struct find_condition *condition,
                               struct zk_find_request *request,
                               const char *text, int64_t number)
{
    void *field = (char *)request + condition->offset;

    if (text == NULL) {
        return NULL;
    }
    switch (condition->type) {
        case FIND_PATTERN:
        case FIND_TEXT:
            if (condition->type == FIND_PATTERN &&
                strlen(text) > FIND_PATTERN_MAX) {
                return "is too long";
            }
            *(struct slice *)field = slice_from_text(text);
            return text[0] == '\0'
                       ? "must not be empty (omit it to match any value)"
                       : NULL;
        case FIND_KINDS:
            return found_kinds_parse(text, field)
                       ? NULL
                       : "must be a comma-separated list of persistent, "
                         "ephemeral, container, ttl and sequential";
        case FIND_SESSION:
            return session_id_parse(text, field)
                       ? NULL
                       : "must be a hexadecimal session ID";
        default:
            *(int64_t *)field =
                condition->type == FIND_AGE ? clock_wall_ms() - number : number;
            return NULL;
    }
}
