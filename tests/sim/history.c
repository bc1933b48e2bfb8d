/* Gives each machine a real history, and asks them while faults happen. */
#include "base/mem.h"
#include "replica/inspect.h"
#include "tests/sim/history_internal.h"
#include "tests/sim/model.h"
#include "znode/tree.h"

#define ASKERS_MAX 4 /* processes of a client may use an xid again */

/* Who has sent requests with one session and xid. */
struct asker {
    struct map_link link;
    uint64_t key[2];
    uint64_t whos[ASKERS_MAX]; /* model_hash() */
    size_t count;
};

struct restored {
    struct map_link link;
    struct tree *tree;
};

static struct asker *find_asker(struct histories *all, uint64_t session_id,
                                int32_t xid)
{
    const uint64_t key[2] = {session_id, (uint32_t)xid};
    struct map_link *link =
        map_find_bytes(&all->askers, slice_make(key, sizeof(key)));
    struct asker *asker;

    if (link != NULL) {
        return MAP_ENTRY(link, struct asker, link);
    }
    asker = ARENA_NEW(all->past.arena, struct asker, 1);
    *asker = (struct asker){.key = {key[0], key[1]}};
    map_add_bytes(&all->askers, &asker->link,
                  slice_make(asker->key, sizeof(key)));
    return asker;
}

static void asked(void *context, uint64_t session_id, int32_t xid,
                  struct slice who)
{
    struct asker *asker = find_asker(context, session_id, xid);

    asker->whos[asker->count++ % ASKERS_MAX] = model_hash(who);
}

/* The log must give each change of a client the ids that its connection had. */
static void check_who(struct histories *all, const struct txn *txn,
                      const struct moment *moment)
{
    const struct asker *asker = find_asker(all, txn->session_id, txn->cxid);
    bool known = asker->count > ASKERS_MAX ||
                 (asker->count == 0 && txn->op == ZK_OP_CLOSE_SESSION &&
                  slice_is_absent(moment->who)); /* by a server */

    for (size_t i = 0; i < asker->count && i < ASKERS_MAX; i++) {
        known = known || asker->whos[i] == model_hash(moment->who);
    }
    if (!known) {
        sim_fail(all->sim, "Who: 0x%llx was not asked for by \"%.*s\"",
                 (unsigned long long)moment->zxid, (int)moment->who.len,
                 moment->who.len == 0 ? "" : (const char *)moment->who.ptr);
    }
}

static void committed(void *context, zxid_t zxid, const struct txn *txn)
{
    struct histories *all = context;
    struct map_link *link = map_find_number(&all->restored, zxid);
    const struct moment *moment;

    if (link != NULL) {
        map_remove(&all->restored, link);
        past_replace(&all->past, zxid,
                     MAP_ENTRY(link, struct restored, link)->tree);
        return;
    }
    past_apply(&all->past, zxid, txn);
    moment = past_at(&all->past, zxid);
    if (txn->origin_request != 0 && moment->changes_count > 0) {
        check_who(all, txn, moment);
    }
}

static void begin_past(struct histories *all)
{
    past_init(&all->past);
    map_init(&all->askers, 1);
    map_init(&all->restored, 1);
    model_listen(checker_model(all->sim->checker), committed, all);
}

static void end_past(struct histories *all)
{
    for (struct map_link *link = map_first(&all->restored); link != NULL;
         link = map_next(&all->restored, link)) {
        tree_destroy(MAP_ENTRY(link, struct restored, link)->tree);
    }
    map_deinit(&all->restored);
    map_deinit(&all->askers);
    past_finish(&all->past);
}

struct histories *histories_create(struct sim *sim)
{
    struct histories *all = MEM_NEW(struct histories);

    all->sim = sim;
    all->arena = arena_create(65536);
    prng_init(&all->prng, sim->options.seed + 2);
    all->damages = history_draw(all, 4) == 0;
    all->mirrors = MEM_ARRAY(struct mirror, sim->servers_count + 1);
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        struct mirror *mirror = &all->mirrors[id];

        *mirror = (struct mirror){
            .segment_size = UINT64_C(4096) << history_draw(all, 5),
            .bytes_max = UINT64_C(1) << (17 + 2 * history_draw(all, 5)),
            .index_in_advance = id % 3 == 0};
        (void)snprintf(mirror->dir, sizeof(mirror->dir), "%s/%u",
                       sim->options.history_dir, id);
    }
    begin_past(all);
    clients_listen(sim->clients, asked, all);
    followers_draw(all);
    return all;
}

