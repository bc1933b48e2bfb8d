/* Runs the replica's effects at the end of a wake-up of the event loop. */
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "replica/inspect.h"
#include "server/clients/clients.h"
#include "server/disk/disk.h"
#include "server/disk/history_thread.h"
#include "server/log/audit.h"
#include "server/log/event_log.h"
#include "server/loop/loop_internal.h"
#include "server/loop_input.h"
#include "server/membership/membership.h"
#include "server/migrate/migrate.h"
#include "server/peers/peers.h"
#include "server/process/crash_record.h"
#include "server/sasl/sasl.h"
#include "server/web/web.h"

/* Starts accepting clients when the replica begins to serve, and calls the
 * ready callback the first time. The listener stays open when the leader is
 * lost, because four-letter commands must still work. The replica then holds or
 * refuses handshakes. */
static void set_serving(struct loop *loop, bool on)
{
    struct inspect_server server;

    /* A read-only server may not have applied the end of its log yet. */
    inspect_server(loop->replica, &server);
    if (on && !server.read_only) {
        crash_record_caught_up();
    }
    if (loop->migrate != NULL) {
        return; /* During a migration, ZooKeeper still serves the clients. */
    }
    if (on && !server.read_only) {
        members_refresh(loop->members, loop->base, loop, &loop->peers);
        members_save(loop->members, true);
    }
    if (on) {
        net_client_start_accepting(loop->clients);
    }
    if (on && loop->ready != NULL) {
        /* Release the memory that was used to load the tree. */
        (void)heap_trim_step(&loop->memory.trim);
        loop->ready(loop->ready_arg, net_client_port(loop->clients),
                    web_console_url(loop->web));
        loop->ready = NULL;
    }
}

/* Runs an effect on a link to another server or, during a migration, on the
 * link to ZooKeeper. */
static void run_link_effect(struct loop *loop, struct replica_effect *e)
{
    if (e->type == REPLICA_SEND_PEER) {
        if (loop->migrate != NULL) {
            migrate_send(loop->migrate, e->link, &e->message);
        } else {
            net_peer_send(loop->peers, e->link, e->peers, &e->message);
        }
    } else if (e->type == REPLICA_CONNECT_PEER) {
        if (loop->migrate != NULL) {
            migrate_connect(loop->migrate, e->peers != 0);
        } else {
            net_peer_connect(loop->peers, e->peers, e->why);
        }
    } else if (loop->migrate != NULL) {
        migrate_drop_link(loop->migrate, e->link);
    } else {
        net_peer_drop(loop->peers, e->link, e->peers, e->why);
    }
}

static void run_effect(struct loop *loop, struct replica_effect *e)
{
    switch (e->type) {
        case REPLICA_SEND_CLIENT:
            net_client_send(loop->clients, e->conn_id, e->frame);
            break;
        case REPLICA_CLOSE_CLIENT:
            if (shutdown_has_begun(&loop->shutdown)) {
                net_client_linger(loop->clients, e->conn_id, e->linger);
            }
            net_client_drop(loop->clients, e->conn_id, e->why);
            break;
        case REPLICA_PAUSE_CLIENT: /* handled by run_urgent_effects() */
        case REPLICA_RESUME_CLIENT:
        case REPLICA_FATAL:
            break;
        case REPLICA_SEND_PEER:
        case REPLICA_CONNECT_PEER:
        case REPLICA_DROP_PEER:
            run_link_effect(loop, e);
            break;
        case REPLICA_MEMBERS:
            members_refresh(loop->members, loop->base, loop, &loop->peers);
            members_save(loop->members, false);
            break;
        case REPLICA_STORE:
            loop->ops = mem_grow(loop->ops, &loop->ops_capacity,
                                 loop->ops_count + 1, sizeof(*loop->ops));
            loop->ops[loop->ops_count++] = e->store;
            e->store.payload = NULL; /* loop->ops now owns the payload */
            break;
        case REPLICA_SERVING:
            set_serving(loop, e->serving);
            break;
        case REPLICA_LOG:
            if (strcmp(e->log.event, "diverged") == 0 ||
                strcmp(e->log.event, "digest_disputed") == 0) {
                loop_count_digest_mismatch();
            }
            event_log_write_effect(e);
            break;
        case REPLICA_AUDIT:
            audit_write_record(e->frame);
            break;
        case REPLICA_AUTHENTICATE:
            sasl_submit_token(loop->sasl, e->conn_id, e->token);
            break;
        case REPLICA_QUERY_HISTORY:
            history_thread_submit(loop->history, e->question);
            break;
    }
}

/* Submits the disk operations first, so that the disk works while the sockets
 * are written. Other servers are flushed before clients, so that their disks
 * start early too. */
void loop_run_effects_or_hold(struct loop *loop, bool may_hold_appends)
{
    history_thread_advance(loop->history, loop->replica);
    if (loop->failure != 0 ||
        (loop->effects.count == 0 && !net_client_has_work(loop->clients))) {
        return;
    }
    slow_steps_begin_section(&loop->steps, "carry_out", clock_monotonic_us());
    loop->ops_count = 0;
    for (size_t i = 0; i < loop->effects.count; i++) {
        run_effect(loop, &loop->effects.items[i]);
    }
    if (loop->ops_count > 0) {
        loop->frames_since_append = 0;
        (may_hold_appends ? disk_submit_or_hold : disk_submit)(
            loop->disk, loop->ops, loop->ops_count);
    }
    net_peer_flush(loop->peers);
    net_client_flush(loop->clients, &loop->effects.bytes);
    replica_effects_clear(&loop->effects);
    loop_end_timed_section(loop);
}

void loop_run_effects(struct loop *loop)
{
    loop_run_effects_or_hold(loop, false);
}
