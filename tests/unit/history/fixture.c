/* Drives a store and its history. */
#include "fixture.h"

#include <ftw.h>
#include <glob.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/fence.h"
#include "proto/path.h"
#include "proto/restore_part.h"
#include "store/chapters.h"
#include "store/remove_tree.h"
#include "znode/tree.h"

#define SEGMENT_SIZE (64 << 10)
#define PARTS_MAX 4000

struct past past;

static void keep_line(void *arg, struct slice line)
{
    buf_append(arg, line);
}

static void advance(void)
{
    past.now.wall_ms = clock_wall_ms() + past.now.monotonic_ms;
    history_advance(past.history, past.now);
}

static void open_store(void)
{
    struct store_options options = {.data_dir = past.dir,
                                    .log_dir = past.dir,
                                    .segment_size = SEGMENT_SIZE,
                                    .history = true};
    char error[512];

    cr_assert_eq(store_open(&options, &past.store, error, sizeof(error)), 0);
    past.options.store = store_chapters(past.store);
}

void past_init(void)
{
    past = (struct past){.dir = "/tmp/corral-history.XX"
                                "XX"
                                "XX",
                         .now.monotonic_ms = 1,
                         .session_id = 7,
                         .time_ms = 1000,
                         .administers = true,
                         .conn_id = 1};
    log_set_sink(keep_line, &past.log);
    cr_assert_not_null(mkdtemp(past.dir));
    past.tree = tree_create(1);
    past.arena = arena_create(4096);
    past.options = (struct history_options){
        .data_dir = past.dir, .log_dir = past.dir, .bytes_max = 1 << 30};
    open_store();
    past_reopen(NULL);
}

void past_finish(void)
{
    history_close(past.history);
    store_close(past.store);
    tree_destroy(past.tree);
    arena_destroy(past.arena);
    remove_tree(past.dir);
    log_set_sink(NULL, NULL);
    buf_deinit(&past.log);
    buf_deinit(&past.packet);
    buf_deinit(&past.text);
}

void past_reopen(void (*damage)(void))
{
    history_close(past.history);
    if (damage != NULL) {
        damage();
    }
    past.history = history_open(&past.options);
    advance();
}

void restart_store(void)
{
    store_close(past.store);
    open_store();
}

static void run(enum store_op_type type, struct buf *payload)
{
    struct store_op op = {.type = type,
                          .zxid = past.now.zxid,
                          .zxid_committed =
                              type == STORE_APPEND ? past.now.zxid - 1 : 0};
    struct store_result result;

    if (payload != NULL) {
        op.payload = blob_copy(buf_bytes(payload));
        buf_deinit(payload);
    }
    store_run(past.store, &op, 1, &result);
    cr_assert_eq(result.err, 0, "%s", store_failure(past.store));
    store_result_release_blobs(&result);
    blob_unref(op.payload);
}

static const struct zk_acl *acl_of(const char *path, const char *name)
{
    struct zk_acl *acl = ARENA_NEW(past.arena, struct zk_acl, 1);
    char id[64];

    if (strcmp(path, FENCES_PATH) == 0) {
        return &fence_parent_acl;
    }
    *acl = (struct zk_acl){ZK_PERM_ALL,
                           {SLICE_LITERAL("world"), SLICE_LITERAL("anyone")}};
    if (name != NULL) {
        (void)snprintf(id, sizeof(id), "%s:hash", name);
        acl->id.scheme = SLICE_LITERAL("digest");
        acl->id.id = arena_copy(past.arena, slice_from_text(id));
    }
    return acl;
}

