/* Makes most clients resume their sessions without a gap (proto/resume.h), with
 * the tracker of the real clients. Checks that a write has a replayed result if
 * and only if the write was committed, and that the result is correct.
 * checker_resume.c carries the prediction of events across the reconnection. */
#include "tests/sim/client_internal.h"

/* A client breaks its connection after one of this many events or results. */
#define BREAKS_ONE_IN 24

/* Moves a request. The slots exchange their arenas, because each owns one. */
static void move_ask(struct ask *to, struct ask *from)
{
    struct arena *spare = to->arena;

    *to = *from;
    from->arena = spare;
}

static void drop_held(struct resumption *resume, uint32_t count)
{
    for (uint32_t i = count; i < resume->held_count; i++) {
        move_ask(&resume->held[i - count], &resume->held[i]);
    }
    resume->held_count -= count;
}

void resume_forget(struct client *client)
{
    client->resume.tracker = (struct resume_tracker){0};
    client->resume.held_count = 0;
}

void resume_on_disconnect(struct client *client)
{
    struct resumption *resume = &client->resume;
    bool extended = resume->tracker.accepted || resume->phase == PHASE_OPENING;

    for (uint32_t i = 0; i < client->asks_count; i++) {
        struct ask *ask = ask_at(client, i);

        if (extended && client->session_id != 0 && ask->request.xid > 0 &&
            resume_can_repeat(ask->request.op) &&
            ask->request.op != ZK_OP_CLOSE_SESSION) {
            /* The client cannot count a leader whose notice was lost. */
            ask->leaders = (unsigned)min_size(ask->leaders, ask->announced + 1);
            move_ask(&resume->held[resume->held_count++], ask);
        }
    }
    resume_tracker_disconnect(&resume->tracker, !resume_blocks_work(client));
    resume->phase = PHASE_NONE;
}

static void send_resume_request(struct clients *clients, struct client *client)
{
    struct resumption *resume = &client->resume;
    struct resume_needs needs = {
        .oldest = resume->held_count > 0 ? &resume->held[0].stamp : NULL,
        .watches = client->watches.count > 0};
    struct resume_request request;

    for (uint32_t i = 0; i < resume->held_count; i++) {
        needs.writes |=
            client_op_find(resume->held[i].request.op)->kind == ZK_OP_WRITE;
    }
    for (size_t i = 0; i < client->watches.count; i++) {
        needs.persistent_watches |=
            (client->watches.items[i].saved & PERSISTENT_WATCHES) != 0;
    }
    request = resume_tracker_request(&resume->tracker, &needs);
    resume->exact = (request.flags & RESUME_EXACT_EVENTS) != 0;
    resume_request_encode(&request, &clients->out);
}

/* Gives up the requests and the events of the earlier connections. */
static void continue_without_extension(struct client *client)
{
    client->resume.phase = PHASE_NONE;
    client->resume.held_count = 0;
    client->resume.tracker.position_is_valid = false;
}

void resume_begin(struct clients *clients, struct client *client)
{
    struct resumption *resume = &client->resume;

    if (!resume->enabled || client->read_only) {
        continue_without_extension(client);
        watches_restore(clients, client);
    } else if (client->keeper.eligible) { /* The session is new. */
        /* Any saved watches belonged to a read-only session. */
        watches_clear(&client->watches);
        resume->phase = PHASE_OPENING;
        resume_request_encode(&(struct resume_request){0}, &clients->out);
    } else {
        resume->phase = PHASE_ASKING;
        send_resume_request(clients, client);
    }
}

void resume_continue(struct clients *clients, struct client *client)
{
    if (client->resume.phase == PHASE_REPLAYING &&
        client->resume.replay_is_due) {
        client->resume.replay_is_due = false;
        (void)send_begin(client);
        (void)send_request(
            clients, client,
            &(struct client_request){.xid = ZK_XID_REPLAY, .op = ZK_OP_REPLAY});
    }
}

/* ---- Packets from the server */

