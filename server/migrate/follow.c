/* Implements the observer's side of ZooKeeper's quorum protocol. */
#include <stdio.h>
#include <string.h>

#include "base/array_size.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/ring.h"
#include "proto/apache/normalize.h"
#include "proto/apache/snapshot.h"
#include "proto/members_text.h"
#include "replica/snapshot/builder.h"
#include "server/migrate/source_internal.h"
#include "server/migrate/translate.h"

/* Timeout for LEADERINFO. An established leader replies at once, because it
 * already knows its epoch. */
#define GREET_MS 3000
#define ARENA_SIZE ((size_t)64 * 1024)
#define CHUNK_POLL_MS 10

struct follow {
    struct source *source;
    struct link *link;
    uint64_t server_id;
    int sync_ms, init_ms;
    /* first zxid of the leader's epoch, which has no transaction */
    zxid_t epoch_zxid;
    zxid_t last; /* the last zxid that we have */
    /* proposals (struct blob *) not yet known to be committed */
    struct ring proposed;
    struct ring held; /* struct source_events held back until UP_TO_DATE */
    bool up_to_date;
    zxid_t copy_zxid;
    struct snapshot_builder
        *copy; /* snapshot not yet passed to the loop, or NULL */
    struct arena *arena;
    struct buf bytes;
    struct buf config; /* ZooKeeper's configuration; empty if it is unknown */
};

struct follow *follow_create(struct source *source, struct link *link,
                             uint64_t server_id, int sync_ms, int init_ms)
{
    struct follow *follow = MEM_NEW(struct follow);

    follow->source = source;
    follow->link = link;
    follow->server_id = server_id;
    follow->sync_ms = sync_ms;
    follow->init_ms = init_ms;
    follow->arena = arena_create(ARENA_SIZE);
    ring_init(&follow->proposed, sizeof(struct blob *));
    ring_init(&follow->held, sizeof(struct source_event));
    return follow;
}

static struct blob *oldest_proposal(const struct follow *follow)
{
    struct blob **first = ring_first(&follow->proposed);

    return first == NULL ? NULL : *first;
}

static void drop_oldest_proposal(struct follow *follow)
{
    blob_unref(oldest_proposal(follow));
    ring_pop(&follow->proposed);
}

void follow_destroy(struct follow *follow)
{
    if (follow == NULL) {
        return;
    }
    while (follow->proposed.count > 0) {
        drop_oldest_proposal(follow);
    }
    for (; follow->held.count > 0; ring_pop(&follow->held)) {
        blob_unref(((struct source_event *)ring_at(&follow->held, 0))->payload);
    }
    snapshot_builder_destroy(follow->copy);
    ring_deinit(&follow->proposed);
    ring_deinit(&follow->held);
    arena_destroy(follow->arena);
    buf_deinit(&follow->bytes);
    buf_deinit(&follow->config);
    mem_free(follow);
}

static int protocol_error(struct follow *follow, const char *why)
{
    (void)snprintf(follow->link->why, sizeof(follow->link->why), "%s", why);
    return ERR_MALFORMED;
}

/* ---- Leader discovery ---- */

int follow_register_observer(struct follow *follow, uint32_t *epoch)
{
    struct quorum_packet packet = {.type = QUORUM_OBSERVER_INFO};
    int err;

    buf_clear(&follow->bytes);
    quorum_learner_info_encode(follow->server_id, &follow->bytes);
    packet.data = buf_bytes(&follow->bytes);
    err = link_send(follow->link, &packet);
    if (err == 0) {
        err = link_receive(follow->link, &packet, GREET_MS);
    }
    /* A server that is still electing a leader also closes the connection. */
    if (err == ERR_IO) {
        return protocol_error(
            follow,
            "ZooKeeper closed the connection without replying (if it uses "
            "quorum.auth.serverRequireSasl, set migrateFrom.passwordFile)");
    }
    if (err != 0) {
        return err == ERR_BUSY
                   ? protocol_error(follow,
                                    "the ZooKeeper server is not the leader")
                   : err;
    }
    if (packet.type != QUORUM_LEADER_INFO || zxid_epoch(packet.zxid) == 0) {
        return protocol_error(follow,
                              "the ZooKeeper server did not reply as a leader");
    }
    follow->epoch_zxid = packet.zxid;
    *epoch = zxid_epoch(packet.zxid);
    return 0;
}

