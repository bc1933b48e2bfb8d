/* Executes the replica's requests to connect, send and disconnect, reports
 * links that come up or go down, and runs the periodic timeout checks. */
#include "server/peers/peers.h"

#include <inttypes.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "io/socket.h"
#include "proto/server_id.h"
#include "proto/wait_reason.h"
#include "server/config/config.h"
#include "server/peers/peers_internal.h"

#define COPY_MAX 2048 /* payloads up to this size are copied to each link */
/* An idle link frees its input buffer if it is larger than this. */
#define IDLE_INPUT_MAX ((size_t)256 * 1024)

/* ---- Timeouts ---- */

int64_t peer_postpone_time(int64_t at_ms, int64_t late_ms, int64_t latest_ms)
{
    return at_ms + late_ms < latest_ms ? at_ms + late_ms : latest_ms;
}

/* Checks a link for silence and sends a keepalive if one is due. Reads the
 * socket before declaring the link silent, because data may be waiting if this
 * process was stalled. */
static void check_link_liveness(struct peer_conn *conn, int64_t now_ms,
                                int64_t late_ms)
{
    int64_t silence_ms = peer_silence_timeout_ms(conn);

    conn->received_ms = peer_postpone_time(conn->received_ms, late_ms, now_ms);
    if (now_ms - conn->received_ms >= silence_ms && conn->reads) {
        peer_link_read(conn);
        if (conn->stage == PEER_UP && conn->reads &&
            now_ms - conn->received_ms >= silence_ms) {
            peer_link_fail(conn, "the peer is not responding");
        }
    }
    if (conn->stage != PEER_UP) {
        return;
    }
    if (now_ms - conn->sent_ms >= PEER_KEEPALIVE_MS && !conn->send_blocked &&
        peer_link_unsent(conn) == 0) {
        static const uint8_t keepalive[4];

        CHECK(evbuffer_add(conn->output, keepalive, sizeof(keepalive)) == 0);
        (void)peer_link_write(conn);
    }
    if (conn->begin == conn->end && conn->capacity > IDLE_INPUT_MAX) {
        mem_free(conn->input);
        conn->input = NULL;
        conn->capacity = 0;
        conn->begin = 0;
        conn->end = 0;
    }
}

static void expire_connections(struct list *conns, int64_t now_ms,
                               int64_t late_ms)
{
    LIST_EACH (conns, at, after) {
        struct peer_conn *conn = LIST_ENTRY(at, struct peer_conn, in);
        int64_t max_ms = conn->stage == PEER_HANDSHAKE
                             ? peer_handshake_timeout_ms(conn)
                             : PEER_CLOSING_MS;

        conn->since_ms = peer_postpone_time(conn->since_ms, late_ms, now_ms);
        if (now_ms - conn->since_ms >= max_ms) {
            if (conn->stage == PEER_HANDSHAKE) {
                peer_log_refused(conn, 0, "timed out waiting for the handshake",
                                 slice_make(NULL, 0));
            }
            peer_link_free(conn);
        }
    }
}

/* Runs all periodic checks. A late timer means that this process was stalled,
 * so the peers' timeouts are extended by the delay. */
static void on_periodic_check(evutil_socket_t fd, short what, void *arg)
{
    struct net_peer *net = arg;
    int64_t now_ms = clock_monotonic_ms();
    int64_t late_ms = now_ms - net->sweep_due_ms;

    (void)fd;
    (void)what;
    late_ms = late_ms < PEER_SWEEP_MS ? 0 : late_ms;
    net->sweep_due_ms = now_ms + PEER_SWEEP_MS;
    peer_measure_round_trip(net);
    for (size_t i = 0; i < net->members_count; i++) {
        for (int link = 0; link < PEER_LINKS_COUNT; link++) {
            struct peer_conn *conn = net->members[i].links[link];
            struct peer_conn *duplicate = net->members[i].duplicates[link];

            if (conn != NULL && conn->stage == PEER_UP) {
                check_link_liveness(conn, now_ms, late_ms);
            }
            if (duplicate != NULL) {
                peer_resolve_duplicate(duplicate, now_ms, late_ms);
            }
        }
        peer_dial_check_timeouts(&net->members[i].dial, now_ms, late_ms);
        peer_log_suppressed_count(&net->members[i]);
        peer_zookeeper_poll(net, &net->members[i], now_ms);
    }
    peer_dial_check_timeouts(&net->leader_dial, now_ms, late_ms);
    peer_dial_unlinked_members(net, now_ms);
    peer_resolve_missing_addresses(net, now_ms);
    peer_listeners_update(net, now_ms);
    peer_secrets_reload_if_changed(net, now_ms);
    peer_secret_require_if_shared(net);
    peer_check_certificates(net, now_ms);
    expire_connections(&net->unidentified, now_ms, late_ms);
    expire_connections(&net->closing, now_ms, late_ms);
}

