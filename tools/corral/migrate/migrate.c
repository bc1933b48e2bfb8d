/* Implements "corral migrate", which replaces a ZooKeeper ensemble with the
 * Corral servers that follow it. Each step reports what was done, what comes
 * next, and how to roll back. */
#include "tools/corral/migrate/migrate.h"

#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include <openssl/evp.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/mem.h"
#include "client-lib/auth/secure.h"
#include "tools/corral/output.h"

#define ORDER_MAX ((size_t)1024 * 1024)
#define POLL_MS 20
#define READY_EVERY_MS 200
/* how long Corral servers may take to execute a command */
#define DONE_MS 60000
#define DOWN_MS 1000 /* how long a host may take to refuse a connection */
#define PAGE_PORT 8080

/* ---- Stopping ZooKeeper ---- */

/* REACHED: the last script succeeded. AWAY: ZooKeeper is stopped and
 * disabled. */
enum of_host { REACHED, AWAY };

static bool is_host(const struct move_host *host, enum of_host what)
{
    return what == REACHED ? host->reached : host->away && host->stopped;
}

static size_t count_hosts(const struct move *move, enum of_host what)
{
    size_t count = 0;

    for (size_t i = 0; i < move->hosts_count; i++) {
        count += !move->hosts[i].observer && is_host(&move->hosts[i], what);
    }
    return count;
}

static size_t count_voters(const struct move *move)
{
    size_t count = 0;

    for (size_t i = 0; i < move->hosts_count; i++) {
        count += move->hosts[i].observer ? 0 : 1;
    }
    return count;
}

static bool is_majority(const struct move *move, enum of_host what)
{
    return count_hosts(move, what) * 2 > count_voters(move);
}

static void print_failed(const struct move *move, enum of_host what)
{
    for (size_t i = 0; i < move->hosts_count; i++) {
        const struct move_host *host = &move->hosts[i];

        if (!is_host(host, what)) {
            move_say(move, CLI_RED, "  server %" PRId64 " on %s: %s", host->id,
                     host->name,
                     host->why[0] != '\0' ? host->why : "out of reach");
        }
    }
}

/* Rolls back after a failure. Starts a new attempt before ZooKeeper is
 * restarted, so that the two ensembles can never both serve clients. */
static int give_up(struct move *move, const char *why)
{
    if (!move_begin_attempt(move)) {
        return cli_error(move->cli, CLI_FAILED,
                         "%s, and no majority of Corral's servers says that it "
                         "will not take over: ZooKeeper's servers stay as they "
                         "are. Next: start Corral's, then 'corral migrate "
                         "finish' or 'corral migrate abort'",
                         why);
    }
    if (move->run != NULL) {
        move_back(move);
        print_failed(move, REACHED);
        return cli_error(move->cli, CLI_FAILED,
                         is_majority(move, REACHED)
                             ? "%s; ZooKeeper's servers were started again, "
                               "and Corral's go on following"
                             : "%s; no majority of ZooKeeper's servers could "
                               "be started again: 'corral migrate abort' "
                               "tries it once more",
                         why);
    }
    return cli_error(move->cli, CLI_FAILED,
                     "%s. To go back: rename myid.corral to myid, start "
                     "ZooKeeper's servers; Corral's go on following",
                     why);
}

static int stop_by_shell(struct move *move)
{
    int64_t began_ms;

    move_look(move);
    if (!is_majority(move, REACHED)) {
        print_failed(move, REACHED);
        return cli_error(move->cli, CLI_FAILED,
                         "--run reaches no majority of ZooKeeper's servers; "
                         "nothing was changed");
    }
    move_say(move, CLI_PLAIN, "Reading ZooKeeper's logs while it runs ...");
    move_read_logs(move);
    if (!is_majority(move, REACHED)) {
        print_failed(move, REACHED);
        return cli_error(move->cli, CLI_FAILED,
                         "no majority of ZooKeeper's logs can be read; nothing "
                         "was changed");
    }
    move_say(move, CLI_PLAIN, "Stopping ZooKeeper's servers ...");
    began_ms = move_wait(0);
    move_stop(move);
    if (!is_majority(move, AWAY)) {
        print_failed(move, AWAY);
        return give_up(move, "no majority of ZooKeeper's servers has stopped");
    }
    move_say(
        move, CLI_PLAIN,
        "%zu of %zu are stopped and cannot start again: their myid is now in "
        "myid.corral (%" PRId64 " ms).",
        count_hosts(move, AWAY), count_voters(move), move_wait(0) - began_ms);
    return CLI_OK;
}