static void parse_part(char *text, struct txn *txn)
{
    char *user = strstr(text, " @");
    const char *verb, *path, *data;
    const struct znode *node = NULL;

    if (user != NULL) {
        *user = '\0';
        user += 2;
    }
    verb = strsep(&text, " ");
    path = strsep(&text, " ");
    data = text;
    txn->op = ZK_OP_CLOSE_SESSION;
    if (path != NULL) {
        txn->op = ZK_OP_DELETE;
        txn->remove.path = slice_from_text(path);
        node = tree_find(past.tree, txn->remove.path);
    }
    if (strcmp(verb, "create") == 0 || strcmp(verb, "ephemeral") == 0) {
        node = tree_find(past.tree, path_parent(txn->remove.path));
        txn->op = ZK_OP_CREATE;
        txn->create.data =
            data == NULL ? (struct slice){0} : slice_from_text(data);
        txn->create.ephemeral_owner = verb[0] == 'e' ? past.session_id : 0;
        txn->create.parent_sequence =
            1 + (node == NULL ? 0 : znode_sequence(node));
        txn->create.acl = acl_of(path, user);
        txn->create.acl_count = 1;
    } else if (strcmp(verb, "set") == 0) {
        txn->op = ZK_OP_SET_DATA;
        txn->set_data.data = slice_from_text(data);
        txn->set_data.version = 1 + (node == NULL ? 0 : znode_version(node));
    } else if (strcmp(verb, "acl") == 0) {
        txn->op = ZK_OP_SET_ACL;
        txn->set_acl.acl = acl_of(path, user);
        txn->set_acl.acl_count = 1;
        txn->set_acl.version = 1 + znode_aversion(node);
    }
    txn->request_op = txn->op;
}

/* Applies the change to the tree, and appends its encoding to payload. */
static void apply(char *text, struct buf *payload)
{
    struct txn *parts = MEM_ARRAY(struct txn, PARTS_MAX);
    struct txn txn = {.op = ZK_OP_MULTI, .request_op = ZK_OP_MULTI};
    struct apply_result result;

    txn.multi.ops = parts;
    while (text != NULL) {
        char *part = strsep(&text, ";");

        parse_part(part + (part[0] == ' '), &parts[txn.multi.count++]);
    }
    txn = txn.multi.count == 1 ? parts[0] : txn;
    txn.session_id = past.session_id;
    txn.time_ms = past.time_ms += 10;
    txn.who = past.who == NULL ? (struct slice){0} : slice_from_text(past.who);
    past.now.zxid++;
    while (!tree_apply(past.tree, past.now.zxid, &txn, past.arena, &result)) {
    }
    txn_encode(&txn, payload);
    mem_free(parts);
}

zxid_t change(const char *format, ...)
{
    struct buf payload = {0};
    va_list arguments;
    char *text;

    va_start(arguments, format);
    cr_assert_geq(vasprintf(&text, format, arguments), 0);
    va_end(arguments);
    apply(text, &payload);
    free(text);
    run(STORE_APPEND, &payload);
    return past.now.zxid;
}

static void put_marker(struct buf *list)
{
    record_put_marker(list, &(struct marker_record){.zxid = past.now.zxid});
}

static void checkpoint(void)
{
    struct buf list = {0};

    while (!tree_encode_dirty(past.tree, 1000, &list)) {
    }
    put_marker(&list);
    run(STORE_CHECKPOINT, &list);
    run(STORE_PURGE, NULL);
}

void fill_segments(const char *path, int count)
{
    for (int i = 0; i < 4 * (count + 3); i++) {
        (void)change("set %s %0*d", path, SEGMENT_SIZE / 4 - 200, i);
        checkpoint();
    }
}

void settle(void)
{
    for (int i = 0; i < 3; i++) {
        past.now.monotonic_ms += 2000;
        do {
            advance();
        } while (history_do_background_work(past.history));
        if (past.now.zxid > 0) {
            checkpoint();
        }
        cr_assert_eq(store_run_idle_tasks(past.store), 0);
    }
    advance();
}

void begin_chapter(void)
{
    atomic_store(&store_chapters(past.store)->wanted, 1 + past.now.zxid);
    checkpoint();
    cr_assert_eq(store_run_idle_tasks(past.store), 0);
    advance();
}

