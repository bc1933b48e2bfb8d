/* Implements the handshake of a peer link, in which each end sends a hello
 * message and accepts or refuses the other's. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/socket.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/apache/quorum.h"
#include "proto/cluster_id.h"
#include "proto/server_id.h"
#include "server/config/config.h"
#include "server/peers/peers_internal.h"

#define LENGTH_SIZE 4U

/* Builds the hello that this server sends on the link. */
static struct hello build_hello(const struct peer_conn *conn, uint64_t receiver)
{
    const struct net_peer *net = conn->net;
    struct hello hello = {
        .version_min = HELLO_VERSION_LEAST,
        /* Offer no protocol version above the configured limit, so that an
         * upgrade can still be rolled back. */
        .version_max = net->config->peer_version_max,
        .link =
            conn->link == PEER_LINK_ELECTION ? HELLO_ELECTION : HELLO_QUORUM,
        .sender = net->members[net->self].id,
        .receiver = receiver,
    };

    hello.has_cluster = loop_cluster_id(net->loop, hello.cluster_id);
    hello.lineage = loop_lineage(net->loop);
    hello.zookeeper_committed =
        hello.lineage.fresh ? net->zookeeper_committed : 0;
    hello.address = buf_bytes(&net->own_address);
    hello.client_port = net->members[net->self].client_port;
    hello.tls_port = net->members[net->self].tls_port;
    hello.operator_digest = loop_operator_digest(net->loop);
    if (!conn->accepted && conn->member != SIZE_MAX) {
        hello.called = slice_from_text(net->members[conn->member].line.host);
    }
    return hello;
}

static void send_hello(struct peer_conn *conn, const struct hello *hello)
{
    struct buf *out = &conn->net->scratch;

    buf_clear(out);
    hello_encode(hello, out);
    CHECK(evbuffer_add(conn->output, out->data, out->len) == 0);
}

void peer_hello_send(struct peer_conn *conn)
{
    struct hello hello = build_hello(conn, conn->net->members[conn->member].id);

    if (!peer_zookeeper_send_probe(conn)) {
        hello.nonce = peer_secret_begin(conn);
        send_hello(conn, &hello);
    }
    peer_link_set_stage(conn, PEER_HANDSHAKE);
    peer_link_set_events(conn, true, false);
    (void)peer_link_write(conn);
}

/* Describes which ensemble has replaced the other. Both servers log the reason
 * for a refusal, so it must not say "this server" or "the peer". */
static const char *replacement_reason(bool connecting_is_newer)
{
    return connecting_is_newer ? "the connecting server's ensemble has "
                                 "replaced the accepting server's"
                               : "the accepting server's ensemble has replaced "
                                 "the connecting server's";
}

/* Checks whether the ensemble of one of the two servers has replaced that of
 * the other (corrald --new-ensemble). Returns the reason for refusing the link,
 * or NULL. Call this only after authentication, because it notifies the loop if
 * our ensemble has been replaced. */
static const char *check_ensemble_replaced(const struct peer_conn *conn,
                                           const struct hello *ours,
                                           const struct hello *hello)
{
    if (!ours->has_cluster || !hello->has_cluster) {
        return NULL;
    }
    if (cluster_id_is_successor(hello->cluster_id, ours->cluster_id)) {
        log_event(LOG_ERROR, "replaced",
                  "by=%" PRIu64 " reason=\"this server's ensemble has been "
                  "replaced by a new ensemble; quarantining the data and "
                  "joining the new ensemble\"",
                  server_number(hello->sender));
        loop_stop_as_replaced(conn->net->loop);
        return replacement_reason(conn->accepted);
    }
    return cluster_id_is_successor(ours->cluster_id, hello->cluster_id)
               ? replacement_reason(!conn->accepted)
               : NULL;
}

/* The other end compares these reasons for a refusal, which are therefore part
 * of the protocol and must not change. */
static const char other_ensemble[] =
    "the servers belong to different ensembles";
static const char still_loading[] = "a server is still loading its data";
static const char wrong_port[] =
    "connection to the wrong port (check the order of the quorum and election "
    "ports)";
