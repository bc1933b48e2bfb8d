/* Tests 'corral migrate' under interruptions and power failures. Whichever
 * commands are interrupted, in any order, the ZooKeeper ensemble and the Corral
 * ensemble must never both be able to serve. The commands run against servers
 * that this file simulates. */
#include <criterion/criterion.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/security_options.h"
#include "base/mem.h"
#include "proto/cluster_id.h"
#include "server/migrate/cluster.h"
#include "tools/corral/migrate/migrate.h"
#include "tools/corral/output.h"

#define SERVERS_MAX 5
#define LAST_ZXID 100

/* Events that can occur when a command sends a request to a server. */
enum event {
    COMMAND_DIES,     /* The command dies before sending the request. */
    ANSWER_IS_LOST,   /* The command dies after the request takes effect. */
    POWER_FAILS,      /* The server loses power before the request. */
    POWER_FAILS_THEN, /* The server loses power after the request. */
    ALL_POWER_FAILS,
    ABORTED_MEANWHILE,  /* A concurrent command aborts the migration. */
    FINISHED_MEANWHILE, /* A concurrent command finishes the migration. */
    EVENTS
};

static struct {
    size_t count;
    uint8_t ids[SERVERS_MAX][PEER_CLUSTER_ID_SIZE]; /* Stored cluster IDs. */
    bool up[SERVERS_MAX];
    bool zk_runs[3], zk_away[3];
    uint32_t zk_attempt[3]; /* The attempt that last stopped each server. */
    bool overtaken; /* A finish runs while an abort restarts ZooKeeper. */
    bool zk_elects; /* Corral does not know ZooKeeper's leader yet. */
    bool logs_fail; /* ZooKeeper's logs cannot be read. */
    bool weighted;  /* The first of three servers is a quorum by itself. */
    bool dead;      /* The running command has died. */
    int orders, event_at;
    enum event event;
    int64_t now_ms;
} world;

static size_t count_zookeeper(void)
{
    size_t count = 0;

    for (size_t i = 0; i < 3; i++) {
        count += world.zk_runs[i];
    }
    return count;
}

static bool knows_leader(void)
{
    return count_zookeeper() * 2 > 3 && !world.zk_elects;
}

/* Counts the servers that have joined the same ensemble as `server`. */
static size_t count_joined(size_t server, bool up)
{
    size_t count = 0;

    for (size_t i = 0; i < world.count; i++) {
        count += cluster_has_joined(world.ids[i]) &&
                 memcmp(world.ids[i], world.ids[server],
                        sizeof(world.ids[i])) == 0 &&
                 (!up || world.up[i]);
    }
    return count;
}

/* Returns true if the ensemble that `server` has joined has a quorum. */
static bool has_quorum(size_t server, bool up)
{
    if (world.weighted) {
        return cluster_has_joined(world.ids[0]) && (!up || world.up[0]) &&
               memcmp(world.ids[0], world.ids[server], sizeof(world.ids[0])) ==
                   0;
    }
    return count_joined(server, up) * 2 > world.count;
}

static bool has_taken_over(void)
{
    for (size_t i = 0; i < world.count; i++) {
        if (has_quorum(i, false)) {
            return true;
        }
    }
    return false;
}

/* Asserts that at most one ensemble can serve. Corral servers that are down are
 * included, because they can serve as soon as they have power again. */
static void check(void)
{
    cr_assert(!(has_taken_over() && count_zookeeper() * 2 > 3),
              "both ensembles can serve");
}

/* ---- Stubs for the rest of the CLI --------------------------------------- */

int cli_error(const struct cli *cli, int status, const char *format, ...)
{
    (void)cli;
    (void)format;
    return status;
}
int cli_error_about(const struct cli *cli, int status, const char *text,
                    const char *word)
{
    (void)cli;
    (void)text;
    (void)word;
    return status;
}
void cli_notice(const struct cli *cli, const char *format, ...)
{
    (void)cli;
    (void)format;
}
void cli_println(const struct cli *cli, enum cli_color color, const char *text)
{
    (void)cli;
    (void)color;
    (void)text;
}
struct json cli_json_begin(const char *key, const char *text)
{
    static struct buf out;

    (void)key;
    (void)text;
    return (struct json){.out = &out};
}
void cli_print_json(struct json *json)
{
    buf_deinit(json->out);
}
/* Returns a value only for --run, which is the first option. */
const char *cli_opt_value(const struct cli_args *args, int id)
{
    (void)args;
    return id == CLI_OPTION_LAST ? "sh" : NULL;
}
struct corral_options
security_client_options(const struct security_options *access)
{
    (void)access;
    return (struct corral_options){0};
}

