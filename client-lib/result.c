/* Converts a server's reply into the struct corral_result that callbacks
 * receive. */
#include "client-lib/result.h"

#include "client-lib/find_nodes.h"

/* Restores the code of a write that was rejected because disk space or memory
 * is low. Corral sends SYSTEM_ERROR for the sake of clients that do not know
 * QUOTA_EXCEEDED, and ZooKeeper never sends SYSTEM_ERROR. */
static int code_of_write(int32_t code)
{
    return code == ZK_SYSTEM_ERROR ? CORRAL_QUOTA_EXCEEDED : code;
}

/* Converts the per-operation results of a multi. A failed write multi reports
 * errors only in these results, so the first error becomes the code of the
 * whole multi. */
static void convert_multi_results(const struct client_reply *reply,
                                  size_t chroot_len, struct arena *arena,
                                  struct corral_result *result)
{
    size_t count = reply->multi.count;
    struct corral_result *parts = ARENA_NEW(arena, struct corral_result, count);

    for (size_t i = 0; i < count; i++) {
        result_from_reply(&reply->multi.parts[i], chroot_len, arena, &parts[i]);
        if (reply->op != ZK_OP_MULTI) {
            continue;
        }
        parts[i].code = code_of_write(parts[i].code);
        if (result->code == CORRAL_OK) {
            result->code = parts[i].code;
        }
    }
    result->parts = parts;
    result->parts_count = count;
}

const char *result_copy_string(struct slice text, struct arena *arena)
{
    char *copy = ARENA_NEW(arena, char, text.len + 1);

    if (text.len > 0) {
        memcpy(copy, text.ptr, text.len);
    }
    copy[text.len] = '\0';
    return copy;
}

/* Removes the chroot from path. Returns a path outside the chroot unchanged. */
static struct slice strip_chroot(struct slice path, size_t chroot_len)
{
    if (chroot_len == 0 || path.len < chroot_len) {
        return path;
    }
    if (path.len == chroot_len) {
        return SLICE_LITERAL("/");
    }
    return path.ptr[chroot_len] == '/' ? slice_after(path, chroot_len) : path;
}

const char *result_convert_path(struct slice path, size_t chroot_len,
                                struct arena *arena)
{
    return result_copy_string(strip_chroot(path, chroot_len), arena);
}

struct corral_stat result_convert_stat(const struct zk_stat *stat)
{
    return (struct corral_stat){
        .czxid = (int64_t)stat->czxid,
        .mzxid = (int64_t)stat->mzxid,
        .ctime = stat->ctime,
        .mtime = stat->mtime,
        .version = stat->version,
        .cversion = stat->cversion,
        .aversion = stat->aversion,
        .ephemeral_owner = (int64_t)stat->ephemeral_owner,
        .data_length = stat->data_length,
        .children_count = stat->num_children,
        .pzxid = (int64_t)stat->pzxid,
    };
}

static const struct corral_stat *copy_stat(const struct zk_stat *stat,
                                           struct arena *arena)
{
    struct corral_stat *copy = ARENA_NEW(arena, struct corral_stat, 1);

    *copy = result_convert_stat(stat);
    return copy;
}

static void set_result_data(struct slice data, struct corral_result *result)
{
    result->data = data.ptr;
    result->data_len = data.len;
}

static void set_result_names(const struct slice *names, size_t count,
                             struct arena *arena, struct corral_result *result)
{
    const char **texts = ARENA_NEW(arena, const char *, count);

    for (size_t i = 0; i < count; i++) {
        texts[i] = result_copy_string(names[i], arena);
    }
    result->names = texts;
    result->names_count = count;
}

/* Converts the paths of a getEphemerals reply, dropping those outside the
 * chroot. The server matches string prefixes, so for the chroot "/a" it also
 * returns paths below "/ab". */
static void convert_ephemeral_paths(const struct zk_strings_response *paths,
                                    size_t chroot_len, struct arena *arena,
                                    struct corral_result *result)
{
    struct slice *inside = ARENA_NEW(arena, struct slice, paths->names_count);
    size_t count = 0;

