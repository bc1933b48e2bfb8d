/* Checks the replies to find. The server chooses the order and the size of the
 * pages, so the model checks each entry and the totals of a complete walk. */
#include "proto/find.h"
#include "proto/path.h"
#include "tests/sim/model_read.h"

/* A walk over the model's tree. */
struct search {
    const struct model_view *view;
    const struct zk_find_request *request;
    struct model_find_totals totals;
    bool inexact; /* the model has not kept a value that must be searched */
};

static enum zk_find_kind kind_of(const struct model_state *state)
{
    static const enum zk_find_kind kinds[] = {
        [ZK_NODE_PERSISTENT] = ZK_FIND_PERSISTENT,
        [ZK_NODE_EPHEMERAL] = ZK_FIND_EPHEMERAL,
        [ZK_NODE_CONTAINER] = ZK_FIND_CONTAINER,
        [ZK_NODE_TTL] = ZK_FIND_TTL};

    return kinds[zk_owner_kind(state->owner)];
}

static bool is_readable(const struct model_view *view, struct slice path,
                        const struct model_state *state)
{
    return model_acl_allows(view, state->acl, ZK_PERM_READ) &&
           model_fences_allow(view, path, ZK_PERM_READ);
}

static bool matches(struct search *search, const struct model_path *node,
                    const struct model_state *state, bool readable)
{
    struct zk_stat stat = model_stat(state);

    if (!find_matches(search->request, node->name, kind_of(state),
                      readable ? &stat : NULL)) {
        return false;
    }
    if (state->data_len > MODEL_VALUE_MAX) {
        search->inexact |= search->request->text.len > 0;
        return true;
    }
    return find_has_text(search->request,
                         slice_make(state->value, state->data_len));
}

/* Adds a subtree to the totals. `group` is the ancestor whose entry sums up the
 * matches below the requested depth. */
static void visit(struct search *search, const struct model_path *node,
                  const struct model_path *group, int32_t depth)
{
    const struct model_view *view = search->view;
    const struct model_state *state =
        model_visible_state(view->model, node, view->zxid);
    struct model_find_totals *totals = &search->totals;
    bool readable = is_readable(view, node->path, state);
    const struct model_path *child = NULL;

    if (search->request->depth < 0 || depth <= search->request->depth) {
        group = node;
    }
    totals->visited++;
    totals->unreadable += !readable;
    if (matches(search, node, state, readable)) {
        totals->matches++;
        totals->bytes += readable ? state->data_len : 0;
        totals->paths += model_hash(group->path);
        if ((search->request->kinds & ZK_FIND_NAME_BYTES) != 0) {
            totals->name_bytes += (int64_t)node->name.len;
        }
    }
    while (readable &&
           (child = model_next_child(node, child, view->zxid)) != NULL) {
        visit(search, child, group, depth + 1);
    }
}

static bool entry_is_correct(const struct model_view *view,
                             const struct zk_found *found)
{
    const struct model_state *state = model_view_state(view, found->path);

    if (!state->exists) {
        return false;
    }
    if (!is_readable(view, found->path, state)) {
        return found->kind == 0 &&
               model_stat_matches(&(struct model_state){0}, &found->stat);
    }
    return found->kind == (int32_t)kind_of(state) &&
           model_stat_matches(state, &found->stat);
}

static bool add_page(const struct model_view *view,
                     const struct zk_find_response *page,
                     struct model_find_totals *totals)
{
    totals->visited += page->visited;
    totals->unreadable += page->unreadable;
    for (size_t i = 0; i < page->nodes_count; i++) {
        const struct zk_found *found = &page->nodes[i];

        if (found->kind == ZK_FIND_NAME_BYTES) {
            totals->name_bytes += found->bytes;
            continue;
        }
        if (!entry_is_correct(view, found)) {
            return false;
        }
        totals->matches += found->nodes;
        totals->bytes += found->bytes;
        totals->paths += (uint64_t)found->nodes * model_hash(found->path);
    }
    return true;
}

/* Returns true if every page of the walk saw the same subtree with the same
 * permissions. */
static bool walk_was_stable(const struct model_view *view,
                            const struct model_path *top,
                            const struct model_walk *walk)
{
    if (walk->ids_count != view->ids_count) {
        return false;
    }
    return walk->zxid == view->zxid ||
           (top->path.len > 1 &&
            !path_is_within(top->path, SLICE_LITERAL("/zookeeper")) &&
            model_state(top, view->zxid)->zxid <= walk->zxid &&
            model_state(model_fences(view->model), view->zxid)->zxid <=
                walk->zxid);
}

static bool totals_are_correct(const struct model_view *view,
                               const struct zk_find_request *request,
                               const struct model_walk *walk)
{
    const struct model_path *top = model_lookup(view, request->path);
    struct search search = {.view = view, .request = request};
    const struct model_find_totals *own = &search.totals, *got = &walk->totals;

    if (top == NULL || !walk_was_stable(view, top, walk)) {
        return true;
    }
    visit(&search, top, top, 0);
    return own->visited == got->visited && own->unreadable == got->unreadable &&
           (search.inexact ||
            (own->matches == got->matches && own->bytes == got->bytes &&
             own->paths == got->paths && own->name_bytes == got->name_bytes));
}

const char *model_check_find(const struct model_view *view,
                             const struct zk_find_request *request,
                             const struct client_reply *reply,
                             struct model_walk *walk)
{
    bool begins = request->walk == 0 || request->walk == FIND_WALK_WAITS;
    enum zk_code code;

    if (!slice_is_absent(request->path) &&
        !model_fences_allow(view, request->path, ZK_PERM_READ)) {
        code = ZK_NO_AUTH;
    } else if (!find_request_valid(request)) {
        code = ZK_BAD_ARGUMENTS;
    } else if (begins) {
        code = model_read_code(view, request->path);
    } else {
        /* The server may abandon a walk at any time. */
        code = reply->code == ZK_OK ? ZK_OK : ZK_OPERATION_TIMEOUT;
    }
    if (reply->code != code) {
        return "the error code differs from the model";
    }
    if (code != ZK_OK) {
        return NULL;
    }
    if (begins) {
        *walk = (struct model_walk){.zxid = view->zxid,
                                    .ids_count = view->ids_count};
    }
    walk->id = reply->find.walk;
    if (!add_page(view, &reply->find, &walk->totals)) {
        return "an entry differs from the model";
    }
    return reply->find.walk != 0 || totals_are_correct(view, request, walk)
               ? NULL
               : "the totals of the walk differ from the model";
}