/* ---- Transactions ---- */

/* Sends an event to the loop. The event is held back until the leader has a
 * quorum and any snapshot has been delivered. */
static void post_or_hold_event(struct follow *follow,
                               const struct source_event *event)
{
    if (follow->up_to_date && follow->copy == NULL) {
        source_post(follow->source, event);
    } else {
        *(struct source_event *)ring_push(&follow->held) = *event;
    }
}

static void post_held_events(struct follow *follow)
{
    for (; follow->held.count > 0; ring_pop(&follow->held)) {
        source_post(follow->source, ring_at(&follow->held, 0));
    }
}

/* Replays a transaction that the fuzzy snapshot may partly contain. The
 * snapshot can lack a closed session's ephemeral znode, although the parent's
 * pzxid is from before the deletion. */
static void replay_on_copy(struct follow *follow, const struct apache_txn *txn)
{
    for (size_t i = 0; i < txn->paths_count; i++) {
        struct txn remove = apache_txn_deletion(txn, i);

        snapshot_builder_apply_txn(follow->copy, txn->zxid, &remove);
    }
    snapshot_builder_apply_txn(follow->copy, txn->zxid, &txn->txn);
}

/* Sends the configuration to the loop once the leader has a quorum. It precedes
 * any held events, so that it is never older than the loop's data. */
static void post_config(struct follow *follow)
{
    if (follow->up_to_date) {
        source_post(follow->source,
                    &(struct source_event){
                        .type = SOURCE_CONFIG,
                        .payload = blob_copy(buf_bytes(&follow->config))});
    }
}

static void set_config(struct follow *follow, struct slice config)
{
    buf_clear(&follow->config);
    buf_append(&follow->config, config);
    post_config(follow);
}

/* Handles a committed transaction. */
static int handle_committed_txn(struct follow *follow, struct slice bytes)
{
    struct apache_txn txn;
    struct apache_error error;
    struct source_event event;
    struct slice config;

    arena_reset(follow->arena);
    if (translate_txn(bytes, follow->arena, &txn, &error) != 0) {
        return protocol_error(follow, error.text);
    }
    if (txn.zxid <= follow->last) {
        return 0; /* The snapshot already includes this transaction. */
    }
    if (!translate_is_next_zxid(follow->last, txn.zxid)) {
        return protocol_error(follow,
                              "the leader's transaction stream has a gap");
    }
    follow->last = txn.zxid;
    if (apache_txn_get_config(bytes, &config)) {
        set_config(follow, config);
    }
    if (follow->copy != NULL && !follow->up_to_date) {
        replay_on_copy(follow, &txn);
        return 0;
    }
    translate_txn_to_event(&txn, &event);
    post_or_hold_event(follow, &event);
    return 0;
}

/* Returns the zxid from the header of a serialized transaction, or 0 if it is
 * too short. */
static zxid_t txn_zxid(struct slice bytes)
{
    return bytes.len < 20 ? 0 : (zxid_t)bytes_load64(bytes.ptr + 12);
}

/* Handles the pending proposals up to zxid as committed. Even an observer can
 * receive proposals, whose commit arrives later and may be an INFORM. */
static int commit_proposals(struct follow *follow, zxid_t zxid)
{
    int err = 0;

    while (err == 0 && follow->proposed.count > 0 &&
           txn_zxid(blob_bytes(oldest_proposal(follow))) <= zxid) {
        err = handle_committed_txn(follow, blob_bytes(oldest_proposal(follow)));
        drop_oldest_proposal(follow);
    }
    return err;
}

static int handle_inform(struct follow *follow, struct slice bytes)
{
    while (follow->proposed.count > 0 &&
           txn_zxid(blob_bytes(oldest_proposal(follow))) <= txn_zxid(bytes)) {
        drop_oldest_proposal(follow);
    }
    return handle_committed_txn(follow, bytes);
}

/* ---- Packets ---- */