/* ---- Startup and shutdown ---- */

static void free_connections(struct list *conns)
{
    while (!list_empty(conns)) {
        peer_link_free(LIST_ENTRY(conns->next, struct peer_conn, in));
    }
}

void net_peer_close(struct net_peer *net)
{
    if (net == NULL) {
        return;
    }
    (void)event_del(&net->sweep);
    peer_listeners_close(net);
    peer_dial_stop(&net->leader_dial);
    peer_table_deinit(net);
    free_connections(&net->unidentified);
    free_connections(&net->unreported);
    free_connections(&net->closing);
    peer_tls_deinit(net);
    arena_destroy(net->arena);
    config_secrets_wipe(&net->secrets.known);
    buf_deinit(&net->scratch);
    mem_free(net);
}

static int create_net_peer(struct event_base *base, const struct config *config,
                           struct loop *loop, struct net_peer **net)
{
    struct net_peer *made = MEM_NEW(struct net_peer);
    uint64_t seed;
    int err;

    made->base = base;
    made->config = config;
    made->membership = loop_membership(loop);
    made->loop = loop;
    made->port.reserve_fd = -1;
    CHECK(getrandom(&seed, sizeof(seed), 0) == sizeof(seed));
    prng_init(&made->prng, seed);
    made->arena = arena_create((size_t)64 * 1024);
    list_init(&made->unidentified);
    list_init(&made->unreported);
    list_init(&made->closing);
    list_init(&made->dirty);
    list_init(&made->behind);
    peer_table_init(made);
    peer_dial_init(&made->leader_dial, made, PEER_LINK_LEADER);
    CHECK(event_assign(&made->sweep, base, -1, EV_PERSIST, on_periodic_check,
                       made) == 0);
    peer_listeners_init(made);
    err = peer_secrets_read(made);
    if (err == 0) {
        err = peer_tls_init(made);
    }
    if (err != 0) {
        net_peer_close(made);
        made = NULL;
    }
    *net = made;
    return err;
}

int net_peer_open(struct event_base *base, const struct config *config,
                  bool has_peers, struct loop *loop, struct net_peer **net)
{
    const struct membership *membership = loop_membership(loop);
    int err;

    *net = NULL;
    /* An ensemble of one server still listens if reconfiguration lets others
     * join it. A standalone server does not, unless joinEnsemble shows that it
     * may belong to an ensemble that will connect to it. */
    if (!has_peers && !membership_has_other_servers(membership) &&
        !(membership->ensemble && config->reconfig) &&
        !(config->joins && membership_own_line(membership) != NULL)) {
        return 0;
    }
    err = create_net_peer(base, config, loop, net);
    if (err == 0) {
        err = peer_listeners_open(*net);
    }
    if (err != 0) {
        net_peer_close(*net);
        *net = NULL;
    }
    return err;
}

void net_peer_serve(struct net_peer *net)
{
    static const struct timeval every = {0, PEER_SWEEP_MS * 1000L};

    if (net == NULL) {
        return;
    }
    net->sweep_due_ms = clock_monotonic_ms() + PEER_SWEEP_MS;
    CHECK(event_add(&net->sweep, &every) == 0);
    peer_start_accepting(net);
    net->serving = true;
    peer_zookeeper_start(net);
    for (size_t i = 0; i < net->members_count; i++) {
        /* A peer that was replaced earlier has backed off from our address. */
        if (peer_should_dial(net, i) ||
            ((net->replaces_zookeeper || net->identify_until_ms != 0) &&
             net->members[i].named && i != net->self)) {
            peer_dial_start(&net->members[i].dial, i);
        }
    }
}

int net_peer_open_at_runtime(struct event_base *base,
                             const struct config *config, struct loop *loop,
                             struct net_peer **net)
{
    int err = create_net_peer(base, config, loop, net);

    net_peer_serve(*net); /* The periodic sweep will open the listeners. */
    return err;
}

void net_peer_reload(struct net_peer *net)
{
    if (net != NULL) {
        /* A failure is logged, and the old secrets stay in use. */
        (void)peer_secrets_read(net);
        peer_secure_reload(net);
    }
}

/* ---- Requests from the replica ---- */