/* Waits for the operator to press Enter. Returns false at the end of input. */
static bool wait_for_enter(const struct move *move)
{
    int c;

    move_say(move, CLI_YELLOW, "Then press Enter. (Ctrl-C: give up.)");
    do {
        c = getchar();
    } while (c != '\n' && c != EOF);
    return c == '\n';
}

/* Returns true if the operator has stopped, disabled and copied a majority of
 * the ZooKeeper servers. */
static bool check_by_hand(struct move *move)
{
    move_look(move);
    for (size_t i = 0; i < move->hosts_count; i++) {
        struct move_host *host = &move->hosts[i];

        host->stopped = move_is_down(host, DOWN_MS);
        (void)snprintf(host->why, sizeof(host->why), "%s",
                       !host->stopped   ? "it is not known to be stopped"
                       : !host->reached ? "there is no copy of its data"
                                        : "its copy has a myid: rename that "
                                          "on its machine first");
        host->away = host->away && host->stopped;
    }
    print_failed(move, AWAY);
    return is_majority(move, AWAY);
}

static int stop_by_hand(struct move *move)
{
    move_say(move, CLI_PLAIN, "1. Stop ZooKeeper's servers:");
    for (size_t i = 0; i < move->hosts_count; i++) {
        move_say(move, CLI_PLAIN, "     server %" PRId64 " on %s",
                 move->hosts[i].id, move->hosts[i].name);
    }
    move_say(
        move, CLI_PLAIN,
        "2. On each rename dataDir/myid to myid.corral: then it cannot start "
        "again.");
    move_say(
        move, CLI_PLAIN,
        "3. Copy its dataDir, and what is in its dataLogDir if it has one, to "
        "%s here; {id} is the server's number.",
        move->copies);
    do {
        if (!wait_for_enter(move)) {
            return give_up(move, "nobody confirms it");
        }
    } while (!check_by_hand(move));
    return CLI_OK;
}

/* ---- Switching over to Corral ---- */

/* Returns true if the server has all transactions up to zxid. After a snapshot
 * at the start of an epoch, its zxid has the counter 0 and is in no log. */
static bool has_all(const struct move_server *server, uint64_t zxid)
{
    return strcmp(server->stage, "complete") == 0 &&
           (server->zxid == zxid ||
            (server->zxid > zxid && zxid_counter(server->zxid) == 0));
}

static bool serves(const struct move_server *server, uint64_t zxid)
{
    (void)zxid;
    return strcmp(server->stage, "moved") == 0 && server->serving;
}

static bool has_leader(const struct move_server *server, uint64_t zxid)
{
    (void)zxid;
    return server->leader != 0;
}

/* Waits until no Corral server sees a ZooKeeper leader. An unreachable leader
 * steps down after syncLimit without followers. Returns false on a timeout. */
static bool wait_without_leader(struct move *move)
{
    int64_t until_ms = move_wait(0) + DONE_MS;

    for (;;) {
        move_ask(move);
        if (move_count(move, false, has_leader, 0) == 0) {
            return true;
        }
        if (move_wait(POLL_MS) > until_ms) {
            return false;
        }
    }
}

/* Returns the log of the server that ZooKeeper would elect as its leader. */
static const struct move_log *find_best(const struct move *move)
{
    const struct move_log *best = NULL;

    for (size_t i = 0; i < move->hosts_count; i++) {
        const struct move_log *log = &move->hosts[i].log;

        if (move->hosts[i].reached && !move->hosts[i].observer &&
            (best == NULL || log->epoch > best->epoch ||
             (log->epoch == best->epoch && log->last > best->last))) {
            best = log;
        }
    }
    return best;
}