    for (size_t i = 0; i < paths->names_count; i++) {
        struct slice path = paths->names[i];

        if (chroot_len == 0 || path.len == chroot_len ||
            (path.len > chroot_len && path.ptr[chroot_len] == '/')) {
            inside[count++] = strip_chroot(path, chroot_len);
        }
    }
    set_result_names(inside, count, arena, result);
}

const struct corral_acl *result_convert_acl(const struct zk_acl *acl,
                                            size_t count, struct arena *arena)
{
    struct corral_acl *items = ARENA_NEW(arena, struct corral_acl, count);

    for (size_t i = 0; i < count; i++) {
        items[i] = (struct corral_acl){
            .perms = acl[i].perms,
            .scheme = result_copy_string(acl[i].id.scheme, arena),
            .id = result_copy_string(acl[i].id.id, arena),
        };
    }
    return items;
}

static void convert_whoami_reply(const struct zk_who_am_i_response *infos,
                                 struct arena *arena,
                                 struct corral_result *result)
{
    struct corral_acl *items =
        ARENA_NEW(arena, struct corral_acl, infos->infos_count);

    for (size_t i = 0; i < infos->infos_count; i++) {
        items[i] = (struct corral_acl){
            .scheme = result_copy_string(infos->infos[i].scheme, arena),
            .id = result_copy_string(infos->infos[i].user, arena),
        };
    }
    result->acl = items;
    result->acl_count = infos->infos_count;
}

static const void *copy_to_arena(const void *record, size_t size,
                                 struct arena *arena)
{
    return arena_copy(arena, slice_make(record, size)).ptr;
}

static void convert_find_reply(const struct zk_find_response *found,
                               size_t chroot_len, struct arena *arena,
                               struct corral_result *result)
{
    const struct found_page page = {found->walk, found->visited,
                                    found->unreadable};
    struct corral_result *parts =
        ARENA_NEW(arena, struct corral_result, found->nodes_count);

    for (size_t i = 0; i < found->nodes_count; i++) {
        const struct zk_found *from = &found->nodes[i];
        const struct found_node node = {from->kind, from->nodes, from->bytes};

        parts[i] = (struct corral_result){
            .path = result_convert_path(from->path, chroot_len, arena),
            .stat = from->kind == 0 ? NULL : copy_stat(&from->stat, arena),
            .data = copy_to_arena(&node, sizeof(node), arena),
            .data_len = sizeof(node),
        };
    }
    result->parts = parts;
    result->parts_count = found->nodes_count;
    result->data = copy_to_arena(&page, sizeof(page), arena);
    result->data_len = sizeof(page);
}

struct found_page found_page(const struct corral_result *result)
{
    struct found_page page;

    memcpy(&page, result->data, sizeof(page)); /* the data may be unaligned */
    return page;
}

struct found_node found_node(const struct corral_result *part)
{
    struct found_node node;

    memcpy(&node, part->data, sizeof(node));
    return node;
}

/* Converts a listWithData reply, for which the client always requests both the
 * stats and the data. */
static void convert_list_reply(const struct zk_list_response *list,
                               struct arena *arena,
                               struct corral_result *result)
{
    size_t count = list->names_count;
    struct corral_result *parts;

    if (list->stats_count != count || list->data_count != count) {
        result->code = CORRAL_MARSHALLING_ERROR;
        return;
    }
    parts = ARENA_NEW(arena, struct corral_result, count);
    for (size_t i = 0; i < count; i++) {
        parts[i] = (struct corral_result){
            .zxid = result->zxid, .stat = copy_stat(&list->stats[i], arena)};
        set_result_data(list->data[i], &parts[i]);
    }
    set_result_names(list->names, count, arena, result);
    result->stat = copy_stat(&list->stat, arena);
    result->parts = parts;
    result->parts_count = count;
    result->number = 1; /* All children were read at the same point in time. */
}