/* Older releases log only the first 80 bytes of these two reasons. */
static const char version_too_old[] = "peer protocol too old: upgrade to 0.7.0 "
                                      "or later, and unset peerProtocolVersion";
static const char version_too_new[] =
    "no common protocol version: upgrade one release at a time";
/* Both ends connect at the same time, as after a period without a link. */
static const char we_dial[] = "we dial the election link to it";

/* Returns true if a refusal resolves by itself, and so is not logged. */
static bool is_routine_refusal(const char *refusal)
{
    return refusal == we_dial || refusal == still_loading;
}

/* Remembers for the status whether a refusal was due to a configuration
 * mistake. reason may come from either end. */
static void record_mismatch(struct peer_conn *conn, struct slice reason)
{
    struct peer_member *member = &conn->net->members[conn->member];

    if (peer_secret_is_refusal(reason)) {
        member->mismatch = PEER_MISMATCH_SECRET;
    } else if (slice_equal_text(reason, wrong_port)) {
        member->mismatch = PEER_MISMATCH_PORTS;
    } else if (conn->refused_version != 0) {
        member->mismatch = PEER_MISMATCH_VERSION;
    } else {
        return;
    }
    member->mismatch_ms = clock_monotonic_ms();
}

/* Checks that the two servers do not belong to unrelated ensembles. Returns the
 * reason for refusing the link, or NULL. A server without data does not belong
 * to any ensemble yet. */
static const char *check_same_ensemble(const struct peer_conn *conn,
                                       const struct hello *ours,
                                       const struct hello *hello)
{
    /* Servers that all lack ZooKeeper's data must not form a new ensemble. */
    if (conn->net->voter_ran_zookeeper && !ours->has_cluster &&
        !hello->has_cluster) {
        return "neither server has found ZooKeeper's data";
    }
    if (peer_zookeeper_import_is_stale(
            conn, peer_table_find(conn->net, hello->sender), ours, hello)) {
        return "a server has imported older files than ZooKeeper's (check the "
               "volumes, or replace another server)";
    }
    if (!ours->has_cluster || !hello->has_cluster ||
        cluster_id_is_successor(ours->cluster_id, hello->cluster_id) ||
        cluster_id_is_successor(hello->cluster_id, ours->cluster_id)) {
        return NULL;
    }
    switch (loop_relation(conn->net->loop, &hello->lineage,
                          memcmp(ours->cluster_id, hello->cluster_id,
                                 sizeof(ours->cluster_id)) == 0)) {
        case LINEAGE_UNRELATED:
            return other_ensemble;
        case LINEAGE_IMPORT_AHEAD:
            return "the import is ahead of the other server (start or "
                   "replace another server)";
        case LINEAGE_UNDECIDED:
            return still_loading;
        case LINEAGE_RELATED:
            break;
    }
    return NULL;
}

/* Returns the reason for refusing a peer that has no protocol version in common
 * with this server, or NULL. Saves the peer's version for the log. */
static const char *check_version(struct peer_conn *conn,
                                 const struct hello *ours,
                                 const struct hello *hello)
{
    if (hello_common_version(ours, hello) != 0) {
        return NULL;
    }
    conn->refused_version = hello->version_max;
    return hello->version_max < ours->version_min ? version_too_old
                                                  : version_too_new;
}

/* Saves the peer's operator credential digest, which is passed to the replica
 * with REPLICA_PEER_UP. */
static void save_operator_digest(struct peer_conn *conn,
                                 const struct hello *hello)
{
    conn->has_operator = !slice_is_absent(hello->operator_digest);
    if (conn->has_operator) {
        memcpy(conn->operator_digest, hello->operator_digest.ptr,
               HELLO_OPERATOR_SIZE);
    }
}

/* Saves the ports at which 'corral status' can query the member. */
static void save_client_ports(struct peer_member *member,
                              const struct hello *hello)
{
    member->client_port = hello->client_port;
    member->tls_port = hello->tls_port;
}

/* Returns true if the certificate matches the member's host. Until this server
 * has the current membership, the certificate of a member with data may match
 * the announced host instead. Non-members may always announce any host. */