static void on_accepted(struct clients *clients, struct client *client)
{
    if (client->resume.phase == PHASE_OPENING) {
        client->resume.phase = PHASE_NONE;
        return;
    }
    client->resume.phase = PHASE_REPLAYING;
    client->resume.replay_is_due = true;
    watches_restore(clients, client);
    /* Otherwise, transactions are applied while the watches are suspended. */
    if (client_draw(client, 2)) {
        resume_continue(clients, client);
    }
}

/* Tries another server, or asks this server for less. */
static void on_refused(struct clients *clients, struct client *client,
                       enum resume_notice notice)
{
    if (!clients->winding && client_draw(client, 2)) {
        client_hang_up(clients, client);
        return;
    }
    if (notice == RESUME_LACKS_RESULTS) {
        client->resume.held_count = 0;
    } else {
        client->resume.tracker.position_is_valid = false;
    }
    send_resume_request(clients, client);
}

/* Fails if one of the first `count` held requests has been committed. */
static void require_not_applied(struct clients *clients, struct client *client,
                                uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct ask *ask = &client->resume.held[i];

        if (ask->committed != 0) {
            replies_fail(clients, client, ask, ask->committed,
                         "Replay: a committed write has no result");
        }
    }
}

static void on_drained(struct clients *clients, struct client *client)
{
    sim_count(clients->sim, "connections drained");
    for (uint32_t i = 0; i < client->asks_count; i++) {
        const struct ask *ask = ask_at(client, i);

        if (ask->committed != 0) {
            replies_fail(clients, client, ask, ask->committed,
                         "Drained: a committed write has no reply");
        }
    }
}

/* Checks the claim that the client has received all events up to zxid. */
static void on_position(struct clients *clients, struct client *client,
                        zxid_t zxid)
{
    if (zxid < client->zxid || zxid < client->passed ||
        zxid > model_zxid(clients->model)) {
        sim_fail(clients->sim,
                 "Monotone: client %u gets the position 0x%llx after 0x%llx",
                 client->index, (unsigned long long)zxid,
                 (unsigned long long)client->zxid);
    }
    watches_header(clients, client, zxid);
    client->passed = zxid;
    if (client->notes_pings) {
        client->zxid_process = zxid;
    }
}

static void on_notice(struct clients *clients, struct client *client,
                      enum resume_notice notice, zxid_t zxid)
{
    enum resume_phase phase = client->resume.phase;
    bool answers = notice <= RESUME_LACKS_RESULTS;

    if (notice == RESUME_NO_NOTICE ||
        (answers ? phase != PHASE_OPENING && phase != PHASE_ASKING
                 : !client->resume.tracker.accepted)) {
        sim_fail(clients->sim,
                 "Replay: client %u gets the unexpected notice %d",
                 client->index, notice);
        return;
    }
    if (zxid != 0) {
        on_position(clients, client, zxid);
    }
    if (notice == RESUME_ACCEPTED) {
        on_accepted(clients, client);
    } else if (answers) {
        on_refused(clients, client, notice);
    } else if (notice == RESUME_DRAINED) {
        on_drained(clients, client);
    } else if (notice == RESUME_LEADER_LOST) {
        for (uint32_t i = 0; i < client->asks_count; i++) {
            ask_at(client, i)->announced++;
        }
    }
}

static void check_result(struct clients *clients, struct client *client,
                         const struct ask *ask, zxid_t zxid, struct slice frame)
{
    struct buf packet = {0};
    struct client_reply reply;

    if (ask->committed != zxid ||
        resume_result_to_reply(ask->frame, frame, clients->arena, &packet) !=
            0 ||
        client_reply_decode(slice_after(buf_bytes(&packet), sizeof(int32_t)),
                            ask->request.op, clients->arena, &reply) != 0 ||
        !slice_equal(slice_after(buf_bytes(&packet), sizeof(int32_t) + CODE_AT),
                     ask->expected)) {
        replies_fail(clients, client, ask, zxid,
                     "Replay: the result differs from the model");
    }
    buf_deinit(&packet);
}

/* A result for which the client does not wait belongs to a write that an
 * earlier connection has answered. */
