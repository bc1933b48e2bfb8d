/* Performs the steps of a join, and rolls them back after a failure. README
 * explains their order. */
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "proto/server_id.h"
#include "server/join/join_internal.h"

#define NOTICE_INTERVAL_MS 10000

/* ---- the server ---- */

static bool start_server(struct join *join)
{
    const char byte = JOIN_RUN_SERVER;

    join->started = true;
    if (join->service.used) {
        return join_service_run("start") ||
               join_fail("systemctl could not start corral.service");
    }
    /* join_sleep() notices if the parent has exited. */
    (void)send(join->parent_fd, &byte, 1, MSG_NOSIGNAL);
    return true;
}

static bool stop_server(struct join *join)
{
    if (join->service.used) {
        return join_service_run("stop") ||
               join_fail("systemctl could not stop corral.service");
    }
    /* Repeat the signal, because a starting server does not act on it. */
    for (int64_t next_ms = 0; !join->parent_stopped;) {
        if (clock_monotonic_ms() >= next_ms) {
            next_ms = clock_monotonic_ms() + 1000;
            (void)kill(join->parent, SIGTERM);
        }
        (void)join_sleep(join, JOIN_POLL_MS);
    }
    return true;
}

/* Stops the standalone server that the package has started. A server with data
 * is refused first, so that its clients are not disturbed. */
static bool stop_unused_service(struct join *join)
{
    if (!join->service.used) {
        return true;
    }
    if (join_service_is_running()) {
        if (!join_data_check_running(join)) {
            return false;
        }
        join->service.stopped = true;
    }
    return stop_server(join);
}

/* ---- joining ---- */

/* Returns the member that this join has added, or NULL. */
static const struct member *find_added_member(const struct join *join)
{
    const struct member *self = join_ensemble_find_self(join);

    return self != NULL && (!join->started || self->id == join->line.id) ? self
                                                                         : NULL;
}

/* Accepts an existing member with this address only if an interrupted join has
 * added that member. */
static bool check_address_is_new(struct join *join)
{
    const struct member *self = join_ensemble_find_self(join);

    if (self != NULL && (!join->files.unfinished || self->weight > 0)) {
        return join_fail(
            "server %" PRIu64
            " already has the address %.*s. With TLS, the address comes from "
            "the certificate, so check that this machine has the right "
            "certificate, or specify the address with --advertise. Only if "
            "this machine replaces that server, first run 'corral server "
            "remove %" PRIu64 "'",
            server_number(self->id), (int)self->address.len,
            (const char *)self->address.ptr, server_number(self->id));
    }
    if (self != NULL) {
        join->line.id = self->id;
    }
    return true;
}

/* Makes every check that needs no change to the ensemble or to the files. */
static bool prepare(struct join *join)
{
    if (join_files_have_id(join)) {
        return join_fail("%s exists, but --join chooses the ID; if the "
                         "directory has no data that you need, delete the file",
                         join->files.my_id);
    }
    return join_ensemble_connect(join) && join_ensemble_fetch_settings(join) &&
           join_settings_check(join) && join_address_choose(join) &&
           check_address_is_new(join) &&
           join_settings_merge(join, &join->line, true) &&
           stop_unused_service(join) && join_data_check(join) &&
           join_address_listen(join) && join_continue(join, 0);
}

/* Adds this server as an observer. The change is conditional, so that it fails
 * if another server has taken the ID in the meantime. */
static bool reserve_id(struct join *join)
{
    int64_t deadline_ms = clock_monotonic_ms() + JOIN_REQUEST_MS;

    join->was_static = !join->ensemble.is_dynamic;
    for (;;) {
        int code = join_ensemble_read(join);
        const struct member *self = find_added_member(join);

        if (code == CORRAL_OK && self != NULL) {
            join->line.id = self->id;
            join_say("joining as server %" PRIu64 " at %s:%u:%u",
                     server_number(self->id), join->line.host,
                     join->line.quorum_port, join->line.election_port);
            return true;
        }
        if (code == CORRAL_OK) {
            join_address_choose_id(join);
            code = join_ensemble_change(join, CORRAL_MEMBERS_ADD, true);
        }
        if (code != CORRAL_OK && (!join_ensemble_is_transient(code) ||
                                  clock_monotonic_ms() >= deadline_ms)) {
            return join_ensemble_fail(join, code);
        }
        if (!join_continue(join, code == CORRAL_OK ? 0 : JOIN_POLL_MS)) {
            return false;
        }
    }
}

static bool begin(struct join *join)
{
    return prepare(join) && join_files_begin(join) && reserve_id(join) &&
           join_address_await_peer(join) &&
           join_settings_merge(join, &join->line, false) &&
           join_data_delete(join) && join_files_install(join) &&
           start_server(join);
}