static int command(const char *name)
{
    char servers[] = "a:1,b:1,c:1,d:1,e:1";
    char *words[] = {servers};
    struct cli_args args = {.name = name, .words = words, .count = 1};
    const struct cli_command *found = cli_migrate_commands;
    struct cli cli = {0};

    servers[4 * world.count - 1] = '\0';
    while (strcmp(found->name, name) != 0) {
        found++;
    }
    return found->run(&cli, &args);
}

/* ---- Simulated Corral servers (see server/migrate/command.c) ------------- */

static bool read_id(const char *text, uint8_t id[PEER_CLUSTER_ID_SIZE])
{
    for (size_t i = 0; i < PEER_CLUSTER_ID_SIZE; i++) {
        char byte[3] = {text[2 * i], text[2 * i + 1], '\0'};

        id[i] = (uint8_t)strtoul(byte, NULL, 16);
    }
    return true;
}

static bool take(size_t server, const char *order)
{
    uint8_t *own = world.ids[server], id[PEER_CLUSTER_ID_SIZE];
    char cluster[64], most[8] = "";
    uint32_t attempt = 0;
    uint64_t zxid;

    if (sscanf(order, "abort %" SCNx32, &attempt) == 1) {
        if (cluster_has_joined(own)) {
            return false;
        }
        cluster_make_following_id(attempt, own);
    } else if (sscanf(order, "leave %" SCNx32 " %63s", &attempt, cluster) ==
               2) {
        (void)read_id(cluster, id);
        if (memcmp(own, id, sizeof(id)) != 0 || has_quorum(server, true)) {
            return false;
        }
        cluster_make_following_id(attempt, own);
    } else if (sscanf(order, "join %" SCNx64 " %63s %" SCNx32 " %7s", &zxid,
                      cluster, &attempt, most) >= 2) {
        (void)read_id(cluster, id);
        cluster_make_joined_id(attempt, id);
        if (knows_leader() ||
            !cluster_may_join(own, id, strcmp(most, "most") == 0)) {
            return false;
        }
        memcpy(own, id, sizeof(id));
    } else {
        return strncmp(order, "append ", 7) == 0 && !knows_leader();
    }
    check();
    return true;
}

static void happen(size_t server)
{
    bool was_dead = world.dead;

    switch (world.event) {
        case COMMAND_DIES:
        case ANSWER_IS_LOST:
            world.dead = true;
            break;
        case POWER_FAILS:
        case POWER_FAILS_THEN:
            world.up[server] = false;
            break;
        case ALL_POWER_FAILS:
            memset(world.up, 0, sizeof(world.up));
            break;
        case ABORTED_MEANWHILE:
        case FINISHED_MEANWHILE:
            (void)command(world.event == ABORTED_MEANWHILE ? "migrate abort"
                                                           : "migrate finish");
            world.dead = was_dead;
            break;
        default:
            break;
    }
}

bool migration_send_command(struct migration *move,
                            struct migration_server *server, struct slice order)
{
    size_t i = (size_t)(server - move->servers);
    bool now = ++world.orders == world.event_at;
    bool done = false;
    char line[128];

    (void)snprintf(line, sizeof(line), "%.*s", (int)order.len,
                   (const char *)order.ptr);
    if (now && world.event != ANSWER_IS_LOST &&
        world.event != POWER_FAILS_THEN) {
        happen(i);
    }
    if (!world.dead && world.up[i]) {
        done = take(i, line);
    }
    if (now &&
        (world.event == ANSWER_IS_LOST || world.event == POWER_FAILS_THEN)) {
        happen(i);
    }
    done = done && !world.dead && world.up[i];
    (void)snprintf(server->why, sizeof(server->why), "%s",
                   done ? "" : "refused");
    return done;
}

int migration_check_transport(const struct migration *move, const char *name)
{
    (void)move;
    (void)name;
    return CLI_OK;
}

int migration_check_administrator(struct migration *move, const char *name)
{
    (void)move;
    (void)name;
    return CLI_OK;
}

