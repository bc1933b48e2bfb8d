/* Matches the znodes in a lock's wait queue with their sessions, and writes
 * them as JSON. */
#include "admin/lock_queue.h"

#include "base/clock.h"
#include "admin/json.h"

int64_t lock_queue_node_age_ms(const struct corral_result *node)
{
    int64_t age;

    if (node->stat == NULL) {
        return SESSION_UNKNOWN;
    }
    age = clock_wall_ms() - node->stat->ctime;
    /* The age can be negative if the leader's clock is ahead of the local
     * clock. */
    return age < 0 ? 0 : age;
}

const struct listed_session *
lock_queue_find_session(const struct corral_result *node,
                        const struct session_list *list)
{
    for (size_t i = 0; list != NULL && i < list->count; i++) {
        if (node->stat != NULL &&
            list->items[i].id == node->stat->ephemeral_owner) {
            return &list->items[i];
        }
    }
    return NULL;
}

void lock_queue_write_znode_json(const struct corral_result *node,
                                 const struct listed_session *session,
                                 struct json *json)
{
    const struct corral_stat *stat = node->stat;

    json_text(json, "path", node->path);
    json_bool(json, "holds", node->number != 0);
    if (stat == NULL || stat->ephemeral_owner == 0) {
        json_null(json, "session");
    } else {
        json_hex(json, "session", stat->ephemeral_owner);
    }
    if (stat == NULL) {
        json_null(json, "age_ms");
    } else {
        json_int(json, "age_ms", lock_queue_node_age_ms(node));
    }
    listed_session_write_client_json(session, json);
}