/* Reads this server's ID and address from the existing files. */
static bool read_own_line(struct join *join)
{
    const struct server_line *own;
    int err;

    join_service_user_begin(join);
    err =
        config_read(&join->config, join->files.config, join->options->data_dir);
    join_service_user_end(join);
    if (err != 0) {
        return false;
    }
    own = config_own_server_line(&join->config);
    if (own == NULL) {
        return join_fail("%s has no server.N line for the ID in %s",
                         join->files.config, join->files.my_id);
    }
    join->line = server_line_copy(own);
    return true;
}

static bool report_not_a_member(const struct join *join)
{
    return join_fail("server %" PRIu64
                     " is not in the ensemble at %s. Check that address. If "
                     "the server was removed, stop it, move the contents of %s "
                     "elsewhere, and try again",
                     server_number(join->line.id), join->options->host,
                     join->files.data_dir);
}

/* Starts a server that has joined before. A server in the foreground does not
 * contact the member, and logs it if it has been removed. For a service, the
 * exit status must confirm the membership. */
static bool start_member(struct join *join)
{
    /* A running service may not have read files that someone else wrote. */
    if (join->service.used && !join_files_are_from_join(join)) {
        return join_fail("%s and %s already configure a member of an ensemble. "
                         "To run that member, use 'systemctl restart corral'",
                         join->files.config, join->files.my_id);
    }
    join_say("ignoring --join, because %s already configures a member of an "
             "ensemble. If the server was removed, move the contents of %s "
             "elsewhere to join again",
             join->files.config, join->files.data_dir);
    if (!join->service.used) {
        return start_server(join);
    }
    return read_own_line(join) && start_server(join) &&
           join_ensemble_connect(join) &&
           (find_added_member(join) != NULL || report_not_a_member(join));
}

/* Continues an interrupted join that has written its files. The server starts
 * first, because it may be a voter without which there is no quorum. */
static bool resume(struct join *join)
{
    if (!read_own_line(join)) {
        return false;
    }
    join->resumed = true;
    join_say("resuming the join of server %" PRIu64,
             server_number(join->line.id));
    join->service.stopped = join->service.used && join_service_is_running();
    return start_server(join) && join_ensemble_connect(join);
}

/* Waits until this server, and not another one with the same ID, has received
 * the membership. Gives up if the data stops changing for initLimit. */
static bool await_sync(struct join *join)
{
    int64_t limit_ms = config_init_limit_ms(&join->config);
    int64_t progress_ms = clock_monotonic_ms(), notice_ms = progress_ms;
    uint64_t previous = 0;

    while (!join_files_show_sync(join)) {
        uint64_t size = join_data_size(join);
        int64_t now_ms = clock_monotonic_ms();

        if (size != previous) {
            previous = size;
            progress_ms = now_ms;
        }
        if (now_ms - progress_ms > limit_ms) {
            return join_fail(
                "the server received no data from the leader for %g s. Check "
                "that the peer secret and the CA are those of the other "
                "servers, and that their peer ports are reachable (see %s)",
                (double)limit_ms / 1000,
                join->service.used ? "'journalctl -u corral'"
                                   : "the server's log");
        }
        if (now_ms - notice_ms >= NOTICE_INTERVAL_MS) {
            notice_ms = now_ms;
            join_say("waiting for the server to synchronize with the leader");
        }
        if (!join_continue(join, JOIN_POLL_MS)) {
            return false;
        }
    }
    return true;
}

/* The leader accepts the promotion only while the server is synchronized. */
static bool promote(struct join *join)
{
    int64_t deadline_ms = clock_monotonic_ms() + JOIN_REQUEST_MS +
                          config_init_limit_ms(&join->config);

    while (join_continue(join, 0)) {
        int code = join_ensemble_read(join);
        const struct member *self = find_added_member(join);

        if (code == CORRAL_OK && self == NULL) {
            return report_not_a_member(join);
        }
        if (code == CORRAL_OK && self->weight == 0) {
            code = join_ensemble_change(join, CORRAL_MEMBERS_ADD, false);
        }
        if (code == CORRAL_OK) {
            return true;
        }
        if (!join_ensemble_is_transient(code) ||
            clock_monotonic_ms() >= deadline_ms) {
            return join_ensemble_fail(join, code);
        }
        (void)join_sleep(join, JOIN_POLL_MS);
    }
    return false;
}

static size_t count_other_voters(const struct join *join)
{
    const struct member_list *members = &join->ensemble.members;
    size_t voters = 0;

    for (size_t i = 0; i < members->count; i++) {
        voters += members->items[i].weight > 0 &&
                  members->items[i].id != join->line.id;
    }
    return voters;
}