void migration_poll_servers(struct migration *move)
{
    bool leads = knows_leader();

    if (move->hosts == NULL) {
        move->hosts = MEM_ARRAY(struct zookeeper_host, 3);
        move->hosts_count = 3;
        for (size_t i = 0; i < 3; i++) {
            move->hosts[i].id = (int64_t)i + 1;
        }
        migration_add_config(
            move,
            SLICE_LITERAL("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2"),
            true);
    }
    for (size_t i = 0; i < move->servers_count; i++) {
        struct migration_server *server = &move->servers[i];
        bool joined = cluster_has_joined(world.ids[i]);

        server->answered = world.up[i] && !world.dead;
        if (!server->answered) {
            continue;
        }
        server->stage = joined  ? STAGE_MOVED
                        : leads ? STAGE_FOLLOWING
                                : STAGE_COMPLETE;
        for (size_t k = 0; k < PEER_CLUSTER_ID_SIZE; k++) {
            (void)snprintf(server->cluster + 2 * k, 3, "%02x", world.ids[i][k]);
        }
        server->why[0] = '\0';
        server->attempt = cluster_attempt(world.ids[i]);
        server->serving = joined && has_quorum(i, true);
        server->leader = !joined && leads;
        server->voters = (int64_t)world.count;
        server->id = (int64_t)i + 1;
        if (world.weighted) {
            members_parse_votes("server.1=a:1:2\nserver.2=b:1:2\n"
                                "server.3=c:1:2\ngroup.1=1:2:3\nweight.1=3",
                                &server->votes);
        }
        server->zxid = LAST_ZXID;
        server->epoch = 1;
    }
}

int64_t migration_sleep(int ms)
{
    world.now_ms += ms > 0 ? 1000 : 0; /* Nothing changes while sleeping. */
    return world.now_ms;
}

/* ---- Simulated ZooKeeper hosts ------------------------------------------- */

void migration_check_hosts(struct migration *move)
{
    for (size_t i = 0; i < 3; i++) {
        move->hosts[i].reached = !world.dead;
        move->hosts[i].disabled = !world.dead && world.zk_away[i];
    }
}

void migration_stop_zookeeper(struct migration *move)
{
    for (size_t i = 0; i < 3 && !world.dead; i++) {
        world.zk_runs[i] = false;
        world.zk_away[i] = true;
        world.zk_attempt[i] = move->attempt;
        move->hosts[i].disabled = true;
        move->hosts[i].stopped = true;
    }
}

void migration_restart_zookeeper(struct migration *move)
{
    for (size_t i = 0; i < 3; i++) {
        if (i == 1 && world.overtaken) {
            world.overtaken = false;
            (void)command("migrate finish");
        }
        move->hosts[i].reached =
            !world.dead &&
            (!world.zk_away[i] || world.zk_attempt[i] != move->attempt);
        if (move->hosts[i].reached) {
            world.zk_runs[i] = true;
            world.zk_away[i] = false;
            check();
        }
    }
}

void migration_read_logs(struct migration *move)
{
    for (size_t i = 0; i < 3; i++) {
        move->hosts[i].reached = !world.dead && !world.logs_fail;
        move->hosts[i].log.last = LAST_ZXID;
        move->hosts[i].log.epoch = 1;
    }
}

void migration_read_local_configs(struct migration *move)
{
    (void)move;
}

void migration_resolve_other_addresses(struct migration *migration)
{
    (void)migration;
}

void migration_find_moved_voters(struct migration *move)
{
    (void)move;
}

const struct zookeeper_host *
migration_find_local_host(const struct migration *move)
{
    (void)move;
    return NULL;
}

bool migration_host_is_down(const struct zookeeper_host *host, int timeout_ms)
{
    (void)host;
    (void)timeout_ms;
    return count_zookeeper() == 0;
}

/* ---- the tests ----------------------------------------------------------- */

static void begin(size_t count)
{
    memset(&world, 0, sizeof(world));
    world.count = count;
    for (size_t i = 0; i < count; i++) {
        world.up[i] = true;
        cluster_make_following_id(0, world.ids[i]);
    }
    for (size_t i = 0; i < 3; i++) {
        world.zk_runs[i] = true;
    }
}

/* Repairs all faults, but leaves the Corral server `off` down. Pass SERVERS_MAX
 * to start all servers. */
static void recover(size_t off)
{
    world.dead = false;
    world.event_at = 0;
    world.logs_fail = false;
    for (size_t i = 0; i < world.count; i++) {
        world.up[i] = i != off;
    }
}

/* Asserts that, with all servers up, at most two runs of 'finish' bring all
 * Corral servers into one ensemble, whatever has happened before. */
static void finish_at_last(const char *what)
{
    recover(SERVERS_MAX);
    if (command("migrate finish") != CLI_OK || count_joined(0, true) < 3) {
        (void)command("migrate finish");
    }
    cr_assert_eq(count_joined(0, true), world.count, "%s", what);
    cr_assert_eq(count_zookeeper(), 0, "%s", what);
    cr_assert_neq(command("migrate abort"), CLI_OK, "%s", what);
}

