/* Implements the session table and tracks which sessions have changed since the
 * last checkpoint. */
#include "session/session_internal.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/mem.h"
#include "proto/recovery.h"
#include "proto/server_id.h"
#include "proto/txn.h"

struct session_table *session_table_create(uint64_t hash_seed,
                                           int32_t bucket_ms)
{
    struct session_table *table = MEM_NEW(struct session_table);

    map_init(&table->sessions, hash_seed);
    expiry_init(&table->expiry, hash_seed, bucket_ms);
    list_init(&table->dirty);
    return table;
}

static struct session *session_from_link(struct map_link *link)
{
    return MAP_ENTRY(link, struct session, link);
}

static void remove_all_sessions(struct session_table *table)
{
    struct map_link *link;

    session_clear_deadlines(table);
    while ((link = map_first(&table->sessions)) != NULL) {
        map_remove(&table->sessions, link);
        mem_free(session_from_link(link));
    }
    list_init(&table->dirty);
    table->dirty_count = 0;
    table->digest = 0;
}

void session_table_destroy(struct session_table *table)
{
    if (table == NULL) {
        return;
    }
    remove_all_sessions(table);
    expiry_deinit(&table->expiry);
    map_deinit(&table->sessions);
    mem_free(table->removed);
    mem_free(table);
}

size_t session_count(const struct session_table *table)
{
    return map_count(&table->sessions);
}

uint64_t session_digest(const struct session_table *table)
{
    return table->digest;
}

uint64_t session_id(const struct session *session)
{
    return session->link.key.number;
}

/* Returns the hash of a session's replicated fields. The table's digest is the
 * sum of these hashes, so it can be updated incrementally and in any order. The
 * hash is unseeded because replicas compare their digests. */
static uint64_t hash_session(const struct session *session)
{
    uint8_t bytes[36];

    bytes_store64(bytes, session_id(session));
    bytes_store64(bytes + 8, session->zxid);
    bytes_store32(bytes + 16, (uint32_t)session->timeout_ms);
    memcpy(bytes + 20, session->password, sizeof(session->password));
    return hash_bytes(0, slice_make(bytes, sizeof(bytes)));
}

static struct session *insert_session(struct session_table *table,
                                      const struct session_record *record)
{
    struct session *session = MEM_NEW(struct session);

    list_init(&session->bucket_link);
    list_init(&session->dirty);
    session->zxid = record->zxid;
    session->timeout_ms = record->timeout_ms;
    session->lease_ms = record->timeout_ms;
    memcpy(session->password, record->password, sizeof(session->password));
    map_add_number(&table->sessions, &session->link, record->id);
    table->digest += hash_session(session);
    if (recovery_is_placeholder(record->id, record->zxid)) {
        table->placeholder_id = record->id;
    }
    return session;
}

struct session *session_add(struct session_table *table, uint64_t id,
                            int32_t timeout_ms, const uint8_t password[16],
                            zxid_t zxid)
{
    struct session_record record = {
        .id = id, .timeout_ms = timeout_ms, .zxid = zxid};
    struct session *session;

    memcpy(record.password, password, sizeof(record.password));
    session = insert_session(table, &record);
    list_push_back(&table->dirty, &session->dirty);
    table->dirty_count++;
    return session;
}

struct session *session_find(const struct session_table *table, uint64_t id)
{
    struct map_link *link = map_find_number(&table->sessions, id);

    return link == NULL ? NULL : session_from_link(link);
}

const struct session *
session_find_placeholder(const struct session_table *table)
{
    return table->placeholder_id == 0
               ? NULL
               : session_find(table, table->placeholder_id);
}

void session_remove(struct session_table *table, struct session *session)
{
    expiry_remove_session(&table->expiry, session);
    if (list_empty(&session->dirty)) {
        table->removed = mem_grow(table->removed, &table->removed_capacity,
                                  table->removed_count + 1, sizeof(uint64_t));
        table->removed[table->removed_count++] = session_id(session);
    } else {
        /* The session was never checkpointed and IDs are never reused, so no
         * deletion record is needed. */
        list_remove(&session->dirty);
        table->dirty_count--;
    }
    table->digest -= hash_session(session);
    map_remove(&table->sessions, &session->link);
    mem_free(session);
}

struct session *session_next(const struct session_table *table,
                             const struct session *after)
{
    struct map_link *link = after == NULL
                                ? map_first(&table->sessions)
                                : map_next(&table->sessions, &after->link);

    return link == NULL ? NULL : session_from_link(link);
}