static void on_result(struct clients *clients, struct client *client,
                      const struct zk_reply_header *header, struct slice frame)
{
    struct resumption *resume = &client->resume;

    watches_on_result(clients, client, header->zxid);
    for (uint32_t i = 0; i < resume->held_count; i++) {
        if (resume->held[i].request.xid == header->xid) {
            sim_count(clients->sim, "writes answered by a replay");
            require_not_applied(clients, client, i);
            check_result(clients, client, &resume->held[i], header->zxid,
                         frame);
            drop_held(resume, i + 1);
            return;
        }
    }
}

static void on_replay_done(struct clients *clients, struct client *client,
                           const struct zk_reply_header *header)
{
    struct resumption *resume = &client->resume;

    clients->replies[CLIENT_OP_REPLAY]++;
    require_not_applied(clients, client, resume->held_count);
    linear_header(clients, client, header);
    watches_on_replay_done(client);
    resume->phase = PHASE_NONE;
    for (uint32_t i = 0; i < resume->held_count; i++) {
        if (resume_tracker_may_resend(&resume->tracker,
                                      &resume->held[i].stamp)) {
            sim_count(clients->sim, "requests resent by a client");
            move_ask(ask_at(client, client->asks_count), &resume->held[i]);
            send_again(clients, client);
        }
    }
    resume->held_count = 0;
}

/* Handles the reply to setWatches or to the replay request. */
static void on_restore_reply(struct clients *clients, struct client *client,
                             const struct zk_reply_header *header)
{
    const struct ask *ask = ask_at(client, 0);
    bool last = header->xid == ZK_XID_REPLAY;

    if (client->asks_count == 0 || ask->request.xid != header->xid ||
        header->err != ZK_OK || (!last && header->zxid != 0)) {
        sim_fail(clients->sim,
                 "Replay: client %u gets an unexpected reply with xid %d",
                 client->index, header->xid);
        return;
    }
    client->asks_first = (client->asks_first + 1) % ASKS_MAX;
    client->asks_count--;
    if (last) {
        on_replay_done(clients, client, header);
    } else {
        watches_on_restored(clients, client, ask);
    }
}

bool resume_take_packet(struct clients *clients, struct client *client,
                        const struct zk_reply_header *header,
                        struct slice frame)
{
    enum resume_phase phase = client->resume.phase;
    enum resume_notice notice =
        resume_tracker_observe(&client->resume.tracker, header,
                               slice_after(frame, ZK_REPLY_HEADER_SIZE));
    int32_t xid = header->xid;

    buf_clear(&clients->out);
    if (xid == ZK_XID_RESUME) {
        on_notice(clients, client, notice, header->zxid);
    } else if (xid == ZK_XID_PING &&
               (phase == PHASE_OPENING || phase == PHASE_ASKING)) {
        continue_without_extension(client);
        if (phase == PHASE_ASKING) {
            watches_restore(clients, client);
        }
    } else if (phase == PHASE_REPLAYING && xid > 0) {
        on_result(clients, client, header, frame);
    } else if (phase == PHASE_REPLAYING &&
               (xid == ZK_XID_SET_WATCHES || xid == ZK_XID_REPLAY)) {
        on_restore_reply(clients, client, header);
    } else {
        return false;
    }
    client_say(clients, client);
    return true;
}

void resume_maybe_break(struct clients *clients, struct client *client,
                        int32_t xid)
{
    if (client->state == CLIENT_OPEN && client->resume.tracker.accepted &&
        !clients->winding &&
        (xid == ZK_XID_NOTIFICATION || resume_blocks_work(client)) &&
        client_draw(client, BREAKS_ONE_IN)) {
        client_hang_up(clients, client);
    }
}

/* ---- The limit on leaders */

void clients_note_forwarded(struct clients *clients, unsigned server,
                            uint64_t session_id, struct slice frame)
{
    for (unsigned i = 0; i < clients->count; i++) {
        struct client *client = &clients->items[i];

        if (client->session_id != session_id || client->server != server ||
            !client->resume.tracker.accepted) {
            continue;
        }
        for (uint32_t k = 0; k < client->asks_count; k++) {
            struct ask *ask = ask_at(client, k);

            if (slice_equal(ask->frame, frame) &&
                ++ask->leaders > RESUME_ATTEMPTS_MAX) {
                replies_fail(clients, client, ask, 0,
                             "Attempts: sent to too many leaders");
            }
        }
    }
}