static struct peer_conn *writable_link(const struct net_peer *net,
                                       size_t member, enum peer_link link)
{
    struct peer_conn *conn = net->members[member].links[link];

    return conn != NULL && conn->stage == PEER_UP && !conn->send_blocked ? conn
                                                                         : NULL;
}

static void copy_to_links(struct net_peer *net, enum peer_link link,
                          uint64_t peers, struct buf *bytes)
{
    for (size_t i = 0; i < net->members_count && bytes->len > 0; i++) {
        struct peer_conn *conn = writable_link(net, i, link);

        if (peer_is_in_mask(&net->members[i], peers) && conn != NULL) {
            CHECK(evbuffer_add(conn->output, bytes->data, bytes->len) == 0);
        }
    }
    buf_clear(bytes);
}

static void release_blob(const void *bytes, size_t len, void *blob)
{
    (void)bytes;
    (void)len;
    blob_unref(blob);
}

static void append_blob_to_links(struct net_peer *net, enum peer_link link,
                                 uint64_t peers, struct blob *blob)
{
    struct slice bytes = blob_bytes(blob);

    for (size_t i = 0; i < net->members_count; i++) {
        struct peer_conn *conn = writable_link(net, i, link);

        if (peer_is_in_mask(&net->members[i], peers) && conn != NULL) {
            CHECK(evbuffer_add_reference(conn->output, bytes.ptr, bytes.len,
                                         release_blob, blob_ref(blob)) == 0);
        }
    }
}

/* Appends an encoded message to the output of each peer's link. */
static void append_message(struct net_peer *net, enum peer_link link,
                           uint64_t peers, const struct peer_msg *msg)
{
    struct buf *bytes = &net->scratch;

    buf_clear(bytes);
    peer_msg_encode_head(msg, bytes);
    for (uint32_t i = 0; i < msg->payloads_count; i++) {
        struct slice payload = blob_bytes(msg->payloads[i]);

        if (payload.len > COPY_MAX) {
            copy_to_links(net, link, peers, bytes);
            append_blob_to_links(net, link, peers, msg->payloads[i]);
        } else {
            buf_append(bytes, payload);
        }
    }
    copy_to_links(net, link, peers, bytes);
}

/* Returns the subset of the bitmask `peers` whose link is up, and schedules
 * those links for the next flush. */
static uint64_t mark_links_dirty(struct net_peer *net, enum peer_link link,
                                 uint64_t peers)
{
    uint64_t up = 0;

    for (size_t i = 0; i < net->members_count; i++) {
        struct peer_conn *conn = writable_link(net, i, link);

        if (peer_is_in_mask(&net->members[i], peers) && conn != NULL) {
            up |= UINT64_C(1) << net->members[i].slot;
            if (list_empty(&conn->dirty)) {
                list_push_back(&net->dirty, &conn->dirty);
            }
        }
    }
    return up;
}

void net_peer_send(struct net_peer *net, enum peer_link link, uint64_t peers,
                   struct peer_msg *msg)
{
    size_t max =
        link == PEER_LINK_ELECTION ? PEER_UNSENT_ELECTION_MAX : PEER_UNSENT_MAX;
    uint64_t up = 0;

    if (net != NULL) {
        up = mark_links_dirty(net, link, peers);
    }
    if (up != 0) {
        append_message(net, link, up, msg);
    }
    for (size_t i = 0; up != 0 && i < net->members_count; i++) {
        if (peer_is_in_mask(&net->members[i], up) &&
            peer_link_unsent(writable_link(net, i, link)) > max) {
            peer_link_fail(writable_link(net, i, link), "send queue is full");
        }
    }
    peer_msg_release_payloads(msg);
}

/* Accepts a member's waiting duplicate connection, if any, after its link has
 * closed. */
static void accept_duplicate(struct net_peer *net, size_t member,
                             enum peer_link link)
{
    if (net->members[member].duplicates[link] != NULL) {
        peer_hello_accept(net->members[member].duplicates[link]);
    }
}

/* Closes the link, if there is one, without reporting it to the replica. */
static void close_link(struct net_peer *net, size_t member, enum peer_link link,
                       const char *why)
{
    struct peer_member *at = &net->members[member];
    struct peer_conn *conn = at->links[link];

    if (conn == NULL) {
        return;
    }
    at->links[link] = NULL;
    if (conn->stage == PEER_UP) {
        peer_log(conn, "peer_left", why);
    }
    peer_link_close(conn);
}

