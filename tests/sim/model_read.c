/* Checks the replies to reads of znodes, children and ACLs. */
#include "tests/sim/model_read.h"

#include <string.h>

#include "base/check.h"
#include "proto/history.h"

/* An upper bound for the fixed part of a reply or of a result in a multiRead.
 * Whether a reply within this distance of the size limit is rejected depends on
 * how the server builds the reply. */
#define OVERHEAD_MAX 100U
#define LENGTH_SIZE 4U
#define PART_HEADER_SIZE 9U

/* The check of one reply. */
struct read {
    const struct model_view *view;
    size_t size; /* the expected size of the body, apart from fixed fields */
    /* The size that the body can reach before a list fails at an unreadable
     * child. The server may stop at the size limit first. */
    size_t discarded_size;
    bool nested;  /* the request is a multiRead */
    bool differs; /* the body is wrong */
};

bool model_stat_matches(const struct model_state *state,
                        const struct zk_stat *stat)
{
    struct zk_stat own = model_stat(state);

    return own.czxid == stat->czxid && own.mzxid == stat->mzxid &&
           own.pzxid == stat->pzxid && own.ctime == stat->ctime &&
           own.mtime == stat->mtime && own.version == stat->version &&
           own.cversion == stat->cversion && own.aversion == stat->aversion &&
           own.ephemeral_owner == stat->ephemeral_owner &&
           own.data_length == stat->data_length &&
           own.num_children == stat->num_children;
}

bool model_value_matches(const struct model_state *state, struct slice value)
{
    return value.len == state->data_len && model_hash(value) == state->data &&
           (value.len > 0 || slice_is_absent(value) == (state->value == NULL));
}

const struct model_path *model_lookup(const struct model_view *view,
                                      struct slice path)
{
    return model_find(view->model, path.len == 0 ? SLICE_LITERAL("/") : path);
}

static const struct model_state *state_of(const struct model_view *view,
                                          struct slice path)
{
    return model_visible_state(view->model, model_lookup(view, path),
                               view->zxid);
}

static enum zk_code access_code(const struct model_view *view,
                                struct slice path,
                                const struct model_state *state,
                                enum zk_perm perm)
{
    if (slice_is_absent(path)) {
        return ZK_MARSHALLING_ERROR;
    }
    if (!model_fences_allow(view, path, ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    if (!state->exists) {
        return ZK_NO_NODE;
    }
    return model_acl_allows(view, state->acl, perm) ? ZK_OK : ZK_NO_AUTH;
}

enum zk_code model_read_code(const struct model_view *view, struct slice path)
{
    return access_code(view, path, state_of(view, path), ZK_PERM_READ);
}

static uint64_t hash_names(const struct slice *names, size_t count)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < count; i++) {
        sum += model_hash(names[i]);
    }
    return sum;
}

/* Returns the part of a digest ID that precedes the password hash. */
static struct slice user_name(struct slice scheme, struct slice id)
{
    const uint8_t *colon = id.len == 0 ? NULL : memchr(id.ptr, ':', id.len);

    return colon == NULL || !slice_equal_text(scheme, "digest")
               ? id
               : slice_make(id.ptr, (size_t)(colon - id.ptr));
}

/* ---- Operations. Each function returns the expected error code. It compares
 * the body of the reply unless `reply` is NULL, as it is for an error. */

static enum zk_code check_exists(struct read *read, struct slice path,
                                 const struct client_reply *reply)
{
    const struct model_state *state = state_of(read->view, path);
    enum zk_code code = access_code(read->view, path, state, ZK_PERM_READ);

    if (!read->nested && slice_equal_text(path, ZK_HISTORY_PROBE)) {
        /* The mzxid must not precede the last change to an ACL or to the
         * subtree ACLs. */
        const struct model *model = read->view->model;
        size_t count = model_txns_upto(model, read->view->zxid);
        const struct model_state *fences =
            model_state(model_fences(model), read->view->zxid);

        read->differs |=
            reply != NULL &&
            (reply->stat.mzxid > read->view->zxid ||
             (count > 0 &&
              reply->stat.mzxid < model_txn(model, count - 1)->acl_changed) ||
             (fences->sequence > 0 && reply->stat.mzxid < fences->pzxid));
        return ZK_OK;
    }
    if (code == ZK_NO_NODE && memchr(path.ptr, '\0', path.len) != NULL) {
        return ZK_BAD_ARGUMENTS;
    }
    read->differs |= reply != NULL && !model_stat_matches(state, &reply->stat);
    return code;
}

