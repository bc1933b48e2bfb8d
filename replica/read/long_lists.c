/* Logs a warning before a list of children becomes too long for a reply. */
#include "replica/replica_internal.h"

void long_lists_init(struct replica *r)
{
    tree_set_long_list_threshold(r->tree,
                                 (size_t)r->config.reply_size_max / 4 * 3);
}

void long_lists_tick(struct replica *r)
{
    const struct znode *node;

    while ((node = tree_next_long_child_list(r->tree)) != NULL) {
        replica_log(r, REPLICA_WARN, "list_long",
                    "children=%zu bytes=%zu limit=%u key=replySizeMax path=%s",
                    znode_children_count(node),
                    tree_child_list_bytes(r->tree, node),
                    r->config.reply_size_max,
                    quote_for_log(r, znode_path(node, r->arena)));
    }
}