/* Sends the remaining transactions to a server, in commands of limited size. */
static bool send_rest(struct move *move, struct move_server *server,
                      const struct move_log *log, uint32_t epoch)
{
    struct slice left = buf_bytes(&log->txns);
    bool done = true;

    do {
        struct buf order = {0};

        buf_printf(&order, "append %" PRIu32 "\n", epoch);
        while (left.len > 0 && order.len < ORDER_MAX) {
            size_t size = 4 + (size_t)bytes_load32(left.ptr);

            buf_append(&order, slice_make(left.ptr, size));
            left = slice_after(left, size);
        }
        done = move_order(move, server, buf_bytes(&order));
        buf_finish(&order);
    } while (done && left.len > 0);
    return done;
}

/* Identifies the Corral ensemble that replaces ZooKeeper. */
struct ensemble {
    char cluster[33]; /* the cluster ID in hexadecimal */
    uint32_t attempt;
};

/* Tells the servers that still follow ZooKeeper to join the ensemble. If the
 * last argument is true, a majority has already joined, so late servers and
 * servers in other attempts may join too. */
static void order_join(struct move *move, const struct ensemble *ensemble,
                       bool anew, bool most)
{
    char order[128];

    for (size_t i = 0; i < move->servers_count; i++) {
        struct move_server *server = &move->servers[i];

        server->ordered = move_has_joined(server, 0);
        if (!move_follows(server, 0)) {
            continue;
        }
        /* For a new ensemble, require that the server's zxid is unchanged since
         * the last poll. An existing ensemble accepts any state. */
        (void)snprintf(order, sizeof(order),
                       "join %" PRIx64 " %s %" PRIx32 "%s",
                       anew ? server->zxid : 0, ensemble->cluster,
                       ensemble->attempt, most ? " most" : "");
        server->ordered = move_order(move, server, slice_from_text(order));
    }
}

static int take_over(struct move *move, const struct ensemble *ensemble,
                     bool anew)
{
    order_join(move, ensemble, anew, false);
    if (!move_wait_for_quorum(move, serves, 0)) {
        for (size_t i = 0; i < move->servers_count; i++) {
            const struct move_server *server = &move->servers[i];

            if (server->why[0] != '\0') {
                move_say(move, CLI_RED, "  %s: %s", server->address,
                         server->why);
            }
        }
        return cli_error(move->cli, CLI_FAILED,
                         "they do not serve yet: 'corral migrate status', and "
                         "their logs, say more; 'corral migrate finish' goes "
                         "on from here");
    }
    if (move_count(move, false, move_follows, 0) > 0) {
        order_join(move, ensemble, false, true);
        (void)move_wait_for_quorum(move, serves, 0);
    }
    return CLI_OK;
}

/* Derives the cluster ID deterministically, so that two operators who finish
 * the same migration concurrently do not create two separate ensembles. */
static void make_cluster(const struct move *move, zxid_t last,
                         struct ensemble *ensemble)
{
    struct buf text = {0};
    uint8_t hash[32];
    unsigned len;

    buf_printf(&text, "corral migrate %" PRIx64, last);
    if (ensemble->attempt != 0) { /* Omit attempt 0, as older releases do. */
        buf_printf(&text, " attempt %" PRIx32, ensemble->attempt);
    }
    for (size_t i = 0; i < move->hosts_count; i++) {
        buf_printf(&text, " %s:%u", move->hosts[i].name,
                   (unsigned)move->hosts[i].quorum_port);
    }
    CHECK(EVP_Digest(text.data, text.len, hash, &len, EVP_sha256(), NULL) == 1);
    for (size_t i = 0; i < 16; i++) {
        (void)snprintf(ensemble->cluster + 2 * i, 3, "%02x", hash[i]);
    }
    buf_finish(&text);
}

/* Transfers the last transactions from the stopped ZooKeeper servers, and
 * switches over to Corral. */