static bool certificate_matches_member(const struct peer_conn *conn,
                                       const struct peer_member *member,
                                       const struct hello *hello)
{
    struct server_line line = {0};
    bool matches = peer_certificate_matches(conn, member->line.host) ||
                   (member->provisional && hello->has_cluster &&
                    hello->link == HELLO_ELECTION && hello->address.len > 0 &&
                    server_line_parse(hello->address, &line) == NULL &&
                    peer_certificate_matches(conn, line.host));

    server_line_deinit(&line);
    return matches;
}

/* Validates the hello on an incoming connection. Returns the reason for
 * refusing it, or NULL if it is acceptable. */
static const char *check_incoming_hello(struct peer_conn *conn,
                                        const struct hello *ours,
                                        const struct hello *hello)
{
    const struct net_peer *net = conn->net;
    size_t member = peer_table_find(net, hello->sender);
    const char *refusal;

    if (hello->sender == ours->sender) {
        return "both servers have the same server ID";
    }
    if (member == SIZE_MAX &&
        !peer_may_connect_as_non_member(net, ours, hello)) {
        return "the connecting server is not a member of the ensemble";
    }
    if (hello->receiver != ours->sender) {
        return "the handshake is addressed to a different server ID";
    }
    if (hello->link != ours->link) {
        return wrong_port;
    }
    if (member != SIZE_MAX &&
        !certificate_matches_member(conn, &net->members[member], hello)) {
        return "the connecting server's certificate does not match its "
               "configured host";
    }
    refusal = check_version(conn, ours, hello);
    if (refusal == NULL) {
        refusal = check_same_ensemble(conn, ours, hello);
    }
    if (refusal != NULL) {
        return refusal;
    }
    if (hello->link == HELLO_ELECTION && member != SIZE_MAX &&
        peer_own_dial_preferred(net, member)) {
        return we_dial;
    }
    return NULL;
}

static void send_refusal(struct peer_conn *conn, uint64_t id,
                         const char *refusal)
{
    struct hello ours = build_hello(conn, id);
    struct peer_proofs proofs;

    if (conn->member != SIZE_MAX) {
        conn->net->members[conn->member].refused++;
        record_mismatch(conn, slice_from_text(refusal));
        ours.proofs = peer_secret_prove(conn, &proofs);
    }
    if (!is_routine_refusal(refusal)) {
        peer_log_refused(conn, id, refusal, slice_make(NULL, 0));
    }
    ours.refused = slice_from_text(refusal);
    send_hello(conn, &ours);
    peer_link_close(conn);
}

void peer_hello_accept(struct peer_conn *conn)
{
    struct hello ours = build_hello(conn, conn->net->members[conn->member].id);
    struct peer_proofs proofs;

    peer_zookeeper_on_hello(&conn->net->members[conn->member]);
    conn->net->members[conn->member].foreign = false;
    conn->net->members[conn->member].mismatch = PEER_MISMATCH_NONE;
    ours.proofs = peer_secret_prove(conn, &proofs);
    send_hello(conn, &ours);
    peer_link_set_events(conn, false, false);
    peer_link_set_stage(conn, PEER_AGREED);
    (void)peer_link_write(conn);
}

