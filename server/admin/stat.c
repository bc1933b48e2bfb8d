/* Implements srvr, stat and cons, which report the server's state and its
 * client connections. */
#include <inttypes.h>

#include "server/admin/admin_internal.h"

#define ADDRESS_SIZE 80

/* Prints the proposal sizes in bytes, or -1 before the first proposal. */
static void print_proposals(const struct zab_counts *zab, struct buf *out)
{
    if (zab->proposals == 0) {
        buf_append_text(out, "Proposal sizes last/min/max: -1/-1/-1\n");
        return;
    }
    buf_printf(out, "Proposal sizes last/min/max: %zu/%zu/%zu\n",
               zab->proposal_size_last, zab->proposal_size_min,
               zab->proposal_size_max);
}

static void print_server_stats(const struct admin_job *job,
                               const struct inspect_server *server,
                               struct buf *out)
{
    buf_printf(out, "Latency min/avg/max: %" PRIu64 "/",
               server->latency_ms_min);
    admin_print_decimal(out, server->latency_ms_avg);
    buf_printf(out,
               "/%" PRIu64 "\n"
               "Received: %" PRIu64 "\n"
               "Sent: %" PRIu64 "\n"
               "Connections: %zu\n"
               "Outstanding: %" PRIu64 "\n"
               "Zxid: 0x%" PRIx64 "\n"
               "Mode: %s\n"
               "Node count: %" PRIu64 "\n",
               server->latency_ms_max, server->received, server->sent,
               job->view.clients, server->outstanding, (uint64_t)server->zxid,
               admin_mode(server), server->znodes);
    if (!server->standalone && server->role == ZAB_LEADING) {
        print_proposals(&server->zab, out);
    }
}

static void print_version(const struct inspect_server *server, struct buf *out)
{
    buf_append_text(out, "Zookeeper version: ");
    admin_version(out);
    buf_append_text(out, "\n");
    if (server->read_only) {
        buf_append_text(out,
                        "READ-ONLY mode; serving only read-only clients\n");
    }
}

/* Adds an object with buffer size statistics in bytes. As in ZooKeeper, -1
 * means that nothing has been measured. */
static void add_buffer_sizes(struct json *json, const char *key, int64_t last,
                             int64_t min, int64_t max)
{
    json_open(json, key, '{');
    json_int(json, "last_buffer_size", last);
    json_int(json, "min_buffer_size", min);
    json_int(json, "max_buffer_size", max);
    json_close(json, '}');
}

/* Adds the server_stats object. Response sizes are not measured, so they are
 * always -1. */
static void add_server_stats(struct admin_job *job,
                             const struct inspect_server *server)
{
    const struct store_stats *store = &job->view.store;
    struct json *json = &job->json;

    json_open(json, "server_stats", '{');
    json_int(json, "packets_sent", (int64_t)server->sent);
    json_int(json, "packets_received", (int64_t)server->received);
    json_int(json, "fsync_threshold_exceed_count",
             (int64_t)job->view.disk_slow);
    add_buffer_sizes(json, "client_response_stats", -1, -1, -1);
    json_int(json, "uptime", server->uptime_ms);
    json_int(json, "data_dir_size", (int64_t)store->data_bytes);
    json_int(json, "log_dir_size", (int64_t)store->log_bytes);
    json_bool(json, "provider_null", false);
    json_int(json, "last_processed_zxid", (int64_t)server->zxid);
    json_int(json, "outstanding_requests", (int64_t)server->outstanding);
    json_text(json, "server_state", admin_mode(server));
    json_double(json, "avg_latency",
                admin_round_decimal(server->latency_ms_avg));
    json_int(json, "max_latency", (int64_t)server->latency_ms_max);
    json_int(json, "min_latency", (int64_t)server->latency_ms_min);
    json_int(json, "num_alive_client_connections", (int64_t)job->view.clients);
    json_int(json, "auth_failed_count", (int64_t)server->auth_failed);
    json_int(json, "non_mtlsremote_conn_count", 0);
    json_int(json, "non_mtlslocal_conn_count", 0);
    json_close(json, '}');
    add_buffer_sizes(json, "client_response", -1, -1, -1);
}

static void add_server_summary(struct admin_job *job,
                               const struct inspect_server *server)
{
    const struct zab_counts *zab = &server->zab;
    struct json *json = &job->json;
    struct buf version = {0};

    admin_version(&version);
    json_slice(json, "version", buf_bytes(&version));
    buf_deinit(&version);
    json_bool(json, "read_only", server->read_only);
    add_server_stats(job, server);
    if (!server->standalone && server->role == ZAB_LEADING) {
        bool any = zab->proposals > 0;

        add_buffer_sizes(json, "proposal_stats",
                         any ? (int64_t)zab->proposal_size_last : -1,
                         any ? (int64_t)zab->proposal_size_min : -1,
                         any ? (int64_t)zab->proposal_size_max : -1);
    }
    json_int(json, "node_count", (int64_t)server->znodes);
}

bool admin_srvr(struct admin_job *job, struct buf *out)
{
    struct inspect_server server;

    admin_inspect_server(job, &server);
    if (job->as_json) {
        add_server_summary(job, &server);
    } else {
        print_version(&server, out);
        print_server_stats(job, &server, out);
    }
    return true;
}

/* Returns the Java NIO interest set that ZooKeeper shows for a connection, in
 * which 1 means reading. */
