/* Generates a random request for each operation of the client protocol. */
#include "tests/sim/request_gen.h"

#include <string.h>

#include "base/bytes.h"
#include "proto/find.h"
#include "proto/history.h"
#include "proto/path.h"
#include "proto/restore_wait.h"
#include "proto/txn.h"
#include "replica/replica.h"
#include "tests/sim/request_fields.h"
#include "tests/sim/request_restore.h"

#define HEADER_SIZE 12U /* the length prefix, the xid and the opcode */

_Static_assert(CLIENT_OPS_COUNT <= 64, "request_gen.omitted is too small");

static bool one_in(struct request_gen *gen, uint64_t times)
{
    return gen_one_in(&gen->source, times);
}

static int32_t below(struct request_gen *gen, int32_t bound)
{
    return (int32_t)gen_below(&gen->source, (uint64_t)bound);
}

static void draw_nothing(struct request_gen *gen,
                         struct client_request *request)
{
    (void)gen;
    (void)request;
}

/* ---- Writes */

/* Occasionally returns the path of a znode that defines a quota or a subtree
 * ACL. Otherwise returns an absent slice. */
static struct slice draw_rule_path(struct request_gen *gen)
{
    int32_t choice = below(gen, 16);

    if (choice == 15) {
        return gen_quota_path(gen);
    }
    return choice == 14 && gen->fences ? gen_fence_path(gen)
                                       : (struct slice){0};
}

static struct slice draw_data_for(struct request_gen *gen, struct slice path)
{
    return slice_ends_with(path, SLICE_LITERAL("_limits")) ? gen_limits(gen)
                                                           : gen_data(gen);
}

static int32_t draw_create_flags(struct request_gen *gen, enum zk_op op)
{
    static const int32_t ordinary[] = {ZK_PERSISTENT,
                                       ZK_PERSISTENT,
                                       ZK_PERSISTENT,
                                       ZK_EPHEMERAL,
                                       ZK_PERSISTENT_SEQUENTIAL,
                                       ZK_EPHEMERAL_SEQUENTIAL};

    if (one_in(gen, 16)) {
        return below(gen, 9) - 1;
    }
    if (op == ZK_OP_CREATE_IF_NOT_EXISTS) {
        return one_in(gen, 4) ? ZK_EPHEMERAL : ZK_PERSISTENT;
    }
    if (op == ZK_OP_CREATE_TTL) {
        return ZK_PERSISTENT_TTL + below(gen, 2);
    }
    return op == ZK_OP_CREATE_CONTAINER ? ZK_CONTAINER
                                        : GEN_PICK(gen, ordinary);
}

static void draw_create(struct request_gen *gen, struct client_request *request)
{
    static const int64_t ttls_ms[] = {
        1, 100, 500, 1000, 2000, 5000, 0, ZK_TTL_MS_MAX, ZK_TTL_MS_MAX + 1};
    struct zk_create_ttl_request *create = &request->create;
    bool plain = request->op == ZK_OP_CREATE || request->op == ZK_OP_CREATE2;

    if (plain || gen->unrestricted) {
        create->path = draw_rule_path(gen);
    }
    if (slice_is_absent(create->path)) {
        create->path = gen_create_path(gen);
        create->flags = draw_create_flags(gen, request->op);
    } else if (gen->unrestricted && one_in(gen, 4)) {
        create->flags = draw_create_flags(gen, request->op);
    }
    if (!slice_starts_with(create->path, SLICE_LITERAL("/zookeeper/f")) ||
        one_in(gen, 16)) {
        create->data = draw_data_for(gen, create->path);
    }
    create->acl = gen_acl(gen, create->path, &create->acl_count);
    if (request->op == ZK_OP_CREATE_TTL) {
        create->ttl = GEN_PICK(gen, ttls_ms);
    }
}