static int send_reply(struct follow *follow, int32_t type, zxid_t zxid)
{
    return link_send(follow->link,
                     &(struct quorum_packet){.type = type,
                                             .zxid = zxid,
                                             .data = SLICE_LITERAL("")});
}

/* Handles UPTODATE. The leader now has a quorum, so the data that was held back
 * is committed. */
static int handle_up_to_date(struct follow *follow)
{
    if (follow->up_to_date) {
        return protocol_error(follow,
                              "the leader sent a second UPTODATE packet");
    }
    follow->up_to_date = true;
    post_config(follow);
    if (follow->copy != NULL) {
        follow->copy_zxid =
            follow->last != 0 ? follow->last : follow->epoch_zxid;
        source_post(follow->source,
                    &(struct source_event){.type = SOURCE_COPY,
                                           .zxid = follow->copy_zxid});
    } else {
        post_held_events(follow);
        source_post(follow->source,
                    &(struct source_event){.type = SOURCE_UP_TO_DATE});
    }
    return send_reply(follow, QUORUM_ACK, follow->epoch_zxid);
}

/* Handles NEWLEADER. Since ZooKeeper 3.5, the packet contains the latest
 * configuration, whose version is a zxid. Ignores a configuration that is only
 * proposed. The leader does not count an observer's ACK towards its quorum. */
static int handle_new_leader(struct follow *follow,
                             const struct quorum_packet *packet)
{
    zxid_t version = members_text_version(packet->data);
    bool proposed = version > follow->last && version > follow->epoch_zxid;

    set_config(follow, proposed ? SLICE_LITERAL("") : packet->data);
    return send_reply(follow, QUORUM_ACK, packet->zxid);
}

static int handle_packet(struct follow *follow,
                         const struct quorum_packet *packet)
{
    switch (packet->type) {
        case QUORUM_PROPOSAL:
            *(struct blob **)ring_push(&follow->proposed) =
                blob_copy(packet->data);
            return 0;
        case QUORUM_COMMIT:
        case QUORUM_COMMIT_AND_ACTIVATE:
            return commit_proposals(follow, packet->zxid);
        case QUORUM_INFORM:
            return handle_inform(follow, packet->data);
        /* The data starts with the 8-byte id of the next leader. */
        case QUORUM_INFORM_AND_ACTIVATE:
            return packet->data.len < 8
                       ? protocol_error(follow,
                                        "the leader sent a truncated packet")
                       : handle_inform(follow, slice_after(packet->data, 8));
        case QUORUM_PING:
            return send_reply(follow, QUORUM_PING, packet->zxid);
        case QUORUM_NEW_LEADER:
            return handle_new_leader(follow, packet);
        case QUORUM_UP_TO_DATE:
            return handle_up_to_date(follow);
        default:
            return protocol_error(follow, "the leader sent a packet type that "
                                          "is invalid for an observer");
    }
}

/* ---- Synchronization ---- */

/* Adds the sessions and znodes received so far to the snapshot copy. Returns
 * ERR_NOT_FOUND if more input is needed. */
static int load_snapshot_items(struct follow *follow,
                               struct apache_snapshot *snapshot)
{
    struct apache_item item;
    struct apache_error error;
    int err;

    while ((err = apache_snapshot_next(snapshot, &item, &error)) == 0) {
        if (item.type == APACHE_ITEM_END) {
            return 0;
        }
        if (item.type == APACHE_ITEM_SESSION) {
            err = snapshot_builder_add_session(follow->copy, &item.session);
        } else {
            apache_normalize_znode(&item.node);
            err = snapshot_builder_add_znode(follow->copy, &item.node);
        }
        if (err != 0) {
            return protocol_error(
                follow,
                "the leader's snapshot contains an inconsistent record");
        }
    }
    return err == ERR_NOT_FOUND ? err : protocol_error(follow, error.text);
}

