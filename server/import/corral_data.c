/* Loads a Corral data directory into memory by reading the checkpoint and
 * replaying the log after it. */
#include "server/import/corral_data.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/err.h"
#include "base/parse.h"
#include "server/import/progress.h"
#include "store/store.h"

enum { READ_SIZE = 1024 * 1024, ARENA_CHUNK = 65536, BUCKET_MS = 2000 };
#define UNUSED_MAX \
    (UINT64_C(1) << 20) /* a larger store is assumed to contain znodes */

struct store_reader {
    struct store *store;
    struct loaded_data *loaded;
    struct arena *arena;
    struct marker_record marker;
    struct progress progress;
    const char *data_dir;
    char *text;
};

static int report_corruption(const struct store_reader *reader,
                             const char *what)
{
    const char *why = store_failure(reader->store);

    (void)snprintf(reader->text, APACHE_TEXT_SIZE, "%s: %s%s%s",
                   reader->data_dir, what, *why != '\0' ? ": " : "", why);
    return ERR_CORRUPT;
}

static int load_entry(struct store_reader *reader,
                      const struct record_entry *entry)
{
    struct session_record session;
    struct znode_record znode;
    struct acl_record acl;
    int err = 0;

    if (record_acl_id(entry->key) != 0) {
        err = record_get_acl(entry, reader->arena, &acl);
        return err != 0 ? err : tree_load_acl(reader->loaded->tree, &acl);
    }
    if (entry->key.len > 0 && entry->key.ptr[0] == 'n') {
        err = record_get_znode(entry, reader->arena, &znode);
        return err != 0 ? err : tree_load(reader->loaded->tree, &znode);
    }
    if (entry->key.len > 0 && entry->key.ptr[0] == 's') {
        err = record_get_session(entry, &session);
        return err != 0 ? err
                        : session_load(reader->loaded->sessions, &session);
    }
    if (entry->key.len > 0 && entry->key.ptr[0] == 'm') {
        return record_get_marker(entry, &reader->marker);
    }
    return 0; /* ZooKeeper has no equivalent of the other records */
}

static int load_records(struct store_reader *reader, struct slice list)
{
    struct record_entry entry;
    int err;

    arena_reset(reader->arena);
    while ((err = record_next(&list, &entry)) == 0) {
        err = load_entry(reader, &entry);
        if (err != 0) {
            break;
        }
    }
    progress_show(&reader->progress, reader->data_dir, 0,
                  tree_count(reader->loaded->tree), "znodes");
    return err == ERR_NOT_FOUND
               ? 0
               : report_corruption(reader,
                                   "the checkpoint contains a corrupt record");
}

static int read_checkpoint(struct store_reader *reader)
{
    struct loaded_data *loaded = reader->loaded;
    const struct store_op read = {
        .type = STORE_READ_SNAP, .acl_records = true, .size_max = READ_SIZE};
    struct store_result result = {0};
    int err = 0;

    tree_load_begin(loaded->tree);
    session_load_begin(loaded->sessions);
    loaded->zxid = store_durable_state(reader->store)->zxid_checkpoint;
    while (err == 0 && !result.last && loaded->zxid != 0) {
        store_run(reader->store, &read, 1, &result);
        if (result.err != 0) {
            err = report_corruption(reader, "cannot read the checkpoint");
        } else if (result.payload != NULL) {
            err = load_records(reader, blob_bytes(result.payload));
            blob_unref(result.payload);
        }
    }
    tree_load_end(loaded->tree);
    if (err == 0 && loaded->zxid != 0 &&
        (reader->marker.tree_digest != tree_digest(loaded->tree) ||
         reader->marker.session_digest != session_digest(loaded->sessions))) {
        err = report_corruption(reader,
                                "the checkpoint is corrupt: digest mismatch");
    }
    return err;
}

static int apply_txn(struct store_reader *reader, zxid_t zxid,
                     struct slice payload)
{
    struct loaded_data *loaded = reader->loaded;
    struct apply_result result;
    struct session *session;
    struct txn txn;
    int err;

    arena_reset(reader->arena);
    err = txn_decode(payload, reader->arena, &txn);
    if (err != 0) {
        return err;
    }
    if (txn.op == ZK_OP_RESTORE) {
        return ERR_BUSY;
    }
    while (!tree_apply(loaded->tree, zxid, &txn, reader->arena, &result)) {
    }
    session = session_find(loaded->sessions, txn.session_id);
    if (txn.op == ZK_OP_CREATE_SESSION && session == NULL) {
        (void)session_add(loaded->sessions, txn.session_id,
                          txn.create_session.timeout_ms,
                          txn.create_session.password, zxid);
    } else if (txn.op == ZK_OP_CLOSE_SESSION && session != NULL) {
        session_remove(loaded->sessions, session);
    }
    loaded->zxid = zxid;
    loaded->time_ms = txn.time_ms;
    loaded->txns++;
    return 0;
}