static void draw_delete(struct request_gen *gen, struct client_request *request)
{
    struct slice path = draw_rule_path(gen);
    struct zk_stat stat;

    if (slice_is_absent(path)) {
        path = gen_delete_path(gen);
    }
    (void)gen_stat(gen, path, &stat);
    request->path_version =
        (struct zk_path_version){path, gen_version(gen, stat.version)};
}

/* Returns the path for a setData, setACL or check, and the znode's stat. */
static struct slice draw_target(struct request_gen *gen, struct zk_stat *stat)
{
    struct slice path = draw_rule_path(gen);

    if (slice_is_absent(path)) {
        path = gen_change_path(gen);
    }
    (void)gen_stat(gen, path, stat);
    return path;
}

static void draw_set_data(struct request_gen *gen,
                          struct client_request *request)
{
    struct zk_set_data_request *set = &request->set_data;
    struct zk_stat stat;

    set->path = draw_target(gen, &stat);
    set->data = draw_data_for(gen, set->path);
    set->version = gen_version(gen, stat.version);
}

static void draw_set_acl(struct request_gen *gen,
                         struct client_request *request)
{
    struct zk_set_acl_request *set = &request->set_acl;
    struct zk_stat stat = {0};

    set->path = one_in(gen, 16) ? SLICE_LITERAL("/") : draw_target(gen, &stat);
    set->acl = gen_acl(gen, set->path, &set->acl_count);
    set->version = gen_version(gen, stat.aversion);
}

static void draw_check(struct request_gen *gen, struct client_request *request)
{
    struct zk_stat stat;

    request->path_version.path = draw_target(gen, &stat);
    request->path_version.version = gen_version(gen, stat.version);
}

static void draw_check_stat(struct request_gen *gen,
                            struct client_request *request)
{
    struct zk_check_stat_request *check = &request->check_stat;
    struct zk_stat stat;

    check->path = draw_target(gen, &stat);
    check->czxid = stat.czxid + one_in(gen, 16);
    check->version = gen_version(gen, stat.version);
    check->aversion = gen_version(gen, stat.aversion);
}

static void draw_check_not_exists(struct request_gen *gen,
                                  struct client_request *request)
{
    if (one_in(gen, 3)) {
        draw_check(gen, request);
    } else {
        request->path_version.path = gen_create_path(gen);
        request->path_version.version = below(gen, 3) - 1;
    }
}

static void draw_check_full_stat(struct request_gen *gen,
                                 struct client_request *request)
{
    struct zk_check_full_stat_request *check = &request->check_full_stat;

    check->path = draw_target(gen, &check->stat);
    check->version = gen_version(gen, check->stat.version);
    gen_vary_stat(gen, &check->stat);
}

static void draw_remove_recursive(struct request_gen *gen,
                                  struct client_request *request)
{
    static const int32_t limits[] = {1000, INT32_MAX, INT32_MIN, -1};
    struct zk_remove_recursive_request *remove = &request->remove_recursive;
    struct zk_stat stat;
    bool small;

    remove->path = draw_target(gen, &stat);
    /* Delete the whole tree only rarely, so that it has time to grow. */
    small = !one_in(gen, slice_equal_text(remove->path, GEN_ROOT) ? 16 : 2);
    remove->limit =
        small ? stat.num_children + below(gen, 4) : GEN_PICK(gen, limits);
}

/* Generates an operation that the table allows in the given multi. `keeper`
 * includes Keeper's writes and restoreZnode. */
static void draw_part(struct request_gen *gen, enum zk_op multi, bool keeper,
                      struct client_request *part)
{
    enum client_op_row rows[CLIENT_OPS_COUNT];
    int32_t count = 0;

    for (enum client_op_row row = 0; row < CLIENT_OPS_COUNT; row++) {
        if (client_ops[row].use != ZK_OP_ALONE &&
            (keeper || !zk_op_is_translated(client_ops[row].op)) &&
            (client_ops[row].kind == ZK_OP_READ) ==
                (multi == ZK_OP_MULTI_READ)) {
            rows[count++] = row;
        }
    }
    request_gen_draw_op(gen, rows[below(gen, count)], part);
}