static int receive_snapshot(struct follow *follow)
{
    struct apache_snapshot *snapshot =
        apache_snapshot_create(APACHE_SNAPSHOT_SYNC);
    int err = ERR_NOT_FOUND;

    while (err == ERR_NOT_FOUND) {
        struct slice bytes = link_bytes(follow->link);

        apache_snapshot_feed(snapshot, bytes);
        err = load_snapshot_items(follow, snapshot);
        if (err == 0) { /* The bytes after the snapshot are ordinary packets. */
            bytes.len -= apache_snapshot_unconsumed(snapshot).len;
        }
        link_consume(follow->link, bytes.len);
        if (err == ERR_NOT_FOUND) {
            int filled = link_fill(follow->link, follow->init_ms);

            err = filled != 0 ? filled : err;
        }
    }
    apache_snapshot_destroy(snapshot);
    return err;
}

/* Handles TRUNC by making the replica discard its history. We hold only
 * transactions that were committed, or that were taken from the logs of a
 * stopped ZooKeeper ensemble that was later restarted (see command.c). An empty
 * synchronization is sent first, because the replica discards its history only
 * while it has a leader. */
static int handle_trunc(struct follow *follow)
{
    static const enum source_event_type events[] = {
        SOURCE_DIFF, SOURCE_UP_TO_DATE, SOURCE_BEHIND};

    for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
        source_post(follow->source, &(struct source_event){.type = events[i]});
    }
    return protocol_error(
        follow, "the leader is missing transactions that this server has");
}

static int synchronize_with_leader(struct follow *follow)
{
    struct quorum_packet packet;
    int err = link_receive(follow->link, &packet, follow->init_ms);

    if (err != 0) {
        return err;
    }
    if (packet.type == QUORUM_TRUNC) {
        return handle_trunc(follow);
    }
    if (packet.type != QUORUM_DIFF && packet.type != QUORUM_SNAP) {
        return protocol_error(follow,
                              "the leader did not synchronize this server");
    }
    if (packet.type == QUORUM_DIFF && follow->last != 0) {
        post_or_hold_event(follow, &(struct source_event){.type = SOURCE_DIFF});
        return 0;
    }
    follow->copy = snapshot_builder_create(follow->epoch_zxid);
    if (packet.type == QUORUM_SNAP) {
        follow->last = packet.zxid;
        err = receive_snapshot(follow);
    }
    snapshot_builder_end_records(follow->copy);
    return err;
}

/* Sends the next snapshot chunk if the loop has requested one. Flow control is
 * needed because the disk is slower than this thread. */
static void send_snapshot_chunk(struct follow *follow)
{
    struct source_event event = {.type = SOURCE_CHUNK};

    if (!source_may_send_chunk(follow->source)) {
        return;
    }
    buf_clear(&follow->bytes);
    event.last = snapshot_builder_next_chunk(follow->copy, follow->copy_zxid,
                                             &follow->bytes);
    event.payload = blob_copy(buf_bytes(&follow->bytes));
    source_post(follow->source, &event);
    if (event.last) {
        snapshot_builder_destroy(follow->copy);
        follow->copy = NULL;
        source_post(follow->source,
                    &(struct source_event){.type = SOURCE_UP_TO_DATE});
        post_held_events(follow);
    }
}

/* Sends a snapshot chunk if one is due, and then receives and handles at most
 * one packet. */
static int follow_step(struct follow *follow)
{
    bool copies = follow->up_to_date && follow->copy != NULL;
    int timeout_ms = follow->up_to_date ? follow->sync_ms : follow->init_ms;
    struct quorum_packet packet;
    int err;

    if (copies) {
        send_snapshot_chunk(follow);
        timeout_ms = CHUNK_POLL_MS;
    }
    err = link_receive(follow->link, &packet, timeout_ms);
    if (err == ERR_BUSY) {
        return copies
                   ? 0
                   : protocol_error(follow, "timed out waiting for the leader");
    }
    return err != 0 ? err : handle_packet(follow, &packet);
}

void follow_run(struct follow *follow)
{
    uint8_t not_counted[4] = {0};
    struct quorum_packet packet = {.type = QUORUM_ACK_EPOCH,
                                   .data = slice_make(not_counted, 4)};
    int err = source_wait(follow->source, &follow->last);

    bytes_store32(not_counted, UINT32_MAX);
    packet.zxid = follow->last;
    if (err == 0) {
        err = link_send(follow->link, &packet);
    }
    if (err == 0) {
        err = synchronize_with_leader(follow);
    }
    while (err == 0) {
        err = follow_step(follow);
    }
}
