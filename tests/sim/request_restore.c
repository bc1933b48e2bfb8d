/* Generates restoreZnode requests, alone and in multis. */
#include "tests/sim/request_restore.h"

#include "proto/restore_znode.h"
#include "proto/txn.h"
#include "tests/sim/request_fields.h"

/* Returns a counter that is usually close to the znode's current counter, and
 * otherwise close to a limit. */
static int64_t draw_sequence(struct request_gen *gen, struct slice path)
{
    static const int64_t limits[] = {INT32_MAX,
                                     UINT32_MAX,
                                     INT64_C(9999999999),
                                     ZK_SEQUENCE_RAISE_MAX,
                                     ZK_SEQUENCE_RAISE_MAX + 1,
                                     -1,
                                     INT64_MIN};
    uint64_t choice = gen_below(&gen->source, 16);
    struct zk_stat stat;

    if (choice < 5) {
        return 0;
    }
    if (choice >= 14) {
        return GEN_PICK(gen, limits);
    }
    (void)gen_stat(gen, path, &stat);
    return ((int64_t)(uint32_t)stat.cversion + stat.num_children) / 2 +
           (int64_t)gen_below(&gen->source, 4);
}

static void draw_request(struct request_gen *gen, struct slice path,
                         int32_t flags, struct client_request *request)
{
    static const int32_t modes[] = {ZK_PERSISTENT, ZK_CONTAINER,
                                    ZK_PERSISTENT_TTL};
    static const int64_t ttls_ms[] = {
        1, 1, 100, 500, 2000, 0, ZK_TTL_MS_MAX, ZK_TTL_MS_MAX + 1};
    struct zk_restore_znode_request *restore = &request->restore_znode;

    *request = (struct client_request){
        .op = ZK_OP_RESTORE_ZNODE,
        .restore_znode = {.path = path, .flags = flags}};
    restore->flags |= gen_one_in(&gen->source, 2) ? ZK_ZNODE_UNFINISHED : 0;
    restore->data = gen_data(gen);
    restore->acl = gen_acl(gen, path, &restore->acl_count);
    restore->mode = GEN_PICK(gen, modes);
    restore->ttl = GEN_PICK(gen, ttls_ms);
    restore->sequence = draw_sequence(gen, path);
    if (gen_one_in(&gen->source, 32)) {
        restore->flags = (int32_t)gen_below(&gen->source, 10) - 1;
    } else if (gen_one_in(&gen->source, 32)) {
        restore->mode = (int32_t)gen_below(&gen->source, 9) - 1;
    }
}

static int32_t draw_flags_for_existing(struct request_gen *gen)
{
    return gen_one_in(&gen->source, 3) ? ZK_ZNODE_SET_ACL : 0;
}

void gen_restore_znode(struct request_gen *gen, struct client_request *request)
{
    bool creates = gen_one_in(&gen->source, 3);
    struct slice path = creates ? gen_create_path(gen) : gen_change_path(gen);

    draw_request(gen, path,
                 creates ? ZK_ZNODE_CREATE : draw_flags_for_existing(gen),
                 request);
}

/* Generates an operation on the znode at path, or on a new child of it. */
static void draw_step(struct request_gen *gen, struct slice path,
                      struct client_request *part)
{
    static const char *const names[] = {"/a", "/b", "/a!"};
    struct slice child = gen_join(gen, path, gen_text(GEN_PICK(gen, names)));
    uint64_t choice = gen_below(&gen->source, 8);

    if (choice < 3) {
        draw_request(gen, child, ZK_ZNODE_CREATE, part);
    } else if (choice < 6) {
        draw_request(gen, path, draw_flags_for_existing(gen), part);
    } else if (choice == 6) {
        *part = (struct client_request){
            .op = ZK_OP_CREATE2,
            .create = {child, gen_data(gen), &gen_open_acl, 1,
                       ZK_PERSISTENT_SEQUENTIAL, 0}};
    } else {
        *part = (struct client_request){.op = ZK_OP_REMOVE_RECURSIVE,
                                        .remove_recursive = {path, 4}};
    }
}

void gen_restore_plan(struct request_gen *gen, struct client_request *parts,
                      size_t count)
{
    struct slice path = gen_tree_path(gen);

    for (size_t i = 0; i < count; i++) {
        draw_step(gen, path, &parts[i]);
        if (parts[i].op == ZK_OP_RESTORE_ZNODE &&
            !gen_one_in(&gen->source, 4)) {
            path = parts[i].restore_znode.path;
        }
    }
}