/* Generates an operation that depends on an earlier operation in the same
 * multi. The new operation changes or deletes the same znode, creates it again,
 * or adds a child. */
static void draw_dependent_part(struct request_gen *gen, struct slice path,
                                struct client_request *part)
{
    int32_t choice = below(gen, 4);

    if (choice == 0) {
        *part = (struct client_request){.op = ZK_OP_SET_DATA,
                                        .set_data = {path, gen_data(gen), -1}};
    } else if (choice == 1) {
        *part = (struct client_request){.op = ZK_OP_DELETE,
                                        .path_version = {path, -1}};
    } else {
        path = gen_join(gen, path, gen_text(choice == 2 ? "/a" : ""));
        *part = (struct client_request){
            .op = ZK_OP_CREATE2,
            .create = {path, gen_data(gen), &gen_open_acl, 1, 0, 0}};
    }
}

/* Generates one of Keeper's writes for the znode of an earlier operation in the
 * same multi, or for that znode's parent. */
static void draw_dependent_keeper_part(struct request_gen *gen,
                                       struct slice path,
                                       struct client_request *part)
{
    static const enum client_op_row rows[] = {
        CLIENT_OP_CHECK_NOT_EXISTS, CLIENT_OP_CREATE_IF_NOT_EXISTS,
        CLIENT_OP_REMOVE_RECURSIVE, CLIENT_OP_CHECK_FULL_STAT,
        CLIENT_OP_TRY_REMOVE};

    request_gen_draw_op(gen, GEN_PICK(gen, rows), part);
    part->path.path = one_in(gen, 2) && path_parent(path).len > strlen(GEN_ROOT)
                          ? path_parent(path)
                          : path;
    if (part->op == ZK_OP_CHECK_FULL_STAT) {
        (void)gen_stat(gen, part->path.path, &part->check_full_stat.stat);
        gen_vary_stat(gen, &part->check_full_stat.stat);
    }
}

/* Generates two operations: a change to a znode's data or children, and a check
 * of the resulting stat. The check leaves out the zxid and the time of the
 * change, which the client cannot know. */
static void draw_checked_change(struct request_gen *gen,
                                struct client_request *parts)
{
    struct slice path = gen_tree_path(gen), data = gen_data(gen);
    struct slice child = gen_join(gen, path, SLICE_LITERAL("/b"));
    struct zk_stat stat;
    bool deletes = gen_stat(gen, child, &stat);

    (void)gen_stat(gen, path, &stat);
    if (one_in(gen, 2)) {
        parts[0] = (struct client_request){.op = ZK_OP_SET_DATA,
                                           .set_data = {path, data, -1}};
        stat.version++;
        stat.data_length = (int32_t)data.len;
        stat.mzxid = UINT64_MAX;
        stat.mtime = -1;
    } else {
        if (deletes) {
            parts[0] = (struct client_request){.op = ZK_OP_REMOVE_RECURSIVE,
                                               .remove_recursive = {child, -1}};
        } else {
            parts[0] = (struct client_request){
                .op = ZK_OP_CREATE_IF_NOT_EXISTS,
                .create = {child, data, &gen_open_acl, 1, 0, 0}};
        }
        stat.cversion++;
        stat.num_children += deletes ? -1 : 1;
        stat.pzxid = UINT64_MAX;
    }
    gen_vary_stat(gen, &stat);
    parts[1] = (struct client_request){.op = ZK_OP_CHECK_FULL_STAT,
                                       .check_full_stat = {path, -1, stat}};
}

/* Fills a multi with many operations that are likely to succeed together: it
 * creates children of one znode, and deletes most of them again. */