static enum zk_code check_data(struct read *read, struct slice path,
                               const struct client_reply *reply)
{
    const struct model_state *state = state_of(read->view, path);
    enum zk_code code = access_code(read->view, path, state, ZK_PERM_READ);

    read->size += code == ZK_OK ? LENGTH_SIZE + state->data_len : 0;
    read->differs |=
        reply != NULL && !(model_stat_matches(state, &reply->data.stat) &&
                           model_value_matches(state, reply->data.data));
    return code;
}

static enum zk_code check_children(struct read *read, struct slice path,
                                   const struct client_reply *reply)
{
    const struct model_state *state = state_of(read->view, path);
    enum zk_code code = access_code(read->view, path, state, ZK_PERM_READ);

    if (code == ZK_OK) {
        read->size += state->names_len +
                      (size_t)LENGTH_SIZE * (state->children_count + 1);
    }
    if (reply == NULL) {
        return code;
    }
    /* The replies to getChildren and getChildren2 both begin with the names. */
    read->differs |= reply->names.names_count != state->children_count ||
                     hash_names(reply->names.names, reply->names.names_count) !=
                         state->children ||
                     (reply->op == ZK_OP_GET_CHILDREN2 &&
                      !model_stat_matches(state, &reply->children2.stat));
    return code;
}

/* Compares the stats and the data in a reply to listWithData with those of the
 * children that the reply names. */
static bool details_match(const struct model_view *view,
                          const struct zk_list_request *request,
                          const struct zk_list_response *list)
{
    bool matches =
        list->stats_count == (request->with_stat ? list->names_count : 0) &&
        list->data_count == (request->with_data ? list->names_count : 0);
    struct buf path = {0};

    for (size_t i = 0; matches && i < list->names_count; i++) {
        const struct model_state *state;

        buf_clear(&path);
        if (request->path.len > 1) {
            buf_append(&path, request->path);
        }
        buf_append_text(&path, "/");
        buf_append(&path, list->names[i]);
        state = state_of(view, buf_bytes(&path));
        matches =
            (!request->with_stat ||
             model_stat_matches(state, &list->stats[i])) &&
            (!request->with_data || model_value_matches(state, list->data[i]));
    }
    buf_deinit(&path);
    return matches;
}

/* Checks a filteredList or a listWithData. */
static enum zk_code check_list(struct read *read,
                               const struct client_request *request,
                               const struct client_reply *reply)
{
    const struct model_view *view = read->view;
    const struct zk_list_request *list = &request->list;
    const struct model_path *parent = model_lookup(view, list->path),
                            *child = NULL;
    bool inspects =
        list->filter != ZK_LIST_ALL || list->with_stat || list->with_data;
    bool detailed = request->op == ZK_OP_LIST_WITH_DATA;
    enum zk_code code = model_read_code(view, list->path);
    size_t count = 0, size = detailed ? 3 * LENGTH_SIZE : LENGTH_SIZE;
    uint64_t sum = 0;

    if (list->filter > ZK_LIST_EPHEMERAL &&
        (slice_is_absent(list->path) ||
         model_fences_allow(view, list->path, ZK_PERM_READ))) {
        return ZK_BAD_ARGUMENTS;
    }
    if (code != ZK_OK) {
        return code;
    }
    while ((child = model_next_child(parent, child, view->zxid)) != NULL) {
        const struct model_state *state =
            model_visible_state(view->model, child, view->zxid);
        bool ephemeral = zk_owner_kind(state->owner) == ZK_NODE_EPHEMERAL;

        if (inspects &&
            access_code(view, child->path, state, ZK_PERM_READ) != ZK_OK) {
            code = ZK_NO_AUTH;
        } else if (list->filter == ZK_LIST_ALL ||
                   ephemeral == (list->filter == ZK_LIST_EPHEMERAL)) {
            count++;
            sum += child->name_hash;
            size += LENGTH_SIZE + child->name.len +
                    (list->with_stat ? ZK_STAT_SIZE : 0U) +
                    (list->with_data ? LENGTH_SIZE + state->data_len : 0);
        }
    }
    if (code != ZK_OK) {
        read->discarded_size =
            max_size(read->discarded_size, read->size + size);
        return code;
    }
    read->size += size;
    /* Both replies begin with the names and the stat of the parent. */
    read->differs |=
        reply != NULL &&
        (reply->list.names_count != count ||
         hash_names(reply->list.names, count) != sum ||
         !model_stat_matches(state_of(view, list->path), &reply->list.stat) ||
         (detailed && !details_match(view, list, &reply->list)));
    return ZK_OK;
}