static int complete(struct move *move)
{
    const struct move_log *best;
    struct ensemble ensemble = {.attempt = move->attempt};
    uint32_t epoch;

    move_read_logs(move);
    best = find_best(move);
    if (!is_majority(move, REACHED) || best == NULL) {
        print_failed(move, REACHED);
        return give_up(move, "no majority of ZooKeeper's logs can be read");
    }
    if (!wait_without_leader(move)) {
        return give_up(move,
                       "a server of ZooKeeper's out of reach still leads");
    }
    epoch = best->epoch > zxid_epoch(best->last) ? best->epoch
                                                 : zxid_epoch(best->last);
    for (size_t i = 0; i < move->servers_count; i++) {
        struct move_server *server = &move->servers[i];

        server->ordered =
            server->answered && send_rest(move, server, best, epoch);
        if (!server->ordered) {
            move_say(move, CLI_RED, "  %s: %s", server->address, server->why);
        }
    }
    if (!move_wait_for_quorum(move, has_all, best->last)) {
        return give_up(move, "no quorum of Corral's servers has all of "
                             "ZooKeeper's transactions");
    }
    move_say(move, CLI_PLAIN,
             "Corral's servers have all transactions up to 0x%" PRIx64
             ". They take over ...",
             best->last);
    make_cluster(move, best->last, &ensemble);
    return take_over(move, &ensemble, true);
}

/* ---- Commands ---- */

/* Reports a successful migration, and lists the servers that need attention. */
static int print_moved(const struct move *move, int status)
{
    if (status != CLI_OK) {
        return status;
    }
    move_say(move, CLI_GREEN,
             "Done: clients are served by Corral. Next: take the lines "
             "migrateFrom out of zoo.cfg, and keep ZooKeeper's servers "
             "stopped.");
    for (size_t i = 0; i < move->servers_count; i++) {
        const struct move_server *server = &move->servers[i];

        if (!move_has_joined(server, 0)) {
            move_say(move, CLI_YELLOW,
                     "%s has not joined (%s): leave its lines migrateFrom, and "
                     "run 'corral migrate finish' again when it is back.",
                     server->address,
                     server->why[0] != '\0' ? server->why : server->stage);
        }
    }
    for (size_t i = 0; i < move->hosts_count; i++) {
        const struct move_host *host = &move->hosts[i];

        if (!host->away || !host->stopped) {
            move_say(move, CLI_YELLOW,
                     "Out of reach was ZooKeeper's server %" PRId64
                     " on %s. Alone it commits nothing, but may show old data: "
                     "stop it, and rename its dataDir/myid to myid.corral.",
                     host->id, host->name);
        }
    }
    return CLI_OK;
}

/* Makes servers leave any minority ensemble that a concurrent command created.
 * They follow ZooKeeper again until the next "finish". */
static void leave_others(struct move *move, const struct ensemble *ensemble)
{
    char order[64];

    for (size_t i = 0; i < move->servers_count; i++) {
        struct move_server *server = &move->servers[i];

        if (move_has_joined(server, 0) &&
            strcmp(server->cluster, ensemble->cluster) != 0) {
            (void)snprintf(order, sizeof(order), "leave %" PRIx32 " %s",
                           ensemble->attempt, server->cluster);
            (void)move_order(move, server, slice_from_text(order));
        }
    }
}

/* Completes an earlier "finish" that did not reach all servers. */
static int resume_move(struct move *move, const struct move_server *joined)
{
    struct ensemble ensemble = {.attempt = joined->attempt};

    (void)snprintf(ensemble.cluster, sizeof(ensemble.cluster), "%s",
                   joined->cluster);
    move_say(move, CLI_PLAIN,
             "Some have taken over already; the others join them.");
    move->attempt = joined->attempt;
    if (move->run != NULL) {
        move_look(move);
        move_stop(move);
    }
    for (size_t i = 0; i < move->hosts_count && move->run == NULL; i++) {
        struct move_host *host = &move->hosts[i];

        host->stopped = host->away = move_is_down(host, DOWN_MS);
    }
    if (move_has_taken_over(move)) {
        leave_others(move, &ensemble);
    }
    return take_over(move, &ensemble, false);
}