static void draw_batch(struct request_gen *gen, struct client_request *parts,
                       size_t count)
{
    struct slice parent = gen_tree_path(gen);
    size_t creates = min_size(count, count / 2 + (size_t)below(gen, 8));
    int32_t flags = below(gen, 2);

    for (size_t i = 0; i < count; i++) {
        size_t number = i < creates ? i : i - creates;
        const char name[] = {'/', 'm', (char)('a' + number / 26),
                             (char)('a' + number % 26)};
        struct slice path = gen_join(gen, parent, slice_make(name, 4));

        parts[i] =
            i < creates
                ? (struct client_request){.op = ZK_OP_CREATE,
                                          .create = {path, path, &gen_open_acl,
                                                     1, flags, 0}}
                : (struct client_request){.op = ZK_OP_DELETE,
                                          .path_version = {path, -1}};
    }
}

static void draw_multi(struct request_gen *gen, struct client_request *request)
{
    bool writes = request->op == ZK_OP_MULTI, large = one_in(gen, 24);
    /* Half of the multis contain only ZooKeeper's operations. */
    bool keeper = writes && one_in(gen, 2);
    size_t count = (size_t)below(gen, large ? 100 : 5);
    struct client_request *parts =
        ARENA_NEW(gen->arena, struct client_request, count + 1);

    request->multi.ops = parts;
    request->multi.count = count;
    if (writes && large) {
        draw_batch(gen, parts, count);
        if (keeper && count > 1) {
            draw_dependent_keeper_part(gen, parts[0].path.path,
                                       &parts[count - 1]);
        }
        return;
    }
    if (writes && count > 1 && (gen->omitted & GEN_BIT(RESTORE_ZNODE)) == 0 &&
        one_in(gen, 4)) {
        gen_restore_plan(gen, parts, count);
        return;
    }
    if (keeper && count == 2 && one_in(gen, 2)) {
        draw_checked_change(gen, parts);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        /* Every operation of a multi begins with its path. */
        struct slice earlier = i == 0 ? (struct slice){0}
                                      : parts[below(gen, (int32_t)i)].path.path;
        bool depends = writes &&
                       slice_starts_with(earlier, SLICE_LITERAL(GEN_ROOT)) &&
                       one_in(gen, 2);

        if (depends && keeper && one_in(gen, 2)) {
            draw_dependent_keeper_part(gen, earlier, &parts[i]);
        } else if (depends) {
            draw_dependent_part(gen, earlier, &parts[i]);
        } else if (one_in(gen, 128)) {
            request_gen_draw_op(
                gen, writes ? CLIENT_OP_EXISTS : CLIENT_OP_GET_ACL, &parts[i]);
        } else {
            draw_part(gen, request->op, keeper, &parts[i]);
        }
    }
}

/* ---- Reads and watches */

static void draw_path(struct request_gen *gen, struct client_request *request)
{
    request->path.path = gen_read_path(gen);
}

static void draw_path_watch(struct request_gen *gen,
                            struct client_request *request)
{
    request->path_watch.path = gen_read_path(gen);
    request->path_watch.watch = one_in(gen, 3);
}

static void draw_list(struct request_gen *gen, struct client_request *request)
{
    struct zk_list_request *list = &request->list;

    list->path = gen_read_path(gen);
    list->watch = one_in(gen, 3);
    list->filter = (uint8_t)below(gen, one_in(gen, 32) ? 256 : 3);
    if (request->op == ZK_OP_LIST_WITH_DATA) {
        list->with_stat = one_in(gen, 2);
        list->with_data = one_in(gen, 2);
    }
}

static void draw_prefix(struct request_gen *gen, struct client_request *request)
{
    static const char *const prefixes[] = {"/",  "",     " ", NULL,
                                           "/e", "/l/n", "t", GEN_ROOT};

    request->path.path = gen_text(GEN_PICK(gen, prefixes));
}