static void handle_incoming_hello(struct peer_conn *conn,
                                  const struct hello *hello)
{
    struct net_peer *net = conn->net;
    struct hello ours = build_hello(conn, hello->sender);
    const char *refusal = check_incoming_hello(conn, &ours, hello);
    size_t member = peer_table_find(net, hello->sender);

    if (refusal == NULL && member == SIZE_MAX) {
        member = peer_table_add_non_member(net, hello->sender);
        refusal = member == SIZE_MAX
                      ? "too many connections from servers that are not members"
                      : NULL;
    }
    if (refusal == NULL && conn->proof.begun && member != conn->member) {
        refusal =
            "the connecting server changed its server ID during the handshake";
    }
    if (refusal == NULL) {
        peer_table_learn_address(net, member, hello->address, &conn->at);
        peer_name_use_source_address(&net->members[member], &conn->at);
    }
    conn->member = member;
    conn->version = hello_common_version(&ours, hello);
    if (refusal == NULL &&
        peer_secret_accept_nonce(conn, hello->nonce, &ours.nonce)) {
        send_hello(conn, &ours); /* The peer will reply with its proofs. */
        (void)peer_link_write(conn);
        return;
    }
    if (refusal == NULL) {
        refusal = peer_secret_check(conn, hello->proofs);
    }
    if (refusal == NULL) {
        refusal = check_ensemble_replaced(conn, &ours, hello);
    }
    if (refusal == NULL) {
        peer_table_save_announced(&net->members[member], hello->address,
                                  &conn->at);
        save_client_ports(&net->members[member], hello);
        peer_zookeeper_note_committed(net, hello->zookeeper_committed);
    }
    if (refusal == NULL &&
        (net->members[member].named ||
         (net->members[member].slot != PEER_NO_SLOT && hello->has_cluster)) &&
        server_line_host_is_valid(hello->called)) {
        buf_clear(&net->called);
        buf_append(&net->called, hello->called);
    }
    save_operator_digest(conn, hello);
    if (refusal != NULL) {
        send_refusal(conn, hello->sender, refusal);
    } else if (!peer_park_if_duplicate(conn)) {
        peer_hello_accept(conn);
    }
}

/* Validates the reply to our hello. Returns the reason for refusing the link,
 * or NULL if it is acceptable. */
static const char *check_hello_reply(struct peer_conn *conn,
                                     const struct hello *ours,
                                     const struct hello *hello)
{
    /* Report a version mismatch in our own words, whatever reason the peer
     * gave. */
    const char *refusal = check_version(conn, ours, hello);

    if (refusal != NULL) {
        return refusal;
    }
    if (slice_equal_text(hello->refused, we_dial)) {
        return we_dial;
    }
    if (slice_equal_text(hello->refused, still_loading)) {
        return still_loading;
    }
    if (!slice_is_absent(hello->refused)) {
        return "the peer refused the connection";
    }
    if (hello->sender != conn->net->members[conn->member].id ||
        hello->receiver != ours->sender || hello->link != ours->link) {
        return "a different server answered at the peer's address";
    }
    return check_same_ensemble(conn, ours, hello);
}

static void handle_hello_reply(struct peer_conn *conn,
                               const struct hello *hello)
{
    struct peer_member *member = &conn->net->members[conn->member];
    struct hello ours = build_hello(conn, member->id);
    const char *refusal = check_hello_reply(conn, &ours, hello);
    struct peer_proofs proofs;

    peer_zookeeper_on_hello(member);
    member->foreign = slice_equal_text(hello->refused, other_ensemble) ||
                      check_same_ensemble(conn, &ours, hello) == other_ensemble;
    if (refusal == NULL &&
        peer_secret_accept_nonce(conn, hello->nonce, &ours.nonce)) {
        ours.proofs = peer_secret_prove(conn, &proofs);
        send_hello(conn, &ours);
        (void)peer_link_write(conn);
        return;
    }
    if (refusal == NULL) {
        refusal = peer_secret_check(conn, hello->proofs);
    }
    /* Check for a replaced ensemble even if the peer has refused us, provided
     * that it has proved knowledge of the shared secret. A peer that refuses us
     * because an ensemble was replaced sends its proofs for this purpose. */
    if (refusal == NULL || (!slice_is_absent(hello->refused) &&
                            peer_secret_check(conn, hello->proofs) == NULL)) {
        const char *why = check_ensemble_replaced(conn, &ours, hello);

        refusal = refusal != NULL ? refusal : why;
    }
    if (refusal != NULL) {
        member->refused++;
        record_mismatch(conn, slice_is_absent(hello->refused)
                                  ? slice_from_text(refusal)
                                  : hello->refused);
        if (!is_routine_refusal(refusal)) {
            peer_log_refused(conn, member->id, refusal, hello->refused);
        }
        peer_link_fail(conn, refusal);
        return;
    }
    member->mismatch = PEER_MISMATCH_NONE;
    conn->version = hello_common_version(&ours, hello);
    peer_table_save_announced(member, hello->address, &conn->at);
    save_client_ports(member, hello);
    peer_zookeeper_note_committed(conn->net, hello->zookeeper_committed);
    save_operator_digest(conn, hello);
    peer_link_set_events(conn, false, false);
    peer_link_set_stage(conn, PEER_AGREED);
}