static int interest_ops(const struct inspect_conn *conn)
{
    return conn->session_id != 0 ? 1 : 0;
}

static void print_conn(const struct admin_job *job,
                       const struct inspect_conn *conn, struct buf *out)
{
    char address[ADDRESS_SIZE];

    loop_client_address(job->loop, conn->conn_id, address, sizeof(address));
    buf_printf(
        out, " %s[%d](queued=%" PRIu64 ",recved=%" PRIu64 ",sent=%" PRIu64,
        address, interest_ops(conn), conn->queued, conn->received, conn->sent);
}

static void print_session(const struct inspect_conn *conn, struct buf *out)
{
    buf_printf(out, ",sid=0x%" PRIx64 ",lop=%s,est=%" PRId64 ",to=%d",
               conn->session_id, conn->last_op, conn->established_wall_ms,
               conn->timeout_ms);
    if (conn->last_cxid >= 0) {
        buf_printf(out, ",lcxid=0x%x", (unsigned)conn->last_cxid);
    }
    buf_printf(out,
               ",lzxid=0x%" PRIx64 ",lresp=%" PRId64 ",llat=%" PRId64
               ",minlat=%" PRId64 ",avglat=%" PRId64 ",maxlat=%" PRId64,
               (uint64_t)conn->last_zxid, conn->last_response_ms,
               conn->latency_ms_last, conn->latency_ms_min,
               (int64_t)conn->latency_ms_avg, conn->latency_ms_max);
}

static void add_conn_json_fields(struct admin_job *job,
                                 const struct inspect_conn *conn)
{
    struct json *json = &job->json;
    char address[ADDRESS_SIZE];

    loop_client_address(job->loop, conn->conn_id, address, sizeof(address));
    json_text(json, "remote_socket_address",
              address[0] == '/' ? address + 1 : address);
    json_int(json, "interest_ops", interest_ops(conn));
    json_int(json, "outstanding_requests", (int64_t)conn->queued);
    json_int(json, "packets_received", (int64_t)conn->received);
    json_int(json, "packets_sent", (int64_t)conn->sent);
}

static void add_session_json_fields(struct json *json,
                                    const struct inspect_conn *conn)
{
    json_int(json, "session_id", (int64_t)conn->session_id);
    json_text(json, "last_operation", conn->last_op);
    json_int(json, "established", conn->established_wall_ms);
    json_int(json, "session_timeout", conn->timeout_ms);
    json_int(json, "last_cxid", conn->last_cxid);
    json_int(json, "last_zxid", (int64_t)conn->last_zxid);
    json_int(json, "last_response_time", conn->last_response_ms);
    json_int(json, "last_latency", conn->latency_ms_last);
    json_int(json, "min_latency", conn->latency_ms_min);
    json_int(json, "avg_latency", (int64_t)conn->latency_ms_avg);
    json_int(json, "max_latency", conn->latency_ms_max);
}

static void show_conn(struct admin_job *job, const struct inspect_conn *conn,
                      bool sessions, struct buf *out)
{
    bool session = sessions && conn->session_id != 0;

    if (job->as_json) {
        json_open(&job->json, NULL, '{');
        add_conn_json_fields(job, conn);
        if (session) {
            add_session_json_fields(&job->json, conn);
        }
        json_close(&job->json, '}');
        return;
    }
    print_conn(job, conn, out);
    if (session) {
        print_session(conn, out);
    }
    buf_append_text(out, ")\n");
}

/* Prints every connection, over as many slices as needed. Connections may open
 * and close in between, so each line reflects the time at which it was
 * written. */
static bool show_conns(struct admin_job *job, bool sessions, struct buf *out)
{
    struct inspect_conn conn;

    while (inspect_conn_next(job->replica, &job->cursor, &conn)) {
        show_conn(job, &conn, sessions, out);
        if (admin_slice_expired(job)) {
            return false;
        }
    }
    return true;
}

/* Adds the JSON array "connections", which lists all connections. ZooKeeper
 * lists TLS connections separately in "secure_connections", so that array is
 * added too, but is always empty. */
static bool add_conns_json_array(struct admin_job *job, bool sessions,
                                 struct buf *out)
{
    if (job->phase == 0) {
        json_open(&job->json, "connections", '[');
        job->phase = 1;
    }
    if (!show_conns(job, sessions, out)) {
        return false;
    }
    json_close(&job->json, ']');
    json_open(&job->json, "secure_connections", '[');
    json_close(&job->json, ']');
    return true;
}

bool admin_cons(struct admin_job *job, struct buf *out)
{
    if (job->as_json) {
        return add_conns_json_array(job, true, out);
    }
    if (!show_conns(job, true, out)) {
        return false;
    }
    buf_append_text(out, "\n");
    return true;
}

bool admin_stat(struct admin_job *job, struct buf *out)
{
    struct inspect_server server;

    if (job->as_json) {
        return (job->phase > 0 || admin_srvr(job, out)) &&
               add_conns_json_array(job, false, out);
    }
    if (job->phase == 0) {
        admin_inspect_server(job, &server);
        print_version(&server, out);
        buf_append_text(out, "Clients:\n");
        job->phase = 1;
    }
    if (!show_conns(job, false, out)) {
        return false;
    }
    admin_inspect_server(job, &server);
    buf_append_text(out, "\n");
    print_server_stats(job, &server, out);
    return true;
}