static void draw_page(struct request_gen *gen, struct client_request *request)
{
    static const char *const names[] = {NULL, "", "a", "b", "n-00000001", "~"};

    request->page.path = gen_read_path(gen);
    request->page.after = gen_text(GEN_PICK(gen, names));
}

static void draw_first_children(struct request_gen *gen,
                                struct client_request *request)
{
    static const int32_t counts[] = {
        0, 1, 2, 10, ZK_FIRST_CHILDREN_MAX, ZK_FIRST_CHILDREN_MAX + 1};

    request->first_children.path = gen_read_path(gen);
    request->first_children.count = GEN_PICK(gen, counts);
}

static void draw_unlocked_entries(struct request_gen *gen,
                                  struct client_request *request)
{
    draw_first_children(gen, request);
    if (gen_below(&gen->source, 4) != 0) {
        request->first_children.path = SLICE_LITERAL(GEN_ROOT "/entries");
    }
}

static void draw_sample(struct request_gen *gen, struct client_request *request)
{
    static const int32_t counts[] = {-1, 0, 1, 2, ZK_SAMPLE_COUNT_MAX};

    request->sample.path = gen_read_path(gen);
    request->sample.count = GEN_PICK(gen, counts);
    request->sample.watch = request->sample.count == 0;
    request->sample.name = SLICE_LITERAL("b");
}

static void draw_add_watch(struct request_gen *gen,
                           struct client_request *request)
{
    request->path_type.path = gen_read_path(gen);
    request->path_type.type = one_in(gen, 16) ? 2 : below(gen, 2);
}

static void draw_watcher(struct request_gen *gen,
                         struct client_request *request)
{
    request->path_type.path = gen_read_path(gen);
    request->path_type.type = one_in(gen, 2) ? ZK_WATCHER_ANY : below(gen, 7);
}

static const struct slice *draw_paths(struct request_gen *gen, size_t *count)
{
    struct slice *paths;

    *count = (size_t)below(gen, 3);
    paths = ARENA_NEW(gen->arena, struct slice, *count + 1);
    for (size_t i = 0; i < *count; i++) {
        paths[i] = gen_read_path(gen);
    }
    return *count == 0 && one_in(gen, 64) ? NULL : paths;
}

static void draw_set_watches(struct request_gen *gen,
                             struct client_request *request)
{
    struct zk_set_watches2_request *set = &request->set_watches;

    set->relative_zxid = one_in(gen, 4) ? gen->zxid / 2 : gen->zxid;
    set->data = draw_paths(gen, &set->data_count);
    set->exist = draw_paths(gen, &set->exist_count);
    set->child = draw_paths(gen, &set->child_count);
    if (request->op == ZK_OP_SET_WATCHES2) {
        set->persistent = draw_paths(gen, &set->persistent_count);
        set->recursive = draw_paths(gen, &set->recursive_count);
    }
}

/* ---- Authentication */

static void draw_auth(struct request_gen *gen, struct client_request *request)
{
    static const char *const accepted[][2] = {
        {"digest", GEN_ALICE}, {"digest", GEN_BOB},
        {"digest", GEN_SUPER}, {"digest", "a,b%\x01\xff\xc2\x85:c"},
        {"digest", ""},        {"ip", "10.0.0.99"}};
    /* The server may reject these credentials and close the connection. */
    static const char *const doubtful[][2] = {{"ensemble", GEN_ENSEMBLE},
                                              {"ensemble", ""},
                                              {"ensemble", "other"},
                                              {"digest", NULL},
                                              {"x509", ""},
                                              {"unknown", "a"},
                                              {NULL, NULL}};
    const char *const *pair =
        one_in(gen, 16) ? GEN_PICK(gen, doubtful) : GEN_PICK(gen, accepted);

    request->auth.scheme = gen_text(pair[0]);
    request->auth.auth = gen_text(pair[1]);
    if (one_in(gen, 64)) {
        uint8_t *text = ARENA_NEW(gen->arena, uint8_t, GEN_CREDENTIALS_MAX + 1);

        memset(text, 'p', GEN_CREDENTIALS_MAX + 1);
        request->auth.auth = slice_make(text, GEN_CREDENTIALS_MAX + 1);
    }
}