static void convert_reply_body(const struct client_reply *reply,
                               size_t chroot_len, struct arena *arena,
                               struct corral_result *result)
{
    if (reply->op == ZK_OP_MULTI || reply->op == ZK_OP_MULTI_READ) {
        convert_multi_results(reply, chroot_len, arena, result);
        return;
    }
    if (reply->op == ZK_OP_GET_EPHEMERALS) { /* The strings are paths. */
        convert_ephemeral_paths(&reply->names, chroot_len, arena, result);
        return;
    }
    switch (client_op_get(reply->op)->reply) {
        case ZK_RECORD_data_response:
            set_result_data(reply->data.data, result);
            result->stat = copy_stat(&reply->data.stat, arena);
            return;
        case ZK_RECORD_stat:
            result->stat = copy_stat(&reply->stat, arena);
            return;
        case ZK_RECORD_path:
            result->path =
                result_convert_path(reply->path.path, chroot_len, arena);
            return;
        case ZK_RECORD_path_stat:
            result->path =
                result_convert_path(reply->path_stat.path, chroot_len, arena);
            result->stat = copy_stat(&reply->path_stat.stat, arena);
            return;
        case ZK_RECORD_strings_response:
            set_result_names(reply->names.names, reply->names.names_count,
                             arena, result);
            return;
        case ZK_RECORD_children2_response:
            set_result_names(reply->children2.names,
                             reply->children2.names_count, arena, result);
            result->stat = copy_stat(&reply->children2.stat, arena);
            return;
        case ZK_RECORD_page_response:
            set_result_names(reply->page.names, reply->page.names_count, arena,
                             result);
            result->stat = copy_stat(&reply->page.stat, arena);
            result->number = reply->page.left;
            return;
        case ZK_RECORD_list_response:
            convert_list_reply(&reply->list, arena, result);
            return;
        case ZK_RECORD_find_response:
            convert_find_reply(&reply->find, chroot_len, arena, result);
            return;
        case ZK_RECORD_history_response: /* converted to a page by
                                            history/history.c */
            result->data = &reply->history;
            return;
        case ZK_RECORD_znode_response: /* converted by restore_znode.c */
            result->data = &reply->znode;
            return;
        case ZK_RECORD_backup_response:
            set_result_data(reply->backup.bytes, result);
            result->number = reply->backup.last;
            return;
        case ZK_RECORD_restore_response:
            result->number = reply->restore.done ? -1 : reply->restore.leader;
            result->zxid = (int64_t)reply->restore.zxid;
            return;
        case ZK_RECORD_report_response:
            set_result_data(reply->report.lines, result);
            result->path = slice_is_absent(reply->report.next)
                               ? NULL
                               : result_copy_string(reply->report.next, arena);
            return;
        case ZK_RECORD_acl_response:
            result->acl =
                result_convert_acl(reply->acl.acl, reply->acl.acl_count, arena);
            result->acl_count = reply->acl.acl_count;
            result->stat = copy_stat(&reply->acl.stat, arena);
            return;
        case ZK_RECORD_who_am_i_response:
            convert_whoami_reply(&reply->infos, arena, result);
            return;
        case ZK_RECORD_int_response:
            result->number = reply->value.value;
            return;
        default: /* the reply has no body */
            return;
    }
}

void result_from_reply(const struct client_reply *reply, size_t chroot_len,
                       struct arena *arena, struct corral_result *result)
{
    *result = (struct corral_result){.code = reply->code,
                                     .zxid = (int64_t)reply->zxid};
    if (reply->code == ZK_OK) {
        convert_reply_body(reply, chroot_len, arena, result);
    } else {
        const struct client_op *op = client_op_find(reply->op);

        if (op != NULL && op->kind == ZK_OP_WRITE) {
            result->code = code_of_write(reply->code);
        }
    }
}

int result_code_for_state(enum corral_state state)
{
    switch (state) {
        case CORRAL_STATE_CONNECTING:
        case CORRAL_STATE_CONNECTED:
        case CORRAL_STATE_READ_ONLY:
        case CORRAL_STATE_LOST:
            return CORRAL_OK;
        case CORRAL_STATE_EXPIRED:
            return CORRAL_SESSION_EXPIRED;
        case CORRAL_STATE_AUTH_FAILED:
            return CORRAL_AUTH_FAILED;
        case CORRAL_STATE_CLOSED:
            return CORRAL_CLOSING;
    }
    return CORRAL_INVALID_STATE;
}