/* Sets move->attempt to the attempt in which a quorum of servers follows
 * ZooKeeper. Returns false if there is no such attempt, which happens after a
 * partial "abort". */
static bool find_attempt(struct move *move)
{
    for (size_t i = 0; i < move->servers_count; i++) {
        move->attempt = move->servers[i].attempt;
        if (move_is_quorum(move, move_count(move, false, move_is_in_attempt,
                                            move->attempt))) {
            return true;
        }
    }
    return false;
}

/* Returns true if a partial switchover can continue, because no server reports
 * another attempt, another ensemble or a ZooKeeper leader. */
static bool may_go_on(const struct move *move, const struct move_server *joined)
{
    for (size_t i = 0; i < move->servers_count; i++) {
        const struct move_server *server = &move->servers[i];

        if (server->answered &&
            (server->attempt != joined->attempt || server->leader != 0 ||
             (move_has_joined(server, 0) &&
              strcmp(server->cluster, joined->cluster) != 0))) {
            return false;
        }
    }
    return true;
}

/* Returns true if an earlier "finish" stopped ZooKeeper and was then
 * interrupted. Without --run, the state of ZooKeeper is checked later. */
static bool was_interrupted(struct move *move)
{
    size_t away = 0, whole = 0;

    for (size_t i = 0; i < move->servers_count; i++) {
        whole += move->servers[i].answered && move->servers[i].epoch > 0;
    }
    if (move->run != NULL) {
        move_look(move);
        for (size_t i = 0; i < move->hosts_count; i++) {
            away += move->hosts[i].away && !move->hosts[i].observer;
        }
    }
    return move_is_quorum(move, whole) &&
           (move->run == NULL || away * 2 > count_voters(move));
}

/* Returns true if the server is ready to take over from ZooKeeper. */
static bool is_ready(const struct move_server *server, uint64_t wanted)
{
    (void)wanted;
    return strcmp(server->stage, "following") == 0 ||
           strcmp(server->stage, "complete") == 0;
}

/* Abandons a partially completed command by starting a new attempt. */
static int begin_anew(struct move *move)
{
    int64_t until_ms = move_wait(0) + DONE_MS, now_ms;

    move_say(move, CLI_PLAIN,
             "An earlier 'finish' or 'abort' did not reach all of Corral's "
             "servers: they begin again ...");
    if (!move_begin_attempt(move)) {
        (void)move_show(move);
        return cli_error(move->cli, CLI_FAILED,
                         "no majority of Corral's servers can be told so: "
                         "start the others, and run this again; ZooKeeper's "
                         "servers are as they were");
    }
    do { /* Wait until a quorum follows again, unless ZooKeeper is stopped. */
        now_ms = move_wait(READY_EVERY_MS);
        move_ask(move);
    } while (!move_is_quorum(move, move_count(move, false, is_ready, 0)) &&
             !was_interrupted(move) && now_ms < until_ms);
    return CLI_OK;
}

static int finish(struct move *move)
{
    const struct move_server *joined = move_find_joined(move);
    int status = CLI_OK;

    if (move_has_taken_over(move) ||
        (joined != NULL && may_go_on(move, joined))) {
        return print_moved(move, resume_move(move, joined));
    }
    if (joined != NULL ||
        (move_is_quorum(move, move_count(move, false, move_follows, 0)) &&
         !find_attempt(move))) {
        status = begin_anew(move);
    }
    if (status != CLI_OK) {
        return status;
    }
    if (!find_attempt(move) ||
        (!move_is_quorum(move, move_count(move, false, is_ready, 0)) &&
         !was_interrupted(move))) {
        (void)move_show(move);
        return cli_error(move->cli, CLI_FAILED, "nothing was changed");
    }
    move->known = UINT64_MAX;
    for (size_t i = 0; i < move->servers_count; i++) {
        const struct move_server *server = &move->servers[i];

        if (server->answered && server->differs) {
            return cli_error(move->cli, CLI_FAILED,
                             "%s has another tree than ZooKeeper: its log says "
                             "more; nothing was changed",
                             server->address);
        }
        if (server->answered && server->zxid != 0 &&
            server->zxid < move->known) {
            move->known = server->zxid;
        }
    }
    status = move->run != NULL ? stop_by_shell(move) : stop_by_hand(move);
    return print_moved(move, status == CLI_OK ? complete(move) : status);
}