static void draw_sasl(struct request_gen *gen, struct client_request *request)
{
    static const char *const tokens[] = {"", NULL, GEN_SASL_PASSWORD, "wrong"};

    request->token.token = gen_text(GEN_PICK(gen, tokens));
}

/* ---- Corral's queries */

static void draw_find(struct request_gen *gen, struct client_request *request)
{
    static const char *const patterns[] = {"a*", "?", "[!a]*", "*[0-9]", "\\"};
    struct zk_find_request *find = &request->find;
    struct zk_stat stat;

    find_request_init(find, gen_read_path(gen));
    (void)gen_stat(gen, find->path, &stat);
    find->walk = one_in(gen, 16) ? below(gen, 8) - 1 : 0;
    find->depth = one_in(gen, 2) ? below(gen, 5) - 2 : -1;
    if (find->depth >= 0 && one_in(gen, 2)) {
        find->kinds = ZK_FIND_NAME_BYTES;
    }
    switch (below(gen, 12)) {
        case 1:
            find->kinds = below(gen, 70);
            break;
        case 2:
            find->name = gen_text(GEN_PICK(gen, patterns));
            break;
        case 3:
        case 4:
            find->text = SLICE_LITERAL(GEN_NEEDLE);
            break;
        case 5:
            find->owner = (int64_t)gen->session_id;
            break;
        case 6:
            find->size_min = below(gen, 16);
            find->size_max = below(gen, 2000);
            find->children_min = below(gen, 2);
            break;
        case 7:
            find->created_from = stat.ctime;
            find->changed_to = stat.mtime + below(gen, 5000);
            break;
        default:
            break;
    }
}

static void draw_report(struct request_gen *gen, struct client_request *request)
{
    static const char *const queries[] = {NULL,      "",        "history",
                                          "fences",  "public:", "fences",
                                          "usage /", "unknown"};
    static const char *const cursors[] = {"",   "l",  "g,0x1", "g,x",   "s9",
                                          "w1", "f0", "fx",    GEN_ROOT};
    struct zk_report_request *report = &request->report;

    if (request->op == ZK_OP_LOAD && one_in(gen, 3)) {
        report->query =
            gen_join(gen, SLICE_LITERAL("usage "), gen_read_path(gen));
    } else if (request->op == ZK_OP_LOAD || one_in(gen, 16)) {
        report->query = gen_text(GEN_PICK(gen, queries));
    }
    if (one_in(gen, 8)) {
        report->after = gen_text(GEN_PICK(gen, cursors));
    }
}

static void draw_history(struct request_gen *gen,
                         struct client_request *request)
{
    const zxid_t zxids[] = {ZK_HISTORY_NOW, gen->zxid, ZK_HISTORY_START, 0};
    struct zk_history_request *history = &request->history;

    history->question = one_in(gen, 16) ? 0 : 1 + below(gen, ZK_HISTORY_FORGET);
    history->options = one_in(gen, 4) ? below(gen, 36) : 0;
    history->path = gen_read_path(gen);
    history->depth = one_in(gen, 8) ? below(gen, 5) - 2 : -below(gen, 2);
    history->zxid = GEN_PICK(gen, zxids);
    history->limit = below(gen, 32) - 1;
}

/* ---- Administration */

static void draw_reconfig(struct request_gen *gen,
                          struct client_request *request)
{
    static const char *const servers[] = {
        NULL, "server.9=10.0.1.9:2888:3888:observer;2181", "server.x", ""};
    static const char *const numbers[] = {NULL, "1", "2,3", "x"};
    struct zk_reconfig_request *reconfig = &request->reconfig;