/* Applies a change that the log never gets, and encodes the resulting tree. */
static struct buf encode_changed_tree(const char *missed)
{
    const struct znode *root = tree_find(past.tree, SLICE_LITERAL("/"));
    struct buf list = {0}, path = {0};
    char *text = mem_copy_text(missed);

    apply(text, &list);
    mem_free(text);
    buf_clear(&list);
    put_marker(&list);
    for (const struct znode *node = root; node != NULL;
         node = znode_walk_next(root, node)) {
        struct znode_record record;

        tree_fill_znode_record(past.tree, node, &path, &record);
        record_put_znode(&list, &record);
    }
    buf_deinit(&path);
    return list;
}

void restore_tree(const char *missed, bool begins_chapter)
{
    struct buf list = encode_changed_tree(missed), payload = {0};
    struct store_op op = {.type = STORE_CHECKPOINT,
                          .zxid = past.now.zxid,
                          .payload = blob_copy(buf_bytes(&list)),
                          .restored = begins_chapter};
    struct store_result result;

    restore_part_encode(&(struct restore_part){true, buf_bytes(&list)},
                        &payload);
    txn_encode(&(struct txn){.op = ZK_OP_RESTORE, .request_op = ZK_OP_RESTORE},
               &payload);
    run(STORE_APPEND, &payload);
    store_run(past.store, &op, 1, &result);
    cr_assert_eq(result.err, 0);
    blob_unref(op.payload);
    buf_deinit(&list);
    advance();
}

void take_copy(const char *missed)
{
    struct buf list = encode_changed_tree(missed);

    run(STORE_SNAP_BEGIN, NULL);
    run(STORE_SNAP_CHUNK, &list);
    run(STORE_SNAP_END, NULL);
    advance();
}

static void print_entry(const struct zk_history_entry *entry)
{
    static const char *const kinds[] = {"",          "created ", "set ",
                                        "acl ",      "deleted ", "expired ",
                                        "appeared ", "gone ",    "gap "};

    buf_printf(&past.text, "%s%s%.*s", past.text.len > 0 ? ", " : "",
               kinds[entry->kind], (int)entry->path.len, entry->path.ptr);
    if (entry->data.len > 0) {
        buf_printf(&past.text, "=%.*s", (int)min_size(entry->data.len, 12),
                   entry->data.ptr);
    }
    if (entry->kind != ZK_HISTORY_NODE) {
        buf_printf(&past.text, "@%llu", (unsigned long long)entry->zxid);
    }
    buf_printf(&past.text, "%s%s%s",
               (entry->flags & ZK_HISTORY_FORGOTTEN) != 0 ? " forgotten" : "",
               (entry->flags & ZK_HISTORY_DATA_LOST) != 0 ? " lost" : "",
               entry->kind == ZK_HISTORY_NODE &&
                       (entry->flags & ZK_HISTORY_NAME_ONLY) != 0
                   ? " closed"
                   : "");
    if (!slice_is_absent(entry->who)) {
        buf_printf(&past.text, " by %.*s", (int)entry->who.len, entry->who.ptr);
    }
}

