/* Evaluates the migration state of the Corral servers, and aborts a migration
 * attempt by starting a new one. server/migrate/cluster.h explains how attempts
 * guarantee that ZooKeeper and Corral never both serve clients. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "base/check.h"
#include "tools/corral/migrate/migrate.h"
#include "tools/corral/output.h"

#define POLL_MS 20
/* how long Corral servers may take to execute a command */
#define DONE_MS 60000
#define OTHERS_MS 1000

void move_say(const struct move *move, enum cli_color color, const char *format,
              ...)
{
    char line[1024];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    /* With --json, standard output is reserved for the result. */
    if (move->cli->json) {
        cli_notice(move->cli, "%s", line);
        return;
    }
    cli_line(move->cli, color, line);
    (void)fflush(stdout);
}

/* ---- Server states ---- */

bool move_has_joined(const struct move_server *server, uint64_t wanted)
{
    (void)wanted;
    return server->answered && strcmp(server->stage, "moved") == 0;
}

bool move_follows(const struct move_server *server, uint64_t wanted)
{
    (void)wanted;
    return server->answered && !move_has_joined(server, 0) &&
           strcmp(server->stage, "other") != 0 &&
           strcmp(server->stage, "none") != 0;
}

bool move_is_in_attempt(const struct move_server *server, uint64_t attempt)
{
    return move_follows(server, 0) && server->attempt == attempt;
}

size_t move_count(const struct move *move, bool ordered, move_is_fn *is,
                  uint64_t wanted)
{
    size_t count = 0;

    for (size_t i = 0; i < move->servers_count; i++) {
        const struct move_server *server = &move->servers[i];

        count += !server->observer && (!ordered || server->ordered) &&
                 (is == NULL || (server->answered && is(server, wanted)));
    }
    return count;
}

bool move_is_quorum(const struct move *move, size_t count)
{
    int64_t voters = 0;

    for (size_t i = 0; i < move->servers_count; i++) {
        if (move->servers[i].answered) {
            voters = move->servers[i].voters;
        }
    }
    return voters > 0 && (int64_t)count * 2 > voters;
}

bool move_wait_for_quorum(struct move *move, move_is_fn *is, uint64_t wanted)
{
    int64_t began_ms = move_wait(0), quorum_ms = 0;

    for (;;) {
        int64_t now_ms;
        size_t count;

        move_ask(move);
        now_ms = move_wait(0);
        count = move_count(move, true, is, wanted);
        if (move_is_quorum(move, count)) {
            quorum_ms = quorum_ms == 0 ? now_ms : quorum_ms;
            if (count == move_count(move, true, NULL, 0) ||
                now_ms - quorum_ms > OTHERS_MS) {
                return true;
            }
        } else if (now_ms - began_ms > DONE_MS) {
            return false;
        }
        (void)move_wait(POLL_MS);
    }
}

/* ---- The ensemble that replaces ZooKeeper ---- */

static size_t count_cluster(const struct move *move, const char *cluster)
{
    size_t count = 0;

    for (size_t i = 0; i < move->servers_count; i++) {
        const struct move_server *server = &move->servers[i];

        count += move_has_joined(server, 0) && !server->observer &&
                 strcmp(server->cluster, cluster) == 0;
    }
    return count;
}

const struct move_server *move_find_joined(const struct move *move)
{
    const struct move_server *best = NULL;

    for (size_t i = 0; i < move->servers_count; i++) {
        const struct move_server *server = &move->servers[i];

        if (move_has_joined(server, 0) &&
            (best == NULL || (server->serving && !best->serving) ||
             (server->serving == best->serving &&
              count_cluster(move, server->cluster) >
                  count_cluster(move, best->cluster)))) {
            best = server;
        }
    }
    return best;
}

bool move_has_taken_over(const struct move *move)
{
    const struct move_server *joined = move_find_joined(move);

    return joined != NULL &&
           (joined->serving ||
            move_is_quorum(move, count_cluster(move, joined->cluster)));
}

/* ---- Starting a new attempt ---- */

/* Tells servers to enter the given attempt. If joined is false, sends "abort"
 * to the servers that follow ZooKeeper. If it is true, sends "leave" to the
 * servers that have joined a Corral ensemble. */
static void order_attempt(struct move *move, uint32_t attempt, bool joined)
{
    char order[64];

    for (size_t i = 0; i < move->servers_count; i++) {
        struct move_server *server = &move->servers[i];

        if (joined ? !move_has_joined(server, 0) : !move_follows(server, 0)) {
            server->ordered = joined && move_is_in_attempt(server, attempt);
            continue;
        }
        (void)snprintf(order, sizeof(order),
                       joined ? "leave %" PRIx32 " %s" : "abort %" PRIx32,
                       attempt, server->cluster);
        server->ordered = move_order(move, server, slice_from_text(order));
        if (!server->ordered) {
            move_say(move, CLI_RED, "  %s: %s", server->address, server->why);
        }
    }
}

/* Returns true if all servers run release 0.2.0, which does not support the
 * "abort" command, and all voters still follow ZooKeeper. In that case, no new
 * attempt is needed. */
static bool are_older(const struct move *move)
{
    for (size_t i = 0; i < move->servers_count; i++) {
        if (strcmp(move->servers[i].why, "no such order") != 0) {
            return false;
        }
    }
    return (int64_t)move_count(move, false, move_follows, 0) ==
           move->servers[0].voters;
}

bool move_begin_attempt(struct move *move)
{
    uint32_t attempt;

    move_ask(move);
    if (move_has_taken_over(move) ||
        !move_is_quorum(move, move_count(move, false, move_follows, 0))) {
        return false;
    }
    CHECK(getrandom(&attempt, sizeof(attempt), 0) == sizeof(attempt));
    attempt |= 1; /* Avoid 0, which identifies the first attempt. */
    move->attempt = attempt;
    order_attempt(move, attempt, false);
    if (are_older(move)) {
        return true;
    }
    if (!move_is_quorum(move, move_count(move, true, NULL, 0)) ||
        !move_wait_for_quorum(move, move_is_in_attempt, attempt)) {
        return false;
    }
    /* No ensemble of an earlier attempt can reach a majority now, so its
     * servers can safely leave it. */
    if (move_find_joined(move) != NULL) {
        order_attempt(move, attempt, true);
        (void)move_wait_for_quorum(move, move_is_in_attempt, attempt);
    }
    for (size_t i = 0; i < move->servers_count; i++) {
        const struct move_server *server = &move->servers[i];

        if (!server->answered || !move_is_in_attempt(server, attempt)) {
            move_say(move, CLI_YELLOW,
                     "%s could not be told (%s). It serves nobody without the "
                     "others: run this command again when it is back.",
                     server->address,
                     server->why[0] != '\0' ? server->why : server->stage);
        }
    }
    return true;
}