static void handle_hello_frame(struct peer_conn *conn, struct slice frame)
{
    struct hello hello;
    int err;

    arena_reset(conn->net->arena);
    err = hello_decode(frame, conn->net->arena, &hello);
    if (err != 0) {
        peer_log_refused(conn, 0,
                         err == ERR_CORRUPT ? "handshake checksum mismatch"
                                            : "malformed handshake",
                         slice_make(NULL, 0));
        peer_link_fail(conn, "no valid handshake received");
    } else if (conn->accepted) {
        handle_incoming_hello(conn, &hello);
    } else {
        handle_hello_reply(conn, &hello);
    }
}

/* Describes errno after a failed read of the peer's hello. A peer that requires
 * TLS resets a plaintext connection without sending a reason. */
static const char *hello_read_error_text(const struct peer_conn *conn)
{
    if (errno == ECONNRESET && !conn->accepted && conn->stream.tls == NULL) {
        return "connection reset during the handshake (if the peer requires "
               "TLS, set sslQuorum=true)";
    }
    return peer_secure_error_text(conn);
}

static const char *invalid_length_reason(const struct peer_conn *conn,
                                         uint32_t len)
{
    if (conn->input[0] == PEER_TLS_FIRST_BYTE && conn->stream.tls == NULL) {
        return "the peer uses TLS, but sslQuorum is disabled on this server";
    }
    /* ZooKeeper's election protocol begins with a negative version. */
    return len == UINT32_MAX ? "the peer runs ZooKeeper"
                             : "no valid handshake received";
}

/* Reads only up to the end of the hello, because the frames that follow it are
 * processed separately. */
void peer_hello_read(struct peer_conn *conn)
{
    size_t want = LENGTH_SIZE;

    /* Discard the previous hello, which has been processed. */
    if (conn->begin > 0) {
        conn->begin = 0;
        conn->end = 0;
    }
    if (conn->capacity == 0) {
        conn->capacity = LENGTH_SIZE + HELLO_SIZE_MAX;
        conn->input = mem_alloc(conn->capacity);
    }
    for (;;) {
        ssize_t n;

        if (conn->end >= LENGTH_SIZE) {
            uint32_t len = bytes_load32(conn->input);

            if (conn->probes && quorum_probe_is_reply(len)) {
                peer_zookeeper_on_probe_reply(conn);
                peer_link_fail(conn, "the peer runs ZooKeeper");
                return;
            }
            if (len == QUORUM_PROBE_START) {
                peer_link_fail(conn, "the peer has probed for ZooKeeper");
                return;
            }
            if (len < HELLO_SIZE_MIN || len > HELLO_SIZE_MAX) {
                peer_log_refused(conn, 0, invalid_length_reason(conn, len),
                                 slice_make(conn->input, conn->end));
                peer_link_fail(conn, "no valid handshake received");
                return;
            }
            want = LENGTH_SIZE + len;
        }
        if (conn->end == want) {
            break;
        }
        n = stream_recv(&conn->stream, conn->input + conn->end,
                        want - conn->end);
        if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
            return;
        }
        if (n <= 0) {
            peer_link_fail(conn, n == 0 ? "connection closed by the peer"
                                        : hello_read_error_text(conn));
            return;
        }
        conn->end += (size_t)n;
    }
    /* Mark the hello as consumed, so that the input buffer can be reused. */
    conn->begin = conn->end;
    handle_hello_frame(
        conn, slice_make(conn->input + LENGTH_SIZE, want - LENGTH_SIZE));
}

void peer_hello_refuse(struct peer_conn *conn, const char *why)
{
    send_refusal(conn, conn->net->members[conn->member].id, why);
}