static void ask_page(struct zk_history_request request)
{
    static const char *const outcomes[] = {"", "unknown", "busy", "off"};
    const struct zk_history_response *response = &past.reply.history;
    char id[64];
    struct zk_auth auth = {.scheme = SLICE_LITERAL("digest")};
    struct history_client_query question = {.conn_id = past.conn_id,
                                            .auth = &auth,
                                            .auth_count = past.user != NULL,
                                            .now = past.now.zxid,
                                            .administers = past.administers};
    struct buf frame = {0};

    if (past.user != NULL) {
        (void)snprintf(id, sizeof(id), "%s:hash", past.user);
        auth.id = slice_from_text(id);
        auth.super = strcmp(past.user, "super") == 0;
    }
    cr_assert(history_request_valid(&request));
    client_request_encode(
        &(struct client_request){.op = ZK_OP_HISTORY, .history = request},
        &frame);
    question.frame = slice_after(buf_bytes(&frame), 4);
    buf_clear(&past.packet);
    past.tries = 0;
    for (advance();
         !history_answer_query(past.history, &question, &past.packet);
         advance()) {
        cr_assert_lt(past.tries++, 1000, "%s", buf_text(&past.log));
        checkpoint();
        cr_assert_eq(store_run_idle_tasks(past.store), 0);
    }
    buf_deinit(&frame);
    past.reply = (struct client_reply){0};
    cr_assert_eq(client_reply_decode(slice_after(buf_bytes(&past.packet), 4),
                                     ZK_OP_HISTORY, past.arena, &past.reply),
                 0);
    if (past.reply.code != ZK_OK) {
        buf_printf(&past.text, "error %d", past.reply.code);
    } else if (response->outcome != ZK_HISTORY_ANSWERED) {
        buf_printf(&past.text, "%s%s", past.text.len > 0 ? ", " : "",
                   outcomes[response->outcome]);
    }
    for (size_t i = 0; i < response->entries_count; i++) {
        print_entry(&response->entries[i]);
    }
}

const char *ask(struct zk_history_request request)
{
    buf_clear(&past.text);
    ask_page(request);
    return buf_text(&past.text);
}

const char *ask_all(struct zk_history_request request)
{
    request.options |= ZK_HISTORY_VALUES;
    buf_clear(&past.text);
    do {
        ask_page(request);
        request.options &= ~ZK_HISTORY_BY_TIME;
        request.zxid = past.reply.history.zxid;
        request.next = past.reply.history.next;
    } while (!slice_is_absent(request.next));
    return buf_text(&past.text);
}

struct zk_history_request about(enum zk_history_question question,
                                const char *path, zxid_t zxid)
{
    return (struct zk_history_request){.question = question,
                                       .path = slice_from_text(path),
                                       .depth = ZK_HISTORY_ALL_DEPTHS,
                                       .zxid = zxid};
}

const char *files(const char *pattern)
{
    char path[256];
    glob_t found;

    (void)snprintf(path, sizeof(path), "%s/%s", past.dir, pattern);
    buf_clear(&past.text);
    if (glob(path, 0, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++) {
            buf_printf(&past.text, "%s%s", i > 0 ? " " : "",
                       found.gl_pathv[i] + strlen(past.dir) + 1);
        }
        globfree(&found);
    }
    return buf_text(&past.text);
}

static const char *searched;

static int search_file(const char *path, const struct stat *st, int type)
{
    char *bytes = mem_alloc((size_t)st->st_size + 1);
    FILE *file = type == FTW_F ? fopen(path, "r") : NULL;
    bool found = false;

    if (file != NULL) {
        size_t len = fread(bytes, 1, (size_t)st->st_size, file);

        found = memmem(bytes, len, searched, strlen(searched)) != NULL;
        (void)fclose(file);
    }
    mem_free(bytes);
    return found;
}

bool files_contain(const char *dir, const char *text)
{
    char path[256];

    (void)snprintf(path, sizeof(path), "%s/%s", past.dir, dir);
    searched = text;
    return ftw(path, search_file, 8) == 1;
}

void flip_byte(const char *pattern, long offset)
{
    const char *name = files(pattern);
    char path[256];
    FILE *file;
    int byte;

    (void)snprintf(path, sizeof(path), "%s/%.*s", past.dir,
                   (int)strcspn(name, " "), name);
    file = fopen(path, "r+");
    cr_assert_not_null(file, "%s", pattern);
    cr_assert_eq(fseek(file, offset, SEEK_SET), 0);
    byte = fgetc(file);
    cr_assert_neq(byte, EOF);
    cr_assert_eq(fseek(file, offset, SEEK_SET), 0);
    cr_assert_neq(fputc(byte ^ 0x55, file), EOF);
    cr_assert_eq(fclose(file), 0);
}