void net_peer_connect(struct net_peer *net, uint64_t peers, const char *why)
{
    if (net == NULL) {
        return;
    }
    peer_dial_stop(&net->leader_dial);
    net->leader_failed = false;
    for (size_t i = 0; i < net->members_count; i++) {
        close_link(net, i, PEER_LINK_LEADER,
                   why != NULL ? why : "the leader changed");
    }
    for (size_t i = 0; i < net->members_count; i++) {
        if (peer_is_in_mask(&net->members[i], peers)) {
            peer_dial_start(&net->leader_dial, i);
        }
    }
}

static void schedule_redial(struct net_peer *net, size_t member, bool lasted)
{
    struct peer_dial *dial = &net->members[member].dial;

    if (lasted) {
        dial->pause_ms = 0;
    }
    if (!dial->active) {
        peer_dial_schedule_retry(dial, member);
    }
}

void net_peer_drop(struct net_peer *net, enum peer_link link, uint64_t peers,
                   const char *why)
{
    if (net == NULL) {
        return;
    }
    for (size_t i = 0; i < net->members_count; i++) {
        if (peer_is_in_mask(&net->members[i], peers) &&
            net->members[i].links[link] != NULL) {
            close_link(net, i, link, why);
            accept_duplicate(net, i, link);
            if (link == PEER_LINK_ELECTION && peer_should_dial(net, i)) {
                schedule_redial(net, i, false);
            }
        }
    }
}

void net_peer_flush(struct net_peer *net)
{
    while (net != NULL && !list_empty(&net->dirty)) {
        (void)peer_link_write(
            LIST_ENTRY(net->dirty.next, struct peer_conn, dirty));
    }
}

/* ---- Reports to the replica ---- */

static bool may_resume_a_link(const struct net_peer *net)
{
    LIST_EACH (&net->behind, at, after) {
        if (!peer_link_is_backlogged(
                LIST_ENTRY(at, struct peer_conn, behind))) {
            return true;
        }
    }
    return false;
}

bool net_peer_has_work(const struct net_peer *net)
{
    return net != NULL && (!list_empty(&net->unreported) ||
                           may_resume_a_link(net) || net->leader_failed);
}

static void report_link_change(struct net_peer *net,
                               enum replica_input_type type,
                               enum peer_link link, size_t member,
                               uint32_t version)
{
    struct replica_input input = {
        .type = type, .link = link, .peer_id = net->members[member].id};

    if (type == REPLICA_PEER_UP) {
        const struct peer_conn *conn = net->members[member].links[link];

        input.version = version;
        input.to_feeder = conn->to_feeder;
        input.operator_digest =
            slice_make(conn->has_operator ? conn->operator_digest : NULL,
                       conn->has_operator ? HELLO_OPERATOR_SIZE : 0);
        input.called =
            net->called.len > 0 ? buf_bytes(&net->called) : slice_make(NULL, 0);
    }
    loop_input(net->loop, &input);
}

static void report_link_up(struct peer_conn *conn)
{
    struct net_peer *net = conn->net;
    struct peer_member *member = &net->members[conn->member];
    enum peer_link link = conn->link;

    /* The handshake may have used a context from before the revocation. */
    if (peer_fail_if_revoked(conn)) {
        return;
    }
    close_link(net, conn->member, link, "replaced by a newer connection");
    if (conn->dial != NULL) {
        peer_dial_mark_succeeded(conn->dial);
        conn->dial = NULL;
    } else { /* The member connected to us, so its address may have changed. */
        peer_name_start_lookup(net, conn->member);
    }
    if (link == PEER_LINK_ELECTION) {
        /* Both ends may have been connecting, so cancel our own attempt. */
        peer_dial_stop(&member->dial);
    }
    member->links[link] = conn;
    member->connects++;
    peer_link_set_stage(conn, PEER_UP);
    peer_log(conn, "peer_up", NULL);
    conn->up_ms = clock_monotonic_ms();
    conn->received_ms = conn->up_ms;
    peer_link_set_events(conn, true, peer_secure_has_output(conn));
    if (stream_has_input(&conn->stream)) {
        list_push_back(&net->behind, &conn->behind);
    }
    report_link_change(net, REPLICA_PEER_UP, link, conn->member, conn->version);
    /* Let the replica assign a slot to this non-member. */
    if (member->slot == PEER_NO_SLOT) {
        loop_run_effects(net->loop);
        if (member->slot == PEER_NO_SLOT && member->links[link] == conn) {
            peer_link_fail(conn, "too many peers");
        }
    }
}