static int apply_records(struct store_reader *reader, struct slice list)
{
    struct slice payload;
    zxid_t zxid;
    int err;

    while ((err = record_next_log(&list, &zxid, &payload)) == 0) {
        err = apply_txn(reader, zxid, payload);
        if (err != 0) {
            break;
        }
    }
    if (err == ERR_BUSY) {
        return report_corruption(reader,
                                 "the log contains an unfinished restore; run "
                                 "the server until it is serving again");
    }
    return err == ERR_NOT_FOUND
               ? 0
               : report_corruption(reader, "the log contains a corrupt record");
}

static int read_log(struct store_reader *reader)
{
    struct loaded_data *loaded = reader->loaded;
    struct store_result result = {0};
    int err = 0;

    if (store_durable_state(reader->store)->zxid_last <= loaded->zxid) {
        return 0;
    }
    while (err == 0 && !result.last) {
        const struct store_op read = {.type = STORE_READ_LOG,
                                      .zxid = loaded->zxid,
                                      .size_max = READ_SIZE};

        store_run(reader->store, &read, 1, &result);
        if (result.err != 0) {
            err = report_corruption(reader, "cannot read the log");
        } else if (result.payload != NULL) {
            err = apply_records(reader, blob_bytes(result.payload));
            blob_unref(result.payload);
        }
    }
    return err;
}

static int load_store(struct store_reader *reader)
{
    int err;

    *reader->loaded = (struct loaded_data){
        .tree = tree_create(0), .sessions = session_table_create(0, BUCKET_MS)};
    reader->arena = arena_create(ARENA_CHUNK);
    err = read_checkpoint(reader);
    if (err == 0) {
        err = read_log(reader);
    }
    arena_destroy(reader->arena);
    return err;
}

int load_corral_data(const struct import_location *location,
                     struct loaded_data *loaded, char text[APACHE_TEXT_SIZE])
{
    const struct store_options options = {
        .data_dir = location->data_dir,
        .log_dir = location->log_dir,
        .segment_size = (uint64_t)1024 * 1024,
        .sync = true,
        .server_id = location->server_id,
    };
    struct store_reader reader = {
        .loaded = loaded, .data_dir = location->data_dir, .text = text};
    int err;

    *loaded = (struct loaded_data){0};
    if (store_dir_is_unreadable(location->data_dir, text, APACHE_TEXT_SIZE)) {
        return ERR_IO;
    }
    if (!store_exists_in_dir(location->data_dir)) {
        (void)snprintf(text, APACHE_TEXT_SIZE,
                       "no Corral data found in %s (check that the server "
                       "uses this zoo.cfg)",
                       location->data_dir);
        return ERR_NOT_FOUND;
    }
    err = store_open(&options, &reader.store, text, APACHE_TEXT_SIZE);
    if (err == 0) {
        err = load_store(&reader);
        loaded->epoch_accepted =
            store_durable_state(reader.store)->epoch_accepted;
    }
    store_close(reader.store);
    return err;
}

bool corral_data_has_znodes(struct store *store, const char *data_dir)
{
    struct tree *unused = tree_create(0);
    char text[APACHE_TEXT_SIZE];
    struct store_stats stats;
    struct loaded_data loaded;
    struct store_reader reader = {
        .store = store, .loaded = &loaded, .data_dir = data_dir, .text = text};
    bool is = true;

    store_stats(store, &stats);
    if (stats.data_bytes <= UNUSED_MAX) {
        is = load_store(&reader) != 0 ||
             tree_count(loaded.tree) > tree_count(unused);
        loaded_data_deinit(&loaded);
    }
    tree_destroy(unused);
    return is;
}

bool corral_data_lists_servers(struct store *store, const char *data_dir)
{
    char text[APACHE_TEXT_SIZE];
    struct loaded_data loaded;
    struct store_reader reader = {
        .store = store, .loaded = &loaded, .data_dir = data_dir, .text = text};
    bool lists = true;

    if (load_store(&reader) == 0) {
        const struct znode *config =
            tree_find(loaded.tree, SLICE_LITERAL("/zookeeper/config"));
        struct slice rest = znode_data(config);
        size_t servers = 0;

        while (rest.len > 0) {
            servers += slice_starts_with(parse_field(&rest, '\n'),
                                         SLICE_LITERAL("server."));
        }
        lists = servers > 1;
    }
    loaded_data_deinit(&loaded);
    return lists;
}
