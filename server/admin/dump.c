/* Implements the dump command, which lists the sessions by expiry time, the
 * ephemeral znodes and the connections. */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "base/clock.h"
#include "base/mem.h"
#include "server/admin/admin_internal.h"
#include "server/config/config.h"
#include "server/membership/membership.h"

#define ADDRESS_SIZE 80
/* The dump groups sessions into buckets by expiry time. Each bucket spans at
 * least this long, which limits the number of buckets. */
#define BUCKET_MS_MIN 1000
/* The time span of a bucket of connections in the dump. It equals the interval
 * at which ZooKeeper checks for idle connections. */
#define CONNS_BUCKET_MS 10000
#define PATH_CHUNK 4096

void admin_table_deinit(struct admin_table *table)
{
    mem_free(table->buckets);
    mem_free(table->rows);
    *table = (struct admin_table){0};
}

/* Returns the index of the first bucket at or after time_ms. */
static size_t find_bucket_index(const struct admin_table *table,
                                int64_t time_ms)
{
    size_t low = 0, high = table->buckets_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (table->buckets[middle].time_ms < time_ms) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct admin_bucket *find_or_add_bucket(struct admin_table *table,
                                               int64_t time_ms)
{
    size_t position = find_bucket_index(table, time_ms);
    struct admin_bucket *bucket;

    if (position == table->buckets_count ||
        table->buckets[position].time_ms != time_ms) {
        table->buckets =
            mem_grow(table->buckets, &table->buckets_capacity,
                     table->buckets_count + 1, sizeof(table->buckets[0]));
        bucket = &table->buckets[position];
        memmove(bucket + 1, bucket,
                (table->buckets_count - position) * sizeof(*bucket));
        *bucket = (struct admin_bucket){.time_ms = time_ms};
        table->buckets_count++;
    }
    return &table->buckets[position];
}

/* Adds a row to the bucket for the interval of width_ms that contains
 * time_ms. */
static void table_add(struct admin_table *table, int64_t time_ms,
                      int64_t width_ms, const struct admin_row *row)
{
    int64_t end_ms = (time_ms + width_ms - 1) / width_ms * width_ms;
    struct admin_bucket *bucket = find_or_add_bucket(table, end_ms);

    table->rows = mem_grow(table->rows, &table->rows_capacity,
                           table->rows_count + 1, sizeof(table->rows[0]));
    table->rows[table->rows_count++] = *row;
    if (bucket->count == 0) {
        bucket->first = table->rows_count;
    } else {
        table->rows[bucket->last - 1].next = table->rows_count;
    }
    bucket->last = table->rows_count;
    bucket->count++;
}

/* Prints a bucket's heading, with its expiry time in the format of Java's
 * Date. */
static void print_expiry(const struct admin_job *job,
                         const struct admin_bucket *bucket, struct buf *out)
{
    int64_t left_ms = bucket->time_ms - loop_now_ms(job->loop);
    time_t at = (time_t)((clock_wall_ms() + left_ms) / 1000);
    struct tm parts;
    char text[64];

    (void)localtime_r(&at, &parts);
    if (strftime(text, sizeof(text), "%a %b %d %H:%M:%S %Z %Y", &parts) == 0) {
        text[0] = '\0';
    }
    buf_printf(out, "%zu expire at %s:\n", bucket->count, text);
}

typedef void print_row_fn(struct admin_job *job, const struct admin_row *row,
                          struct buf *out);

static void print_bucket_heading(struct admin_job *job,
                                 const struct admin_bucket *bucket,
                                 struct buf *out)
{
    if (job->as_json) {
        char time[32];

        (void)snprintf(time, sizeof(time), "%" PRId64, bucket->time_ms);
        json_open(&job->json, time, '[');
    } else {
        print_expiry(job, bucket, out);
    }
}

/* Prints all buckets and their rows. Returns false if it must continue in the
 * next slice. */
static bool print_table(struct admin_job *job, print_row_fn *print_row,
                        struct buf *out)
{
    const struct admin_table *table = &job->table;

    while (job->bucket < table->buckets_count) {
        const struct admin_bucket *bucket = &table->buckets[job->bucket];

        if (job->row == 0) {
            print_bucket_heading(job, bucket, out);
            job->row = bucket->first;
        }
        while (job->row != 0) {
            const struct admin_row *row = &table->rows[job->row - 1];

            print_row(job, row, out);
            job->row = row->next;
            if (job->row != 0 && admin_slice_expired(job)) {
                return false;
            }
        }
        if (job->as_json) {
            json_close(&job->json, ']');
        }
        job->bucket++;
    }
    return true;
}

static void print_session_row(struct admin_job *job,
                              const struct admin_row *row, struct buf *out)
{
    if (job->as_json) {
        json_int(&job->json, NULL, (int64_t)row->session_id);
    } else {
        buf_printf(out, "\t0x%" PRIx64 "\n", row->session_id);
    }
}

static void print_conn_row(struct admin_job *job, const struct admin_row *row,
                           struct buf *out)
{
    char address[ADDRESS_SIZE];

    loop_client_address(job->loop, row->conn_id, address, sizeof(address));
    buf_printf(out, "\tip: %s sessionId: 0x%" PRIx64 "\n", address,
               row->session_id);
}

static bool list_sessions(struct admin_job *job, struct buf *out)
{
    struct inspect_server server;
    struct inspect_session session;

    if (job->cursor == 0) {
        admin_inspect_server(job, &server);
        buf_printf(out, "Global Sessions(%" PRIu64 "):\n", server.sessions);
    }
    while (inspect_session_next(job->replica, &job->cursor, &session)) {
        buf_printf(out, "0x%" PRIx64 "\t%dms\n", session.id,
                   session.timeout_ms);
        if (admin_slice_expired(job)) {
            return false;
        }
    }
    return true;
}

typedef bool next_session_fn(const struct replica *replica, uint64_t *cursor,
                             struct inspect_session *session);

static bool collect_sessions(struct admin_job *job, next_session_fn *next)
{
    int64_t tick_ms = job->view.config->tick_ms;
    int64_t width_ms = tick_ms > BUCKET_MS_MIN ? tick_ms : BUCKET_MS_MIN;
    struct inspect_session session;

    while (next(job->replica, &job->cursor, &session)) {
        struct admin_row row = {.session_id = session.id};

        table_add(&job->table, session.deadline_ms, width_ms, &row);
        if (admin_slice_expired(job)) {
            return false;
        }
    }
    return true;
}

static void print_session_sets_heading(const struct admin_job *job,
                                       const char *kind, struct buf *out)
{
    buf_printf(out, "%sSession Sets (%zu)/(%zu):\n", kind,
               job->table.buckets_count, job->table.rows_count);
}

/* Collects the local sessions (localSessionsEnabled). The text format lists
 * them before the global sessions, while JSON combines both in one table. */
static bool collect_local_sessions(struct admin_job *job, struct buf *out)
{
    if (!collect_sessions(job, inspect_local_session_next)) {
        return false;
    }
    if (!job->as_json) {
        buf_append_text(out, "SessionTracker dump:\n");
        if (job->view.config->local_sessions &&
            job->view.membership->ensemble) {
            print_session_sets_heading(job, "Local ", out);
        }
    }
    return true;
}

static bool collect_global_sessions(struct admin_job *job, struct buf *out)
{
    if (job->listing) { /* Learners do not know when global sessions expire. */
        return job->as_json || list_sessions(job, out);
    }
    if (!collect_sessions(job, inspect_session_next)) {
        return false;
    }
    if (!job->as_json) {
        print_session_sets_heading(job,
                                   job->view.config->local_sessions &&
                                           job->view.membership->ensemble
                                       ? "Global "
                                       : "",
                                   out);
    }
    return true;
}

/* Returns the time at which the connection would be closed if it stayed
 * idle. */
static int64_t conn_deadline_ms(const struct admin_job *job,
                                const struct inspect_conn *conn)
{
    int64_t age_ms = clock_wall_ms() - conn->established_wall_ms;

    if (conn->session_id != 0) {
        return conn->last_response_ms + conn->timeout_ms;
    }
    return loop_now_ms(job->loop) - age_ms +
           job->view.config->handshake_timeout_ms;
}

static bool collect_conns(struct admin_job *job, struct buf *out)
{
    struct inspect_conn conn;

    while (inspect_conn_next(job->replica, &job->cursor, &conn)) {
        struct admin_row row = {.session_id = conn.session_id,
                                .conn_id = conn.conn_id};

        table_add(&job->table, conn_deadline_ms(job, &conn), CONNS_BUCKET_MS,
                  &row);
        if (admin_slice_expired(job)) {
            return false;
        }
    }
    buf_printf(out,
               "Connections dump:\n"
               "Connections Sets (%zu)/(%zu):\n",
               job->table.buckets_count, job->table.rows_count);
    return true;
}

/* Collects the sessions that own ephemeral znodes, because their count is
 * printed before the list. Omits sessions whose ephemerals are all hidden by
 * subtree ACLs. */
static bool collect_ephemeral_owners(struct admin_job *job, struct buf *out)
{
    struct admin_table *table = &job->table;
    struct slice path;

    while (job->iterator != NULL ||
           inspect_ephemeral_session_next(job->replica, &job->cursor)) {
        arena_reset(job->arena);
        if (inspect_ephemeral_next(job->replica, job->cursor, &job->iterator,
                                   job->arena, &path) &&
            inspect_path_is_public(job->replica, path)) {
            table->rows =
                mem_grow(table->rows, &table->rows_capacity,
                         table->rows_count + 1, sizeof(table->rows[0]));
            table->rows[table->rows_count++] =
                (struct admin_row){.session_id = job->cursor};
            job->iterator = NULL;
        }
        if (admin_slice_expired(job)) {
            return false;
        }
    }
    if (!job->as_json) {
        buf_printf(out,
                   "ephemeral nodes dump:\n"
                   "Sessions with Ephemerals (%zu):\n",
                   table->rows_count);
    }
    return true;
}

static void print_owner_heading(struct admin_job *job, uint64_t session_id,
                                struct buf *out)
{
    if (job->as_json) {
        char id[32];

        (void)snprintf(id, sizeof(id), "%" PRId64, (int64_t)session_id);
        json_open(&job->json, id, '[');
    } else {
        buf_printf(out, "0x%" PRIx64 ":\n", session_id);
    }
}

static void print_path(struct admin_job *job, struct slice path,
                       struct buf *out)
{
    if (job->as_json) {
        json_slice(&job->json, NULL, path);
    } else {
        buf_append_text(out, "\t");
        buf_append(out, path);
        buf_append_text(out, "\n");
    }
}

static bool print_ephemerals(struct admin_job *job, struct buf *out)
{
    for (; job->row < job->table.rows_count; job->row++) {
        uint64_t session_id = job->table.rows[job->row].session_id;
        struct slice path;

        if (job->iterator == NULL) {
            print_owner_heading(job, session_id, out);
        }
        arena_reset(job->arena);
        while (inspect_ephemeral_next(job->replica, session_id, &job->iterator,
                                      job->arena, &path)) {
            if (inspect_path_is_public(job->replica, path)) {
                print_path(job, path, out);
            }
            arena_reset(job->arena);
            if (admin_slice_expired(job)) {
                return false;
            }
        }
        if (job->as_json) {
            json_close(&job->json, ']');
        }
        job->iterator = NULL;
    }
    return true;
}

static void advance_to_next_phase(struct admin_job *job, bool clear_table)
{
    job->phase++;
    job->cursor = 0;
    job->bucket = 0;
    job->row = 0;
    if (clear_table) {
        admin_table_deinit(&job->table);
    }
}

enum phase {
    LOCALS,
    LOCAL_ROWS,
    SESSIONS,
    SESSION_ROWS,
    OWNERS,
    EPHEMERALS,
    JSON_PHASES, /* JSON output ends here, without the connections */
    CONNS = JSON_PHASES,
    CONN_ROWS,
    PHASES,
};

static bool run_current_phase(struct admin_job *job, struct buf *out)
{
    switch ((enum phase)job->phase) {
        case LOCALS:
            return collect_local_sessions(job, out);
        /* JSON prints the local sessions with the global ones. */
        case LOCAL_ROWS:
            return job->as_json || print_table(job, print_session_row, out);
        case SESSIONS:
            return collect_global_sessions(job, out);
        case SESSION_ROWS:
            return print_table(job, print_session_row, out);
        case OWNERS:
            return collect_ephemeral_owners(job, out);
        case EPHEMERALS:
            return print_ephemerals(job, out);
        case CONNS:
            return collect_conns(job, out);
        default:
            return print_table(job, print_conn_row, out);
    }
}

/* Returns the name of the JSON object that the current phase prints, or NULL if
 * it prints none. */
static const char *phase_json_key(const struct admin_job *job)
{
    if (!job->as_json) {
        return NULL;
    }
    return job->phase == SESSION_ROWS ? "expiry_time_to_session_ids"
           : job->phase == EPHEMERALS ? "session_id_to_ephemeral_paths"
                                      : NULL;
}

bool admin_dump(struct admin_job *job, struct buf *out)
{
    int phases = job->as_json ? JSON_PHASES : PHASES;

    if (job->arena == NULL) {
        struct inspect_server server;

        admin_freeze_replica(job);
        admin_inspect_server(job, &server);
        job->listing = server.role != ZAB_LEADING;
        job->arena = arena_create(PATH_CHUNK);
    }
    while (job->phase < phases) {
        /* Even phases fill the table, and odd phases print it. */
        bool prints = job->phase % 2 == 1;

        if (!run_current_phase(job, out)) {
            return false;
        }
        if (phase_json_key(job) != NULL) {
            json_close(&job->json, '}');
        }
        advance_to_next_phase(
            job, prints && !(job->as_json && job->phase == LOCAL_ROWS));
        if (phase_json_key(job) != NULL) {
            json_open(&job->json, phase_json_key(job), '{');
        }
    }
    return true;
}