    reconfig->joining = gen_text(GEN_PICK(gen, servers));
    reconfig->leaving = gen_text(GEN_PICK(gen, numbers));
    if (one_in(gen, 8)) {
        reconfig->members = gen_text(GEN_PICK(gen, servers));
    }
    reconfig->config_id = one_in(gen, 4) ? below(gen, 2) : -1;
}

static void draw_members(struct request_gen *gen,
                         struct client_request *request)
{
    static const char *const servers[] = {
        "", "1", "2", "3", "server.9=10.0.1.9:2888:3888;2181", NULL};

    request->members.action = below(gen, ZK_MEMBERS_REPLACE + 2);
    request->members.servers = gen_text(GEN_PICK(gen, servers));
    request->members.config_id = one_in(gen, 4) ? below(gen, 2) : -1;
}

static void draw_backup(struct request_gen *gen, struct client_request *request)
{
    request->backup.number = one_in(gen, 4) ? below(gen, 4) - 1 : 1;
}

static void draw_restore(struct request_gen *gen,
                         struct client_request *request)
{
    request->restore.step = below(gen, ZK_RESTORE_BEGIN_NO_WAIT + 2);
    request->restore.records = gen_data(gen);
}

static void draw_end_session(struct request_gen *gen,
                             struct client_request *request)
{
    request->session.session_id = gen->session_id + (uint64_t)below(gen, 3) - 1;
}

/* ---- The table of generators */

/* Each operation has a relative frequency and a function that fills in the
 * request. The table below does not compile if an operation is missing. */
#define GENERATE_MOVE_SESSION 1, draw_nothing
#define GENERATE_CREATE_SESSION 1, draw_nothing
#define GENERATE_CLOSE_SESSION 1, draw_nothing
#define GENERATE_ERROR 1, draw_nothing
#define GENERATE_NOTIFICATION 1, draw_nothing
#define GENERATE_CREATE 50, draw_create
#define GENERATE_DELETE 110, draw_delete
#define GENERATE_EXISTS 30, draw_path_watch
#define GENERATE_GET_DATA 40, draw_path_watch
#define GENERATE_SET_DATA 60, draw_set_data
#define GENERATE_GET_ACL 25, draw_path
#define GENERATE_SET_ACL 40, draw_set_acl
#define GENERATE_GET_CHILDREN 20, draw_path_watch
#define GENERATE_SYNC 5, draw_path
#define GENERATE_PING 2, draw_nothing
#define GENERATE_GET_CHILDREN2 20, draw_path_watch
#define GENERATE_CHECK 1, draw_check
#define GENERATE_MULTI 100, draw_multi
#define GENERATE_CREATE2 50, draw_create
#define GENERATE_RECONFIG 3, draw_reconfig
#define GENERATE_CHECK_WATCHES 12, draw_watcher
#define GENERATE_REMOVE_WATCHES 12, draw_watcher
#define GENERATE_CREATE_CONTAINER 20, draw_create
#define GENERATE_DELETE_CONTAINER 1, draw_nothing
#define GENERATE_CREATE_TTL 20, draw_create
#define GENERATE_MULTI_READ 30, draw_multi
#define GENERATE_AUTH 3, draw_auth
#define GENERATE_SET_WATCHES 4, draw_set_watches
#define GENERATE_SASL 1, draw_sasl
#define GENERATE_GET_EPHEMERALS 8, draw_prefix
#define GENERATE_GET_ALL_CHILDREN_NUMBER 10, draw_path
#define GENERATE_SET_WATCHES2 4, draw_set_watches
#define GENERATE_ADD_WATCH 12, draw_add_watch
#define GENERATE_WHO_AM_I 4, draw_nothing
#define GENERATE_FILTERED_LIST 10, draw_list
#define GENERATE_CHECK_NOT_EXISTS 1, draw_check_not_exists
#define GENERATE_CREATE_IF_NOT_EXISTS 30, draw_create
#define GENERATE_REMOVE_RECURSIVE 15, draw_remove_recursive
#define GENERATE_CHECK_FULL_STAT 1, draw_check_full_stat
#define GENERATE_TRY_REMOVE 15, draw_delete
#define GENERATE_LIST_WITH_DATA 20, draw_list
#define GENERATE_CHILDREN_PAGE 10, draw_page
#define GENERATE_BACKUP 2, draw_backup
#define GENERATE_RESTORE 2, draw_restore
#define GENERATE_MEMBERS 2, draw_members
#define GENERATE_SESSIONS 4, draw_report
#define GENERATE_END_SESSION 2, draw_end_session
#define GENERATE_LOAD 8, draw_report
#define GENERATE_FIND 12, draw_find
#define GENERATE_HISTORY 8, draw_history
#define GENERATE_CHECK_STAT 1, draw_check_stat
#define GENERATE_FIRST_CHILDREN 10, draw_first_children
#define GENERATE_RESTORE_ZNODE 50, gen_restore_znode
#define GENERATE_GET_ZNODE 20, draw_path
#define GENERATE_REPLAY 1, draw_nothing
#define GENERATE_UNLOCKED_ENTRIES 10, draw_unlocked_entries
#define GENERATE_CHILDREN_SAMPLE 10, draw_sample