void histories_destroy(struct histories *all)
{
    for (unsigned id = 1; id <= all->sim->servers_count; id++) {
        mirror_end(&all->mirrors[id]);
    }
    followers_end(all);
    end_past(all);
    arena_destroy(all->arena);
    mem_free(all->mirrors);
    mem_free(all);
}

static void expect(struct histories *all, unsigned id, bool fine)
{
    if (!fine) {
        sim_fail(all->sim, "Store: server %u: %s", id, all->mirrors[id].wrong);
    }
}

static void damage(struct histories *all, unsigned id)
{
    const char *done = mirror_damage(&all->mirrors[id], &all->prng);

    if (done != NULL) {
        sim_trace(all->sim, id, "! %s", done);
        sim_count(all->sim, done);
    }
}

void histories_started(struct histories *all, unsigned id)
{
    if (all->damages && history_draw(all, 2) == 0) {
        damage(all, id);
    }
    expect(all, id, mirror_start(&all->mirrors[id]));
}

void histories_durable(struct histories *all, unsigned id,
                       const struct store_op *op, zxid_t checkpoint)
{
    if (!all->sim->failed) {
        expect(all, id, mirror_take(&all->mirrors[id], op, checkpoint));
    }
}

void histories_ended(struct histories *all, unsigned id)
{
    mirror_end(&all->mirrors[id]);
}

void histories_wiped(struct histories *all, unsigned id)
{
    mirror_wipe(&all->mirrors[id], history_draw(all, 2) == 0);
}

void histories_lost(struct histories *all)
{
    for (unsigned id = 1; id <= all->sim->servers_count; id++) {
        histories_wiped(all, id);
    }
    end_past(all);
    begin_past(all);
}

void histories_restored(struct histories *all, zxid_t zxid, struct tree *tree)
{
    struct restored *restored = ARENA_NEW(all->past.arena, struct restored, 1);

    restored->tree = tree;
    map_add_number(&all->restored, &restored->link, zxid);
}

static bool can_be_asked(const struct server *server)
{
    struct inspect_point point;

    if (!server->up || server->paused || !server->accepting) {
        return false;
    }
    inspect_point(server->replica, &point);
    return point.whole && point.zxid == replica_durable_zxid(server->replica);
}

static void ask_one(struct histories *all, struct server *server)
{
    const struct identity_of *identity =
        &history_identities[history_draw(all, IDENTITIES)];
    uint64_t die = history_draw(all, 10);

    /* After a restart a read-only server may be behind its index, which then
     * takes a later committed state for the present. */
    if (die < 2 || replica_durable_zxid(server->replica) <
                       all->mirrors[server->id].applied_max) {
        history_check_state(all, server, &history_identities[0]);
    } else if (die < 3) {
        history_check_state(all, server, identity);
    } else if (die < 4) {
        history_check_log(all, server, identity);
    } else if (die < 5) {
        history_check_time(all, server);
    } else {
        follower_step(all, server,
                      &all->followers[history_draw(all, FOLLOWERS)]);
    }
    arena_reset(all->arena);
}

/* The history's thread runs at any time, also while its server loads a tree. */
void histories_tick(struct histories *all)
{
    struct sim *sim = all->sim;
    unsigned id = 1 + (unsigned)history_draw(all, sim->servers_count);
    struct server *server = server_of(sim, id);

    history_write(all);
    arena_reset(all->arena);
    if (!server->up || server->paused || sim->failed) {
        return;
    }
    if (all->damages && history_draw(all, 200) == 0) {
        damage(all, id);
    }
    if (history_draw(all, 2) == 0) {
        expect(all, id, mirror_idle(&all->mirrors[id]));
        history_advance_on(all, server);
        (void)history_do_background_work(all->mirrors[id].history);
    }
    if (can_be_asked(server) && history_draw(all, 4) == 0) {
        ask_one(all, server);
    }
}

void histories_settled(struct histories *all)
{
    for (unsigned id = 1; id <= all->sim->servers_count; id++) {
        struct server *server = server_of(all->sim, id);

        for (size_t i = 0; i < FOLLOWERS && can_be_asked(server); i++) {
            ask_one(all, server);
            follower_step(all, server, &all->followers[i]);
        }
    }
}