static bool has_child(const struct model_view *view,
                      const struct model_path *parent, struct slice name)
{
    const struct model_path *child = NULL;

    while ((child = model_next_child(parent, child, view->zxid)) != NULL) {
        if (slice_equal(child->name, name)) {
            return true;
        }
    }
    return false;
}

/* A page must be sorted, and must contain every child from request->after to
 * the last name on the page. If `locks` is not NULL, the page omits the names
 * of that znode's children, and reports only whether any names are left. */
static bool page_matches(const struct model_view *view,
                         const struct zk_page_request *request,
                         const struct model_path *locks,
                         const struct zk_page_response *page)
{
    const struct model_path *parent = model_lookup(view, request->path);
    const struct model_path *child = NULL;
    struct slice last = request->after;
    uint64_t sum = 0;
    int32_t left = 0;

    for (size_t i = 0; i < page->names_count; i++) {
        if (slice_compare(last, page->names[i]) >= 0) {
            return false;
        }
        last = page->names[i];
    }
    while ((child = model_next_child(parent, child, view->zxid)) != NULL) {
        if (locks != NULL && has_child(view, locks, child->name)) {
            continue;
        }
        if (slice_compare(child->name, last) > 0) {
            left++;
        } else if (slice_compare(child->name, request->after) > 0) {
            sum += child->name_hash;
        }
    }
    return sum == hash_names(page->names, page->names_count) &&
           (locks == NULL ? left == page->left
                          : (left > 0) == (page->left > 0)) &&
           (left == 0 || page->names_count > 0) &&
           model_stat_matches(state_of(view, request->path), &page->stat);
}

static bool entry_matches(const struct zk_acl *own, const struct zk_acl *shown,
                          bool masked)
{
    struct slice user = user_name(own->id.scheme, own->id.id);

    if (own->perms != shown->perms ||
        !slice_equal(own->id.scheme, shown->id.scheme)) {
        return false;
    }
    if (!masked || user.len == own->id.id.len) {
        return slice_equal(own->id.id, shown->id.id);
    }
    return slice_starts_with(shown->id.id, user) &&
           slice_equal_text(slice_after(shown->id.id, user.len), ":x");
}

/* Compares the ACL in a reply with that of a znode that the client may read.
 * `shown` is NULL for an error. Only ADMIN permission reveals the hashes. */
static void compare_acl(struct read *read, struct slice path,
                        const struct model_acl *shown)
{
    const struct model_view *view = read->view;
    const struct model_acl *acl = state_of(view, path)->acl;
    bool masked = !model_acl_allows(view, acl, ZK_PERM_ADMIN) ||
                  !model_fences_allow(view, path, ZK_PERM_ADMIN);

    read->differs |= shown != NULL && shown->count != acl->count;
    for (size_t i = 0; i < acl->count && !read->differs; i++) {
        const struct zk_acl *own = &acl->entries[i];
        size_t user_len = user_name(own->id.scheme, own->id.id).len;

        read->size += (size_t)3 * LENGTH_SIZE + own->id.scheme.len +
                      (masked && user_len < own->id.id.len ? user_len + 2
                                                           : own->id.id.len);
        read->differs =
            shown != NULL && !entry_matches(own, &shown->entries[i], masked);
    }
}