static const struct generator {
    int32_t weight;
    void (*draw)(struct request_gen *gen, struct client_request *request);
} generators[CLIENT_OPS_COUNT] = {
#define OP(name, ...) {GENERATE_##name},
#include "proto/client_ops.def"
};

uint64_t request_gen_draw_omitted(struct gen_source *source)
{
    uint64_t eighths = gen_below(source, 5), omitted = 0;

    for (int row = 0; row < CLIENT_OPS_COUNT; row++) {
        if (gen_below(source, 8) < eighths) {
            omitted |= UINT64_C(1) << row;
        }
    }
    return omitted;
}

void request_gen_draw_op(struct request_gen *gen, enum client_op_row row,
                         struct client_request *request)
{
    memset(request, 0, sizeof(*request));
    request->op = client_ops[row].op;
    generators[row].draw(gen, request);
}

static int32_t weight_of(const struct request_gen *gen, enum client_op_row row)
{
    return (gen->omitted >> row & 1) != 0 ? 0 : generators[row].weight;
}

void request_gen_draw(struct request_gen *gen, struct client_request *request)
{
    static const int32_t unknown[] = {10,
                                      999,
                                      INT32_MAX,
                                      REPLICA_TOO_BIG,
                                      REPLICA_MULTI_TOO_BIG,
                                      REPLICA_MULTI_READ_TOO_BIG};
    int32_t total = 0, choice;

    for (enum client_op_row row = 0; row < CLIENT_OPS_COUNT; row++) {
        total += weight_of(gen, row);
    }
    choice = below(gen, total + 2);
    for (enum client_op_row row = 0; row < CLIENT_OPS_COUNT; row++) {
        choice -= weight_of(gen, row);
        if (choice < 0) {
            request_gen_draw_op(gen, row, request);
            return;
        }
    }
    *request = (struct client_request){.op = GEN_PICK(gen, unknown)};
}

void request_gen_encode(struct request_gen *gen,
                        const struct client_request *request, struct buf *out)
{
    const struct client_op *op = client_op_find(request->op);
    size_t start = out->len, body;

    if (op == NULL || op->kind == ZK_OP_INTERNAL) {
        uint8_t *header = buf_extend(out, HEADER_SIZE);

        bytes_store32(header + 4, (uint32_t)request->xid);
        bytes_store32(header + 8, (uint32_t)request->op);
    } else {
        client_request_encode(request, out);
    }
    body = out->len - start - HEADER_SIZE;
    if (body > 0 && one_in(gen, 128)) {
        out->len -= 1 + gen_below(&gen->source, body);
    }
    bytes_store32(out->data + start, (uint32_t)(out->len - start - 4));
}
