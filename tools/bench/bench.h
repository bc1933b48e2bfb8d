/* Declarations for corral-bench: the latency histogram, connections and
 * workloads. The program is single-threaded, runs on libevent, and works with
 * any server that implements ZooKeeper's client protocol. */
#ifndef CORRAL_TOOLS_BENCH_BENCH_H
#define CORRAL_TOOLS_BENCH_BENCH_H

#include <event2/event.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>

#include "base/buf.h"
#include "base/prng.h"
#include "base/ring.h"
#include "io/stream.h"
#include "proto/client.h"

/* A histogram of durations in nanoseconds. Each power of two is divided into
 * 128 buckets, so the error is less than one percent. */
struct bench_hist {
    uint64_t counts[64 * 128];
    uint64_t total, max, min;
    double sum;
};
void bench_hist_clear(struct bench_hist *hist);
void bench_hist_add(struct bench_hist *hist, uint64_t ns);
uint64_t bench_hist_percentile(const struct bench_hist *hist,
                               double percentile);

uint64_t bench_now_ns(void); /* reads the monotonic clock */

/* ---- Servers */
enum bench_to {
    BENCH_TO_ALL,
    BENCH_TO_LEADER,
    BENCH_TO_FOLLOWERS,
    BENCH_TO_OBSERVERS,
    BENCH_TO_FIRST, /* the first server in the host list */
};

/* How connections authenticate. */
struct bench_access {
    struct secure *secure;  /* TLS settings, or NULL for plaintext */
    struct sasl_user *user; /* SASL credentials, or NULL */
    const char *digest;     /* "USER:PASSWORD", or NULL */
};

struct bench_server {
    char *name; /* host:port */
    char *host; /* host name without the port or brackets */
    const struct bench_access *access;
    struct sockaddr_storage address;
    socklen_t address_size;
};

/* The list of servers. Connections are distributed round-robin over the first
 * targets_count servers. The remaining servers are used only for failover. */
struct bench_servers {
    struct bench_server *items;
    size_t count, targets_count;
};

/* Resolves a host list such as "a:1,b:2,[::1]:3". If the parameter "to" selects
 * a role, queries each server's role with "srvr". access must outlive servers.
 * Returns 0, or 1 after printing an error. */
int bench_servers_resolve(struct bench_servers *servers, const char *hosts,
                          enum bench_to to, const struct bench_access *access);
void bench_servers_deinit(struct bench_servers *servers);

/* The PIDs of the server processes whose CPU and memory usage is reported. */
#define BENCH_PIDS_MAX 64
struct bench_pids {
    long items[BENCH_PIDS_MAX];
    size_t count;
};

/* ---- Connections */
struct bench_conn;
struct sasl;
struct sasl_user;
struct secure;

enum bench_state {
    BENCH_CLOSED,
    BENCH_CONNECTING,
    BENCH_TLS_HANDSHAKE, /* performing the TLS handshake */
    BENCH_HANDSHAKE,
    BENCH_LOGIN, /* authenticating with SASL */
    BENCH_OPEN
};

/* The callbacks from a connection to its workload. reply() receives the header
 * and body of a reply, and the started_ns value that was passed with the
 * request. */
struct bench_events {
    void (*opened)(struct bench_conn *conn);
    void (*reply)(struct bench_conn *conn, const struct zk_reply_header *header,
                  struct slice body, uint64_t started_ns);
    void (*watch)(struct bench_conn *conn); /* NULL if no watches are set */
    /* The connection was closed by the server or could not be established. */
    void (*closed)(struct bench_conn *conn);
};

struct bench_pending {
    uint64_t started_ns;
    int32_t xid;
};

struct bench_conn {
    struct event_base *base;
    struct event *read_event, *write_event;
    const struct bench_events *events;
    void *owner; /* context pointer for the workload */
    struct buf in, out;
    size_t in_used, out_sent;
    uint64_t reads;      /* number of reads that returned data */
    struct ring pending; /* unanswered requests (struct bench_pending) */
    uint64_t session_id;
    /* A value for the workload's own use. run.c stores the time at which
     * connecting started. */
    uint64_t number;
    zxid_t zxid;         /* highest zxid seen in this session */
    uint64_t zxids_back; /* replies whose zxid went backward */
    uint8_t password[16];
    /* the server that this connection uses */
    const struct bench_server *server;
    struct stream stream;
    struct sasl *sasl; /* NULL unless SASL is in progress */
    int32_t next_xid;
    enum bench_state state;
    bool write_armed;
    bool resumes; /* the next handshake resumes the session */
    /* Set before closed() is called if the server reported that the session has
     * expired. */
    bool expired;
};

/* Creates a closed connection, which the caller must destroy. events and owner
 * must outlive it. */
struct bench_conn *bench_conn_create(struct event_base *base,
                                     const struct bench_events *events,
                                     void *owner);