static enum zk_code check_acl(struct read *read, struct slice path,
                              const struct client_reply *reply)
{
    const struct model_state *state = state_of(read->view, path);
    enum zk_code code = access_code(read->view, path, state, ZK_PERM_ADMIN);

    if (code != ZK_OK) {
        code = access_code(read->view, path, state, ZK_PERM_READ);
    }
    if (code != ZK_OK) {
        return code;
    }
    read->differs =
        reply != NULL && !model_stat_matches(state, &reply->acl.stat);
    compare_acl(read, path,
                reply == NULL ? NULL
                              : &(struct model_acl){reply->acl.acl,
                                                    reply->acl.acl_count});
    return ZK_OK;
}

static enum zk_code check_znode(struct read *read, struct slice path,
                                const struct client_reply *reply)
{
    const struct zk_znode_response *znode =
        reply == NULL ? NULL : &reply->znode;
    const struct model_state *state = state_of(read->view, path);
    enum zk_code code = access_code(read->view, path, state, ZK_PERM_READ);

    if (code != ZK_OK) {
        return code;
    }
    read->size += LENGTH_SIZE + state->data_len;
    read->differs =
        znode != NULL &&
        (!model_stat_matches(state, &znode->stat) ||
         !model_value_matches(state, znode->data) ||
         znode->fence_depth != model_fence_depth(read->view, path) ||
         znode->owner != state->owner || znode->sequence != state->sequence);
    compare_acl(read, path,
                znode == NULL
                    ? NULL
                    : &(struct model_acl){znode->acl, znode->acl_count});
    return ZK_OK;
}

static enum zk_code check_ephemerals(struct read *read, struct slice prefix,
                                     const struct client_reply *reply)
{
    const struct model_view *view = read->view;
    const struct model_session *session =
        model_session(view->model, view->session_id);
    uint64_t sum = 0;
    size_t count = 0;

    if (slice_trim(prefix).len == 0) {
        prefix.len = 0;
    }
    for (size_t i = 0; session != NULL && i < session->ephemerals_count; i++) {
        const struct model_ephemeral *ephemeral = &session->ephemerals[i];
        struct slice path = ephemeral->node->path;

        if (ephemeral->created <= view->zxid &&
            ephemeral->deleted > view->zxid &&
            slice_starts_with(path, prefix) &&
            model_fences_allow(view, path, ZK_PERM_READ)) {
            sum += model_hash(path);
            count++;
            read->size += LENGTH_SIZE + path.len;
        }
    }
    read->differs =
        reply != NULL &&
        (reply->names.names_count != count ||
         hash_names(reply->names.names, reply->names.names_count) != sum);
    return ZK_OK;
}

/* Counts descendants. A znode hidden by a subtree ACL is counted because the
 * parent lists it, but the znodes below the hidden znode are not counted. */
static int32_t count_descendants(const struct model_view *view,
                                 const struct model_path *node)
{
    const struct model_path *child = NULL;
    int32_t count = 0;

    while ((child = model_next_child(node, child, view->zxid)) != NULL) {
        count++;
        if (model_state(child, view->zxid)->children_count > 0 &&
            model_fences_allow(view, child->path, ZK_PERM_READ)) {
            count += count_descendants(view, child);
        }
    }
    return count;
}