static void report_link_down(struct peer_conn *conn)
{
    struct net_peer *net = conn->net;
    size_t member = conn->member;
    enum peer_link link = conn->link;
    bool lasted = clock_monotonic_ms() - conn->up_ms >= PEER_STABLE_MS;
    struct replica_input input = {.type = REPLICA_PEER_DOWN,
                                  .link = link,
                                  .peer_id = net->members[member].id,
                                  .closed_by_peer = conn->closed_by_peer};

    net->members[member].links[link] = NULL;
    peer_link_free(conn);
    accept_duplicate(net, member, link);
    if (link == PEER_LINK_ELECTION && peer_should_dial(net, member)) {
        schedule_redial(net, member, lasted);
    }
    loop_input(net->loop, &input);
}

/* Reports links as up or down to the replica, and then processes postponed
 * frames. The replica's pending effects are executed before each report,
 * because they refer to the links as they were. Executing them may break
 * another link or cancel a connection attempt. */
void net_peer_work(struct net_peer *net)
{
    struct list behind;

    if (net == NULL) {
        return;
    }
    for (;;) {
        loop_run_effects(net->loop);
        if (!list_empty(&net->unreported)) {
            struct peer_conn *conn =
                LIST_ENTRY(net->unreported.next, struct peer_conn, in);

            if (conn->stage == PEER_AGREED) {
                report_link_up(conn);
            } else {
                report_link_down(conn);
            }
        } else if (net->leader_failed) {
            net->leader_failed = false;
            peer_table_try_other_address(net, net->leader_dial.member);
            report_link_change(net, REPLICA_PEER_DOWN, PEER_LINK_LEADER,
                               net->leader_dial.member, 0);
        } else {
            break;
        }
    }
    list_init(&behind);
    while (!list_empty(&net->behind)) {
        struct list *first = net->behind.next;

        list_remove(first);
        list_push_back(&behind, first);
    }
    while (!list_empty(&behind)) {
        peer_link_resume(LIST_ENTRY(behind.next, struct peer_conn, behind));
    }
}

/* ---- Status queries ---- */

bool net_peer_is_closing(const struct net_peer *net)
{
    return net != NULL && net->closing_count > 0;
}

static const struct peer_member *find_member_by_slot(const struct net_peer *net,
                                                     size_t slot)
{
    for (size_t i = 0; net != NULL && i < net->members_count; i++) {
        if (net->members[i].id != 0 && net->members[i].slot == slot) {
            return &net->members[i];
        }
    }
    return NULL;
}

void net_peer_list_foreign(const struct net_peer *net,
                           struct wait_reason *reason)
{
    for (size_t i = 0; net != NULL && i < net->members_count; i++) {
        const struct peer_member *member = &net->members[i];

        if (member->id != 0 && member->foreign) {
            wait_reason_add_server(reason, WAIT_LIST_FOREIGN,
                                   server_number(member->id));
        }
    }
}

bool net_peer_info(const struct net_peer *net, size_t member_index,
                   struct net_peer_info *info)
{
    const struct peer_member *member = find_member_by_slot(net, member_index);

    if (member == NULL) {
        return false;
    }
    memset(info, 0, sizeof(*info));
    info->id = member->id;
    if (clock_monotonic_ms() - member->mismatch_ms < PEER_MISMATCH_MS) {
        info->mismatch = member->mismatch;
    }
    for (int link = 0; link < PEER_LINKS_COUNT; link++) {
        const struct peer_conn *conn = member->links[link];

        if (conn == NULL || conn->stage != PEER_UP) {
            continue;
        }
        if (link == PEER_LINK_LEARNER && !member->named) {
            peer_address_text(&conn->at, info->non_member_address);
        }
        info->up[link] = true;
        info->unsent[link] = peer_link_unsent(conn);
        if (info->version == 0 || link != PEER_LINK_ELECTION) {
            info->version = conn->version;
        }
    }
    memcpy(info->address, member->address, sizeof(info->address));
    info->client_port = member->client_port;
    info->tls_port = member->tls_port;
    info->bytes_in = member->bytes_in;
    info->bytes_out = member->bytes_out;
    info->connects = member->connects;
    info->refused = member->refused;
    return true;
}

size_t net_peer_socket_memory(const struct net_peer *net)
{
    size_t bytes = 0;

    for (size_t i = 0; net != NULL && i < net->members_count; i++) {
        const struct peer_member *member = &net->members[i];

        for (size_t link = 0; link < ARRAY_SIZE(member->links); link++) {
            if (member->links[link] != NULL) {
                bytes += socket_memory(member->links[link]->stream.fd);
            }
        }
    }
    return bytes;
}