uint64_t session_recompute_digest(const struct session_table *table)
{
    const struct session *session = NULL;
    uint64_t digest = 0;

    while ((session = session_next(table, session)) != NULL) {
        digest += hash_session(session);
    }
    return digest;
}

int32_t session_timeout_ms(const struct session *session)
{
    return session->lease_ms;
}

void session_set_negotiated_timeout(struct session *session, int32_t timeout_ms)
{
    session->lease_ms = timeout_ms;
}

int32_t session_guaranteed_timeout_ms(const struct session *session)
{
    return session->lease_ms < session->timeout_ms ? session->lease_ms
                                                   : session->timeout_ms;
}

zxid_t session_created_at_zxid(const struct session *session)
{
    return session->zxid;
}

struct session_write *session_last_write(struct session *session)
{
    return &session->last_write;
}

bool session_password_equal(const struct session *session,
                            struct slice password)
{
    volatile uint8_t difference = 0;

    if (password.len != sizeof(session->password)) {
        return false;
    }
    for (size_t i = 0; i < sizeof(session->password); i++) {
        difference =
            (uint8_t)(difference | (session->password[i] ^ password.ptr[i]));
    }
    return difference == 0;
}

void session_password_copy(const struct session *session, uint8_t to[16])
{
    memcpy(to, session->password, sizeof(session->password));
}

void session_attach(struct session *session, uint64_t conn_id)
{
    session->conn_id = conn_id;
}

uint64_t session_conn(const struct session *session)
{
    return session->conn_id;
}

void session_set_owner(struct session *session, uint64_t server_id,
                       uint64_t attachment)
{
    CHECK(server_id <= SERVER_ID_MAX);
    session->owner = (uint16_t)server_id;
    session->attachment = attachment;
    session_reset_author(session);
}

bool session_must_record_author(struct session *session, zxid_t zxid,
                                size_t ids_count)
{
    /* Pack the zxid window and the number of identities into one word. The
     * window takes the upper 50 bits, and a connection has at most a few
     * hundred identities. */
    uint64_t recorded =
        zxid >> TXN_WHO_WINDOW_BITS << TXN_WHO_WINDOW_BITS | (ids_count + 1);
    bool due = session->author_recorded != recorded;

    session->author_recorded = recorded;
    return due;
}

void session_reset_author(struct session *session)
{
    session->author_recorded = 0;
}

void session_reset_all_authors(struct session_table *table)
{
    struct session *session = NULL;

    while ((session = session_next(table, session)) != NULL) {
        session->author_recorded = 0;
    }
}

uint64_t session_owner(const struct session *session)
{
    return session->owner;
}

uint64_t session_owner_conn_token(const struct session *session)
{
    return session->attachment;
}

bool session_encode_dirty(struct session_table *table, size_t max,
                          struct buf *list)
{
    size_t taken = 0;

    LIST_EACH (&table->dirty, at, after) {
        const struct session *session = LIST_ENTRY(at, struct session, dirty);
        struct session_record record = {.id = session_id(session),
                                        .timeout_ms = session->timeout_ms,
                                        .zxid = session->zxid};

        if (taken++ == max) {
            return false;
        }
        session_password_copy(session, record.password);
        record_put_session(list, &record);
        list_remove(at);
        table->dirty_count--;
    }
    for (; table->removed_taken < table->removed_count;
         table->removed_taken++) {
        if (taken++ == max) {
            return false;
        }
        record_delete_session(list, table->removed[table->removed_taken]);
    }
    /* Free the array, which may have grown large during a burst of session
     * closes. */
    mem_free(table->removed);
    table->removed = NULL;
    table->removed_count = table->removed_capacity = table->removed_taken = 0;
    return true;
}

size_t session_dirty_count(const struct session_table *table)
{
    return table->dirty_count + table->removed_count - table->removed_taken;
}

void session_load_begin(struct session_table *table)
{
    remove_all_sessions(table);
    table->removed_count = table->removed_taken = 0;
}

int session_load(struct session_table *table,
                 const struct session_record *record)
{
    if (record->id == 0 || record->timeout_ms < 0 ||
        session_find(table, record->id) != NULL) {
        return ERR_CORRUPT;
    }
    (void)insert_session(table, record); /* The table owns the new session. */
    return 0;
}