/* Checks an operation that is valid both alone and in a multiRead. */
static enum zk_code check_part(struct read *read,
                               const struct client_request *request,
                               const struct client_reply *reply)
{
    struct slice path = request->path.path;

    switch ((int)request->op) {
        case ZK_OP_EXISTS:
            return check_exists(read, path, reply);
        case ZK_OP_GET_DATA:
            return check_data(read, path, reply);
        case ZK_OP_GET_CHILDREN:
        case ZK_OP_GET_CHILDREN2:
            return check_children(read, path, reply);
        case ZK_OP_FILTERED_LIST:
        case ZK_OP_LIST_WITH_DATA:
            return check_list(read, request, reply);
        default:
            UNREACHABLE(); /* The model lacks a rule for this read. */
    }
}

static enum zk_code check_multi_read(struct read *read,
                                     const struct client_request *request,
                                     const struct client_reply *reply)
{
    if (reply != NULL && reply->multi.count != request->multi.count) {
        read->differs = true;
        return ZK_OK;
    }
    for (size_t i = 0; i < request->multi.count; i++) {
        const struct client_request *op = &request->multi.ops[i];
        const struct client_reply *part =
            reply == NULL ? NULL : &reply->multi.parts[i];
        const struct client_reply *body =
            part != NULL && part->op == op->op && part->code == ZK_OK ? part
                                                                      : NULL;
        enum zk_code code = check_part(read, op, body);
        /* In Keeper mode, a failed operation keeps its type and has no body. */
        enum zk_op type =
            code == ZK_OK || read->view->keeper ? op->op : ZK_OP_ERROR;

        read->size += PART_HEADER_SIZE;
        if (type == ZK_OP_ERROR) {
            read->size += LENGTH_SIZE;
        } else if (code == ZK_OK && type != ZK_OP_GET_CHILDREN) {
            read->size += ZK_STAT_SIZE;
        }
        read->differs |=
            part != NULL && (part->code != code || part->op != type);
    }
    return ZK_OK;
}

static bool identities_match(const struct model_view *view,
                             const struct zk_who_am_i_response *response)
{
    for (size_t i = 0; i < min_size(view->ids_count, response->infos_count);
         i++) {
        const struct zk_auth *id = &view->ids[i];

        if (!slice_equal(response->infos[i].scheme, id->scheme) ||
            !slice_equal(response->infos[i].user,
                         user_name(id->scheme, id->id))) {
            return false;
        }
    }
    return response->infos_count == view->ids_count;
}

static enum zk_code check_first_children(
    struct read *read, const struct zk_first_children_request *request,
    const struct model_path *locks, const struct client_reply *reply)
{
    struct zk_page_request first_page = {.path = request->path};

    if (request->count < 1 || request->count > ZK_FIRST_CHILDREN_MAX) {
        return slice_is_absent(request->path) ||
                       model_fences_allow(read->view, request->path,
                                          ZK_PERM_READ)
                   ? ZK_BAD_ARGUMENTS
                   : ZK_NO_AUTH;
    }
    read->differs =
        reply != NULL &&
        (reply->page.names_count > (size_t)request->count ||
         !page_matches(read->view, &first_page, locks, &reply->page));
    return model_read_code(read->view, request->path);
}

/* The order of the children is unspecified, so the model checks only that the
 * sample consists of enough distinct children. */
static enum zk_code check_sample(struct read *read,
                                 const struct zk_sample_request *request,
                                 const struct client_reply *reply)
{
    enum zk_code code = model_read_code(read->view, request->path);
    const struct model_path *child = NULL;
    size_t children = 0, found = 0;

    if (code != ZK_OK || request->count < 0) {
        return code != ZK_OK ? code : ZK_BAD_ARGUMENTS;
    }
    if (reply == NULL) {
        return ZK_OK;
    }
    while ((child = model_next_child(model_lookup(read->view, request->path),
                                     child, read->view->zxid)) != NULL) {
        for (size_t i = 0; i < reply->page.names_count; i++) {
            if (slice_equal(reply->page.names[i], child->name)) {
                found++;
                break;
            }
        }
        children++;
    }
    read->differs = found != reply->page.names_count ||
                    found < min_size(children, 2 * (size_t)request->count) ||
                    found > 2 * (size_t)request->count + 2 ||
                    (size_t)reply->page.left != children - found ||
                    !model_stat_matches(state_of(read->view, request->path),
                                        &reply->page.stat);
    return ZK_OK;
}