static void commit(struct join *join)
{
    join_files_commit(join);
    join_say("server %" PRIu64 " is now a voter", server_number(join->line.id));
    if (count_other_voters(join) == 1) {
        join_say("an ensemble of two voters stops if either one stops; add a "
                 "third server");
    }
    if (!join->service.used && join->options->file == NULL) {
        join_say("to start this server later, repeat the command, or run "
                 "'corrald %s'",
                 join->files.config);
    }
    if (join->service.used && !join_service_run("is-enabled")) {
        join_say("to start the server at boot, run 'systemctl enable corral'");
    }
}

/* ---- rolling back ---- */

enum outcome { NOT_A_MEMBER, VOTER, FOREIGN, UNKNOWN };

/* Removes this server unless it has become a voter. The change is conditional,
 * so it cannot overtake a promotion whose reply was lost. */
static enum outcome withdraw(struct join *join)
{
    int64_t deadline_ms = clock_monotonic_ms() + JOIN_REQUEST_MS;

    while (join->line.host != NULL && clock_monotonic_ms() < deadline_ms) {
        int code = join_ensemble_read(join);
        const struct member *self = find_added_member(join);

        if (code == CORRAL_OK && self != NULL && self->weight > 0) {
            return join->started ? VOTER : UNKNOWN;
        }
        if (code == CORRAL_OK && self != NULL) {
            join->line.id = self->id;
        } else if (code == CORRAL_OK && join->resumed &&
                   join_files_show_sync(join)) {
            return FOREIGN; /* The server may be a voter of another ensemble. */
        } else if (code == CORRAL_OK && members_find(&join->ensemble.members,
                                                     join->line.id) != NULL) {
            return NOT_A_MEMBER; /* The ID belongs to another server. */
        }
        /* Send the request even if the server is absent, because the reply
         * proves that no earlier request is still being applied. */
        if (code == CORRAL_OK) {
            code = join_ensemble_change(join, CORRAL_MEMBERS_REMOVE, true);
        }
        if (code == CORRAL_OK || code == CORRAL_NO_NODE) {
            return NOT_A_MEMBER;
        }
        if (!join_ensemble_is_transient(code)) {
            break;
        }
        (void)join_sleep(join, JOIN_POLL_MS);
    }
    return UNKNOWN;
}

/* Returns the exit status. */
static int roll_back(struct join *join)
{
    bool restored = true;

    if (join->files.unfinished) {
        enum outcome outcome = withdraw(join);

        if (outcome == VOTER) {
            commit(join);
            if (!join->service.used) {
                join_say("the join cannot be undone; if the server has "
                         "stopped, start it again");
            }
            return EXIT_SUCCESS;
        }
        if (outcome == FOREIGN) {
            join_say(
                "the data was kept, because it may belong to another ensemble");
            restored = false;
        } else if (outcome == UNKNOWN) {
            join_say("the join is unfinished and was not undone, because this "
                     "server may be a member; run the command again%s",
                     join->started && !join->service.used
                         ? " after stopping this server"
                         : "");
            restored = false;
        } else {
            restored = (!join->started ||
                        (stop_server(join) && join_data_delete(join))) &&
                       join_files_restore(join);
        }
        if (restored) {
            join_say("the join was undone");
        }
        if (restored && join->was_static && join->ensemble.is_dynamic) {
            join_say("this was the ensemble's first membership change, so its "
                     "members can now be changed only with 'corral server', "
                     "and not by editing zoo.cfg");
        }
    }
    if (join->service.stopped && (restored || !join->started)) {
        (void)join_service_run("start"); /* systemctl prints any error */
    }
    /* A server that keeps running determines the exit status itself. */
    return join->started && !join->service.used && !join->parent_stopped
               ? EXIT_SUCCESS
               : EXIT_FAILURE;
}

int join_run(struct join *join)
{
    bool has_id;

    if (!join_files_open(join)) {
        return EXIT_FAILURE;
    }
    has_id = join_files_have_id(join);
    join->had_history = join_data_has_history(join);
    if (has_id && !join->files.unfinished && join_files_list_members(join) &&
        (join_data_exists(join) || join_files_are_from_join(join))) {
        return start_member(join) ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    if (!join->service.used && !join_data_check_stopped(join)) {
        return EXIT_FAILURE;
    }
    if ((has_id && join->files.unfinished ? resume(join) : begin(join)) &&
        await_sync(join) && promote(join)) {
        commit(join);
        return EXIT_SUCCESS;
    }
    return roll_back(join);
}