Test(migrate, interrupted_commands_never_let_both_ensembles_serve)
{
    static const char *const names[] = {"migrate finish", "migrate abort"};
    char what[128];
    int cases = 0;

    for (int first = 0; first < 2; first++) {
        for (int event = 0; event < EVENTS; event++) {
            bool fired = true;

            for (int at = 1; fired; at++) {
                fired = false;
                for (int rest = 0; rest < 2 * 4 * 2 * 2 * 2; rest++) {
                    int second = rest % 2, off = rest / 2 % 4;

                    (void)snprintf(what, sizeof(what),
                                   "%s, event %d at order %d, then %s without "
                                   "%d, %d",
                                   names[first], event, at, names[second], off,
                                   rest / 8);
                    begin(3);
                    world.event = (enum event)event;
                    world.event_at = at;
                    world.logs_fail = rest / 8 % 2 == 1;
                    world.zk_elects = rest / 16 % 2 == 1;
                    world.weighted = rest / 32 == 1;
                    (void)command(names[first]);
                    fired |= world.orders >= at;
                    recover(off < 3 ? (size_t)off : SERVERS_MAX);
                    if (command(names[second]) == CLI_OK && second == 1) {
                        cr_assert_eq(count_zookeeper(), 3, "%s", what);
                    }
                    finish_at_last(what);
                    cases++;
                }
            }
        }
    }
    cr_assert_gt(cases, 1000);
}

Test(migrate, random_commands_and_failures_never_cause_split_brain)
{
    unsigned state = 1;

    for (int seed = 1; seed <= 3000; seed++) {
        char what[32];

        (void)snprintf(what, sizeof(what), "seed %d", seed);
        state = (unsigned)seed * 2654435761U;
        begin(seed % 2 == 0 ? 3 : 5);
        for (int step = 0; step < 6; step++) {
            state = state * 1103515245U + 12345;
            recover(state >> 16 & 7);
            world.up[(state >> 20) % world.count] = (state >> 24 & 3) != 0;
            world.orders = 0;
            world.event = (enum event)((state >> 8) % EVENTS);
            world.event_at = (int)(state >> 12 & 15);
            world.logs_fail = (state >> 26 & 7) == 0;
            world.zk_elects = (state >> 22 & 1) != 0;
            (void)command((state >> 29 & 3) == 0 ? "migrate abort"
                                                 : "migrate finish");
        }
        finish_at_last(what);
    }
}

/* The operator starts a finish without waiting for the abort to complete. */
Test(migrate, migrate_abort_fails_if_a_concurrent_migrate_finish_overtakes_it)
{
    begin(3);
    world.logs_fail = true;
    (void)command("migrate finish");
    recover(SERVERS_MAX);
    world.overtaken = true;
    cr_expect_neq(command("migrate abort"), CLI_OK);
    cr_expect_eq(count_joined(0, true), 3);
    cr_expect_eq(count_zookeeper(), 0);
}

Test(migrate, cluster_ids_stay_compatible_with_the_first_release)
{
    uint8_t follower[PEER_CLUSTER_ID_SIZE], id[] = "xxxx123456789012";

    cluster_make_following_id(0, follower);
    cr_expect_arr_eq(follower, "corral migrating", sizeof(follower));
    cluster_make_joined_id(0, id);
    cr_expect_arr_eq(id, "move123456789012", sizeof(follower));
    cr_expect(cluster_may_join(follower, id, false));
    cluster_make_following_id(7, follower);
    cr_expect(cluster_is_following(follower));
    cr_expect_eq(cluster_attempt(follower), 7);
    cr_expect_not(cluster_may_join(follower, id, false));
    cr_expect(cluster_may_join(follower, id, true));
    /* The ZooKeeper hosts are lost, so an operator forces a new ensemble. */
    cluster_id_advance(follower, 5);
    cr_expect_not(cluster_is_following(follower));
}

/* The ensembles of two attempts can have the same last transaction. Neither may
 * be mistaken for the successor of the other. */
Test(migrate, cluster_ids_of_different_attempts_are_unrelated)
{
    uint8_t ids[2][PEER_CLUSTER_ID_SIZE];

    for (int i = 0; i < 2; i++) {
        begin(3);
        cr_assert_eq(command("migrate abort"), CLI_OK);
        cr_assert_eq(command("migrate finish"), CLI_OK);
        memcpy(ids[i], world.ids[0], sizeof(ids[i]));
    }
    cr_expect_not(cluster_id_is_successor(ids[0], ids[1]));
    cr_expect_not(cluster_id_is_successor(ids[1], ids[0]));
}