static int abort_move(struct move *move)
{
    if (move_has_taken_over(move)) {
        return cli_error(
            move->cli, CLI_FAILED,
            "they have taken over, and clients have written since: "
            "docs/migrate.md has the way back to ZooKeeper");
    }
    if (!move_begin_attempt(move)) {
        (void)move_show(move);
        return cli_error(
            move->cli, CLI_FAILED,
            "no majority of Corral's servers says that it has "
            "not taken over; nothing was changed. Start them, and run this "
            "again. If they are gone: keep them stopped, rename myid.corral to "
            "myid on ZooKeeper's servers, and start these");
    }
    if (move->run == NULL) {
        move_say(move, CLI_PLAIN,
                 "On each of ZooKeeper's servers rename dataDir/myid.corral to "
                 "myid, and start it. Corral's servers follow again, or can be "
                 "stopped.");
        return CLI_OK;
    }
    move_back(move);
    if (count_hosts(move, REACHED) < count_voters(move)) {
        print_failed(move, REACHED);
        return cli_error(move->cli, CLI_FAILED,
                         "not all of ZooKeeper's servers were started: run "
                         "this again");
    }
    move_say(move, CLI_GREEN,
             "ZooKeeper's servers have their myid again and were started. "
             "Corral's follow them, or can be stopped.");
    return CLI_OK;
}

enum {
    OPTION_RUN = CLI_OPTION_LAST,
    OPTION_STOP,
    OPTION_START,
    OPTION_CONFIG,
    OPTION_COPIES
};

#define RUN_HELP "opens a shell on the machine of one of ZooKeeper's servers"
#define CONFIG_OPTION                         \
    CLI_ROW(OPTION_CONFIG, "zoo-cfg", "FILE", \
            .help = "ZooKeeper's (/etc/zookeeper/conf/zoo.cfg)")
#define WEB_PAGES "alpha:8090,beta:8090,gamma:8090"

static const struct cli_option finish_options[] = {
    {OPTION_RUN, "run", "COMMAND",
     .help = RUN_HELP ":\n{host} and {id} are replaced"},
    {OPTION_STOP, "stop", "COMMAND",
     .help = "stops ZooKeeper there (systemctl stop zookeeper)"},
    {OPTION_START, "start", "COMMAND",
     .help = "starts it again, if this fails"},
    CONFIG_OPTION,
    {OPTION_COPIES, "copies", "DIR",
     .help = "without --run: where you copied its data to"},
    {0}};
static const struct cli_option abort_options[] = {
    {OPTION_RUN, "run", "COMMAND", .help = RUN_HELP},
    {OPTION_START, "start", "COMMAND",
     .help = "starts ZooKeeper there (systemctl start zookeeper)"},
    CONFIG_OPTION,
    {OPTION_STOP, "stop", .value = "COMMAND"},
    {OPTION_COPIES, "copies", .value = "DIR"},
    {0}};

static const char *value_or(const struct cli_args *args, int id,
                            const char *usual)
{
    const char *value = cli_value(args, id);

    return value != NULL ? value : usual;
}

static void name_servers(struct move *move)
{
    const struct host_name *names =
        hosts_names(move->parsed, &move->servers_count);

    move->servers = MEM_ARRAY(struct move_server, move->servers_count + 1);
    for (size_t i = 0; i < move->servers_count; i++) {
        struct move_server *server = &move->servers[i];

        server->name = &names[i];
        (void)snprintf(server->address, sizeof(server->address),
                       strchr(names[i].name, ':') != NULL ? "[%s]:%u" : "%s:%u",
                       names[i].name, (unsigned)names[i].port);
    }
}

