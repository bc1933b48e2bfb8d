/* Fuzzes what a migrating server receives from a ZooKeeper leader. This file
 * replaces the connection (link.c) and the thread's interface to the event loop
 * (source.c), so no socket is opened. */
#include <inttypes.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "proto/apache/snapshot.h"
#include "proto/txn.h"
#include "server/migrate/login.h"
#include "server/migrate/source_internal.h"
#include "server/migrate/translate.h"
#include "tests/fuzz/parsers/targets.h"
#include "tests/support/apache_samples.h"
#include "znode/tree.h"

#define EPOCH_1 (INT64_C(1) << 32)

/* The bytes that have not arrived yet, and how many of them arrive at once. */
static struct slice pending;
static size_t read_size;

struct source {
    zxid_t last;
    bool has_snapshot;
    struct tree *tree; /* The snapshot while its chunks are arriving. */
    struct marker_record marker;
    struct arena *arena;
    struct buf events; /* One line of text for each event. */
};

/* ---- The connection. */

int link_fill(struct link *link, int timeout_ms)
{
    size_t len = min_size(pending.len, read_size);

    (void)timeout_ms;
    buf_append(&link->input, slice_make(pending.ptr, len));
    pending = slice_after(pending, len);
    return len > 0 ? 0 : ERR_CLOSED;
}

struct slice link_bytes(const struct link *link)
{
    return slice_after(buf_bytes(&link->input), link->taken);
}

void link_consume(struct link *link, size_t n)
{
    CHECK(n <= link_bytes(link).len);
    link->taken += n;
}

int link_receive(struct link *link, struct quorum_packet *packet,
                 int timeout_ms)
{
    struct slice rest;
    int err;

    do {
        rest = link_bytes(link);
        err = quorum_packet_decode(&rest, 1 << 20, packet);
        link_consume(link, link_bytes(link).len - rest.len);
    } while (err == ERR_NOT_FOUND && link_fill(link, timeout_ms) == 0);
    return err == 0 ? 0 : ERR_CLOSED;
}

int link_write(struct link *link, struct slice left)
{
    (void)link;
    CHECK(left.len > 0);
    return 0;
}

int link_send(struct link *link, const struct quorum_packet *packet)
{
    (void)link;
    /* An observer must never propose or commit anything. */
    CHECK(packet->type == QUORUM_OBSERVER_INFO || packet->type == QUORUM_PING ||
          packet->type == QUORUM_ACK_EPOCH || packet->type == QUORUM_ACK);
    return 0;
}

/* ---- The event loop must receive a snapshot that it can load, and then
 * decodable transactions without a gap. */

int source_wait(struct source *source, zxid_t *zxid)
{
    *zxid = source->last;
    return 0;
}

bool source_may_send_chunk(struct source *source)
{
    return source->tree != NULL;
}

static void load_chunk(struct source *source, struct slice records, bool last)
{
    struct session_record session;
    struct znode_record znode;
    struct record_entry entry;

    while (records.len > 0) {
        CHECK(record_next(&records, &entry) == 0);
        if (entry.key.ptr[0] == 'm') {
            CHECK(record_get_marker(&entry, &source->marker) == 0);
        } else if (entry.key.ptr[0] == 's') {
            CHECK(record_get_session(&entry, &session) == 0);
        } else {
            CHECK(record_get_znode(&entry, source->arena, &znode) == 0);
            CHECK(tree_load(source->tree, &znode) == 0);
        }
    }
    if (last) {
        tree_load_end(source->tree);
        CHECK(source->marker.zxid == source->last);
        CHECK(source->marker.tree_digest == tree_digest(source->tree));
        CHECK(source->marker.znode_count == tree_count(source->tree) - 1);
        tree_destroy(source->tree);
        source->tree = NULL;
    }
}

void source_post(struct source *source, const struct source_event *event)
{
    struct slice payload =
        event->payload == NULL ? (struct slice){0} : blob_bytes(event->payload);
    struct txn txn;

    buf_printf(&source->events, "%d %" PRIx64 " %" PRIx32 "\n",
               (int)event->type, event->zxid, crc32c(0, payload));
    CHECK((source->tree != NULL) == (event->type == SOURCE_CHUNK));
    if (event->type == SOURCE_COPY) {
        CHECK(!source->has_snapshot);
        source->has_snapshot = true;
        source->last = event->zxid;
        source->tree = tree_create(1);
        tree_load_begin(source->tree);
    } else if (event->type == SOURCE_CHUNK) {
        load_chunk(source, payload, event->last);
    } else if (event->type == SOURCE_TXN) {
        CHECK(translate_is_next_zxid(source->last, event->zxid));
        CHECK(txn_decode(payload, source->arena, &txn) == 0);
        source->last = event->zxid;
    }
    blob_unref(event->payload);
}

/* Follows the leader from the given zxid, and returns the events. The caller
 * must free the result. */
static struct buf follow_leader(struct slice input, size_t size, zxid_t from)
{
    struct source source = {.last = from, .arena = arena_create(1024)};
    struct link link = {.stop_fd = -1};
    struct follow *follow = follow_create(&source, &link, 9, 1, 1);
    uint32_t epoch;