void bench_conn_destroy(struct bench_conn *conn); /* accepts NULL */
/* Starts connecting, with TLS and SASL as server->access specifies. The result
 * is reported through opened() or closed(). server must remain valid until the
 * connection is closed. */
void bench_conn_open(struct bench_conn *conn, const struct bench_server *server,
                     int32_t timeout_ms);
void bench_conn_close(struct bench_conn *conn); /* does not call closed() */
/* Assigns request->xid and queues the request until bench_conn_flush(). */
void bench_conn_send(struct bench_conn *conn, struct client_request *request,
                     uint64_t started_ns);
void bench_conn_ping(struct bench_conn *conn);
void bench_conn_flush(struct bench_conn *conn);

/* ---- Options and results */
struct bench_options {
    const char *hosts;
    enum bench_to to;
    struct bench_servers servers; /* resolved from hosts and to */
    const char *work;             /* name of the workload */
    const char *path;             /* root of all znodes that are used */
    const char *digest;           /* USER:PASSWORD for digest auth, or NULL */
    uint64_t connections, depth, size, keys, per_parent;
    /* Number of requests to measure, or 0 to run for a fixed time. */
    uint64_t requests;
    double seconds, warmup, rate; /* A rate of 0 means as fast as possible. */
    uint64_t reads_percent, multi_ops;
    uint64_t seed;
    struct bench_pids pids; /* server processes to measure */
    int32_t timeout_ms;
    bool json, progress, keep;
    bool filled; /* the keys already exist, so do not create them */
    /* The gap workload reads the names of faults from standard input. */
    bool marks;
};

/* The results of the gap workload, which measures write outages, for one
 * interval of the run. Each line of standard input (a "mark") starts a new
 * interval. */
struct bench_mark {
    char name[64];
    /* The start of the interval, and its longest period without an acknowledged
     * write. */
    uint64_t at_ns, longest_ns;
    uint64_t acknowledged, closed, resumed, expired;
    uint64_t last_resumed_ns; /* time of the last session resumption, or 0 */
};

struct bench_gap {
    struct bench_mark *marks; /* the first mark is the start of the run */
    size_t marks_count, marks_capacity;
    uint64_t longest_ns;
    /* Numbers of lost connections, resumed sessions and expired sessions. */
    uint64_t closed, resumed, expired;
    /* numbers of writes that were resent, and that were never answered */
    uint64_t retried, unanswered;
    /* Server errors, in order: acknowledged writes that were lost, writes that
     * were applied twice, zxids that went backward within a session, error
     * replies, and keys that could not be read back. */
    uint64_t lost, twice, zxids_back, refused, unverified;
};

struct bench_result {
    struct bench_hist *hist;
    uint64_t done, errors;
    uint64_t started_ns;
    double seconds;
    double cpu_s; /* the servers' CPU time, or negative if unknown */
    uint64_t rss; /* the servers' resident bytes, or 0 if unknown */
    /* For the watch workload, the time from a change to its last notification.
     * For the gap workload, the time from a lost connection until its session
     * was resumed. */
    struct bench_hist *spread;
    struct bench_gap gap;
};

/* Call these at the start and end of the measured period. They record the
 * elapsed time and the servers' CPU and memory usage in result. */
void bench_measure_begin(const struct bench_options *options,
                         struct bench_result *result);
void bench_measure_end(const struct bench_options *options,
                       struct bench_result *result);
struct timeval bench_timeval(double seconds);
/* Builds a create request for a znode with the world:anyone ACL. */
void bench_build_create_request(struct client_request *request,
                                struct slice path, struct slice data);

/* Runs the workload. Returns 0, or 1 after printing an error. */
int bench_run(const struct bench_options *options, struct bench_result *result);

/* Runs the gap workload. Returns 0, or 1 after printing an error. The caller
 * must free result->gap.marks. */
int bench_gap_run(const struct bench_options *options, struct event_base *base,
                  struct bench_result *result);

void bench_print_json(const struct bench_options *options,
                      const struct bench_result *result);
void bench_print_text(const struct bench_options *options,
                      const struct bench_result *result);

/* Keys are znodes with paths such as "<path>/d000/k0000000". bench_key_path()
 * and bench_parent_path() format a path in the text buffer and return a slice
 * of that buffer. */
#define BENCH_PATH_MAX 512
struct slice bench_key_path(const struct bench_options *options, uint64_t key,
                            char text[BENCH_PATH_MAX]);
struct slice bench_parent_path(const struct bench_options *options,
                               uint64_t parent, char text[BENCH_PATH_MAX]);

/* Creates the root and parent znodes if they are missing, and also all keys if
 * the last argument is true. Returns 0, or 1 after printing an error. */
int bench_create_znodes(const struct bench_options *options,
                        struct event_base *base, bool create_keys);
/* Deletes the keys and their parent znodes. */
int bench_delete_znodes(const struct bench_options *options,
                        struct event_base *base);

#endif