static void finish_move(struct move *move)
{
    for (size_t i = 0; i < move->hosts_count; i++) {
        buf_finish(&move->hosts[i].log.txns);
    }
    mem_free(move->hosts);
    mem_free(move->servers);
    hosts_destroy(move->parsed);
    secure_release(move->secure);
}

static int run(struct cli *cli, const struct cli_args *args)
{
    int (*fn)(struct move * move) =
        strcmp(args->name, "migrate status") == 0   ? move_show
        : strcmp(args->name, "migrate finish") == 0 ? finish
                                                    : abort_move;
    struct corral_options how = access_options(&cli->access);
    struct move move = {
        .cli = cli,
        .run = cli_value(args, OPTION_RUN),
        .stop = value_or(args, OPTION_STOP, "systemctl stop zookeeper"),
        .start = value_or(args, OPTION_START, "systemctl start zookeeper"),
        .config = value_or(args, OPTION_CONFIG, "/etc/zookeeper/conf/zoo.cfg"),
        .copies = value_or(args, OPTION_COPIES, "./zookeeper-{id}"),
    };
    uint8_t hash[32];
    const char *why;
    int status;

    if (EVP_Digest("", 0, hash, NULL, EVP_sha256(), NULL) != 1) {
        return cli_error(
            cli, CLI_FAILED,
            "OpenSSL has no SHA256 on this machine: see its openssl.cnf");
    }
    if (hosts_create(args->words[0], true, 0, &move.parsed, &why) != 0) {
        return cli_error_about(cli, CLI_USAGE, why, args->words[0]);
    }
    if (secure_create(&how, &move.secure) != CORRAL_OK) {
        hosts_destroy(move.parsed);
        return cli_error(cli, CLI_USAGE, "%s", corral_reason());
    }
    name_servers(&move);
    /* A shell may exit before reading its script. */
    (void)signal(SIGPIPE, SIG_IGN);
    move_ask(&move);
    if (move.hosts == NULL) {
        (void)move_show(&move);
        status = cli_error(cli, CLI_UNREACHABLE,
                           "no server answers: name the addresses of their web "
                           "pages (admin.serverPort)");
    } else if (move.hosts_count == 0) {
        status = cli_error(cli, CLI_FAILED,
                           "their zoo.cfg has no lines migrateFrom.server.N");
    } else if (fn != move_show && move_find_hidden(&move) != NULL) {
        const struct move_host *host = move_find_hidden(&move);

        status = cli_error(cli, CLI_FAILED,
                           "ZooKeeper's server %" PRId64 " is %s in "
                           "migrateFrom.server.%" PRId64 ": write the name of "
                           "its machine there, on one of ours at least",
                           host->id, host->name, host->id);
    } else {
        status = fn(&move);
    }
    finish_move(&move);
    return status;
}

const struct cli_command cli_migrate_commands[] = {
    {"migrate status", "SERVERS",
     "Prints how far our servers follow a ZooKeeper ensemble "
     "(docs/migrate.md).",
     NULL, 1, 1, run, .example = "migrate status " WEB_PAGES},
    {"migrate finish",
     "SERVERS [--run 'ssh {host} sh'] [--stop COMMAND] [--start COMMAND]\n"
     "       [--zoo-cfg FILE] | [--copies DIR]; SERVERS: their web pages' "
     "host:port,...",
     "Stops ZooKeeper and lets our servers take its place.", finish_options, 1,
     1, run,
     .example = "migrate finish " WEB_PAGES " --run 'ssh root@{host} sh'"},
    {"migrate abort",
     "SERVERS [--run 'ssh {host} sh'] [--start COMMAND] "
     "[--zoo-cfg FILE]",
     "Gives the service back to ZooKeeper, as long as Corral has no clients.",
     abort_options, 1, 1, run,
     .example = "migrate abort " WEB_PAGES " --run 'ssh root@{host} sh'",
     .notes =
         "      --stop, --copies as for migrate finish, without effect here\n"},
    {0}};