    pending = input;
    read_size = size;
    if (follow_register_observer(follow, &epoch) == 0) {
        CHECK(epoch != 0);
        follow_run(follow);
    }
    follow_destroy(follow);
    if (source.tree != NULL) {
        tree_destroy(source.tree);
    }
    arena_destroy(source.arena);
    buf_deinit(&link.input);
    return source.events;
}

/* The first byte selects the server's last zxid, and the size of the reads,
 * which must not affect the events. */
static void run_migration(struct slice input)
{
    uint8_t choice = fuzz_take_byte(&input);
    zxid_t from = choice % 2 == 0 ? 0 : EPOCH_1 + 1;
    struct buf whole = follow_leader(input, SIZE_MAX, from);
    struct buf pieces = follow_leader(input, 1 + choice / 2U, from);

    CHECK(slice_equal(buf_bytes(&whole), buf_bytes(&pieces)));
    buf_deinit(&whole);
    buf_deinit(&pieces);
}

static void put_packet(struct buf *out, enum quorum_type type, zxid_t counter)
{
    quorum_packet_encode(
        &(struct quorum_packet){.type = type, .zxid = EPOCH_1 + counter}, out);
}

/* Appends a packet with a sample transaction, whose zxid is replaced. */
static void put_txn(struct buf *out, enum quorum_type type, zxid_t counter,
                    size_t sample)
{
    struct buf txn = {0};

    apache_sample_txn(sample, &txn);
    bytes_store64(txn.data + 12, EPOCH_1 + counter);
    quorum_packet_encode(
        &(struct quorum_packet){type, EPOCH_1 + counter, buf_bytes(&txn)}, out);
    buf_deinit(&txn);
}

static void put_snapshot(struct buf *out)
{
    enum { FILE_HEADER = 16, FILE_SEAL = 13 };
    const struct zk_acl acl = {1, {SLICE_LITERAL("ip"), SLICE_LITERAL("::1")}};
    const struct session_record session = {.id = 7, .timeout_ms = 4000};
    struct znode_record znode = {.acl = &acl, .acl_count = 1};
    struct apache_writer *writer = apache_writer_create();
    struct buf file = {0};

    apache_writer_add_acl(writer, &acl, 1);
    apache_writer_begin(writer, &session, 1, &file);
    znode.path = SLICE_LITERAL("/");
    apache_writer_add_znode(writer, &znode, &file);
    znode.path = SLICE_LITERAL("/a");
    apache_writer_add_znode(writer, &znode, &file);
    apache_writer_end(writer, &file);
    apache_writer_destroy(writer);
    buf_append(out, slice_make(file.data + FILE_HEADER,
                               file.len - FILE_HEADER - FILE_SEAL));
    apache_put(out, "s", "BenWasHere");
    buf_deinit(&file);
}

static void seed_migration(fuzz_seed_fn *give, void *arg)
{
    for (uint8_t has_data = 0; has_data < 2; has_data++) {
        struct buf input = {0};

        *buf_extend(&input, 1) = 40 + has_data;
        put_packet(&input, QUORUM_LEADER_INFO, 0);
        put_packet(&input, has_data ? QUORUM_DIFF : QUORUM_SNAP, 1);
        if (!has_data) {
            put_snapshot(&input);
        }
        put_txn(&input, QUORUM_PROPOSAL, 2, 2);
        put_packet(&input, QUORUM_COMMIT, 2);
        put_txn(&input, QUORUM_INFORM, 3, APACHE_SAMPLES - 1);
        put_packet(&input, QUORUM_NEW_LEADER, 0);
        put_packet(&input, QUORUM_UP_TO_DATE, 0);
        put_txn(&input, QUORUM_INFORM, 4, 7);
        put_packet(&input, QUORUM_PING, 4);
        give(arg, buf_bytes(&input));
        buf_deinit(&input);
    }
}

const struct fuzz_target fuzz_migration = {.run = run_migration,
                                           .seeds = seed_migration};

/* ---- A leader that does not know the password must not be accepted. */

static void run_login(struct slice input)
{
    static char *password_file;
    struct link link = {.stop_fd = -1};

    if (password_file == NULL) {
        password_file = mem_copy_text(
            fuzz_write_file("password", SLICE_LITERAL("bob:secret\n")));
    }
    pending = input;
    read_size = 64;
    CHECK(link_login(&link, password_file) != 0);
    buf_deinit(&link.input);
}

static void seed_login(fuzz_seed_fn *give, void *arg)
{
    struct buf input = {0};

    quorum_auth_encode(QUORUM_AUTH_IN_PROGRESS,
                       SLICE_LITERAL("realm=\"r\",nonce=\"n\",qop=\"auth\","
                                     "charset=utf-8,algorithm=md5-sess"),
                       &input);
    quorum_auth_encode(QUORUM_AUTH_DONE, SLICE_LITERAL("rspauth=00"), &input);
    give(arg, buf_bytes(&input));
    buf_deinit(&input);
}

const struct fuzz_target fuzz_migration_login = {.run = run_login,
                                                 .seeds = seed_login};