/* The client must be able to read both QUEUE/entries and QUEUE/taken. */
static enum zk_code
check_unlocked_entries(struct read *read,
                       const struct zk_first_children_request *request,
                       const struct client_reply *reply)
{
    enum zk_code code = check_first_children(read, request, NULL, NULL);
    struct slice path = request->path, name = SLICE_LITERAL("/entries");
    struct buf taken = {0};

    if (code != ZK_OK) {
        return code;
    }
    if (path.len < name.len || path.len > ZK_ENTRIES_PATH_MAX ||
        !slice_equal(slice_after(path, path.len - name.len), name)) {
        return ZK_BAD_ARGUMENTS;
    }
    buf_append(&taken, slice_make(path.ptr, path.len - name.len));
    buf_append(&taken, SLICE_LITERAL("/taken"));
    code = model_read_code(read->view, buf_bytes(&taken));
    if (code == ZK_OK) {
        code = check_first_children(
            read, request, model_lookup(read->view, buf_bytes(&taken)), reply);
    }
    buf_deinit(&taken);
    return code;
}

static enum zk_code check_operation(struct read *read,
                                    const struct client_request *request,
                                    const struct client_reply *reply)
{
    const struct model_view *view = read->view;
    struct slice path = request->path.path;

    switch ((int)request->op) {
        case ZK_OP_GET_ACL:
            return check_acl(read, path, reply);
        case ZK_OP_GET_ZNODE:
            return check_znode(read, path, reply);
        case ZK_OP_GET_EPHEMERALS:
            return check_ephemerals(read, path, reply);
        case ZK_OP_MULTI_READ:
            return check_multi_read(read, request, reply);
        case ZK_OP_CHILDREN_PAGE:
            read->differs = reply != NULL && !page_matches(view, &request->page,
                                                           NULL, &reply->page);
            return model_read_code(view, path);
        case ZK_OP_FIRST_CHILDREN:
            return check_first_children(read, &request->first_children, NULL,
                                        reply);
        case ZK_OP_UNLOCKED_ENTRIES:
            return check_unlocked_entries(read, &request->first_children,
                                          reply);
        case ZK_OP_CHILDREN_SAMPLE:
            return check_sample(read, &request->sample, reply);
        case ZK_OP_GET_ALL_CHILDREN_NUMBER:
            read->differs =
                reply != NULL &&
                reply->value.value !=
                    count_descendants(view, model_lookup(view, path));
            return model_read_code(view, path);
        case ZK_OP_WHO_AM_I:
            read->differs =
                reply != NULL && !identities_match(view, &reply->infos);
            return ZK_OK;
        default:
            return check_part(read, request, reply);
    }
}

const char *model_check_read(const struct model_view *view,
                             const struct client_request *request,
                             const struct client_reply *reply)
{
    struct read read = {.view = view,
                        .nested = request->op == ZK_OP_MULTI_READ};
    size_t max = view->keeper && request->op == ZK_OP_MULTI_READ
                     ? FEATURES_KEEPER_REPLY_MAX
                     : features_reply_size_max(view->features);
    enum zk_code code =
        check_operation(&read, request, reply->code == ZK_OK ? reply : NULL);
    enum zk_code too_large = view->keeper ? ZK_BAD_ARGUMENTS
                             : request->op == ZK_OP_MULTI_READ
                                 ? ZK_CONNECTION_LOSS
                                 : ZK_MARSHALLING_ERROR;

    if (reply->code == too_large &&
        max_size(code == ZK_OK ? read.size : 0, read.discarded_size) +
                OVERHEAD_MAX >
            max) {
        return NULL;
    }
    if (reply->code != code) {
        return "the error code differs from the model";
    }
    if (code == ZK_OK && read.size > max) {
        return "the reply exceeds the size limit";
    }
    return read.differs ? "the result differs from the model" : NULL;
}
