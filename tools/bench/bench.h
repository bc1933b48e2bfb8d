/* The parts of corral-bench: a histogram, connections on libevent, workloads.
 * One thread. Works with any server that speaks ZooKeeper's client protocol. */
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

/* ---- Histogram of nanoseconds: 128 steps in each doubling, so that a value is
 * off by less than one percent. */
struct bench_hist {
    uint64_t counts[64 * 128];
    uint64_t total, max, min;
    double sum;
};
void bench_hist_clear(struct bench_hist *hist);
void bench_hist_add(struct bench_hist *hist, uint64_t ns);
uint64_t bench_hist_at(const struct bench_hist *hist, double percentile);

uint64_t bench_now_ns(void); /* monotonic */

/* ---- Servers */
enum bench_to {
    BENCH_TO_ALL,
    BENCH_TO_LEADER,
    BENCH_TO_FOLLOWERS,
    BENCH_TO_OBSERVERS,
    BENCH_TO_FIRST, /* of the list of hosts */
};

/* How connections authenticate. */
struct bench_access {
    struct secure *secure;  /* NULL: plain connections */
    struct sasl_user *user; /* NULL: no SASL */
    const char *digest;     /* "USER:PASSWORD", or NULL */
};

struct bench_server {
    char *name; /* host:port */
    char *host; /* without the port and brackets */
    const struct bench_access *access;
    struct sockaddr_storage address;
    socklen_t address_size;
};

/* The first targets_count servers get the connections, in turn; the others only
 * connections that lost theirs. */
struct bench_servers {
    struct bench_server *items;
    size_t count, targets_count;
};

/* Resolves hosts, such as "a:1,b:2,[::1]:3". If to names a role, asks each
 * server for its role (srvr). access is borrowed. 0, or 1 after a message. */
int bench_servers_find(struct bench_servers *servers, const char *hosts,
                       enum bench_to to, const struct bench_access *access);
void bench_servers_finish(struct bench_servers *servers);

/* The servers' processes. */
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
    BENCH_SECURING, /* the TLS handshake */
    BENCH_SHAKING,
    BENCH_LOGIN, /* SASL */
    BENCH_OPEN
};

/* A connection's calls to its workload. reply: header of a reply and the body
 * after it; started_ns as given with the request. */
struct bench_events {
    void (*opened)(struct bench_conn *conn);
    void (*reply)(struct bench_conn *conn, const struct zk_reply_header *header,
                  struct slice body, uint64_t started_ns);
    void (*watch)(struct bench_conn *conn);  /* NULL: sets no watches */
    void (*closed)(struct bench_conn *conn); /* by the server, or refused */
};

struct bench_pending {
    uint64_t started_ns;
    int32_t xid;
};

struct bench_conn {
    struct event_base *base;
    struct event *read_event, *write_event;
    const struct bench_events *events;
    void *owner; /* belongs to the workload */
    struct buf in, out;
    size_t in_used, out_sent;
    uint64_t reads;      /* counts reads that brought bytes */
    struct ring pending; /* struct bench_pending */
    uint64_t session_id;
    uint64_t number;     /* for the workload: its number of this connection */
    zxid_t zxid;         /* the highest in a reply of this session */
    uint64_t zxids_back; /* replies with an older one */
    uint8_t password[16];
    const struct bench_server *server; /* of this connection */
    struct stream stream;
    struct sasl *sasl; /* NULL: none, or done */
    int32_t next_xid;
    enum bench_state state;
    bool write_armed;
    bool resumes; /* the next handshake resumes the session */
    bool expired; /* set at closed(): the session was refused */
};

/* Gives. events and owner are borrowed for its life. */
struct bench_conn *bench_conn_create(struct event_base *base,
                                     const struct bench_events *events,
                                     void *owner);
void bench_conn_destroy(struct bench_conn *conn); /* NULL is fine */
/* Connects, by TLS and with SASL where server->access says so; opened() or
 * closed() follows. server is borrowed until the connection is closed. */
void bench_conn_open(struct bench_conn *conn, const struct bench_server *server,
                     int32_t timeout_ms);
void bench_conn_close(struct bench_conn *conn); /* without calling closed() */
/* Queues a request; request->xid is set here. Sent by bench_conn_flush(). */
void bench_conn_send(struct bench_conn *conn, struct client_request *request,
                     uint64_t started_ns);
void bench_conn_ping(struct bench_conn *conn);
void bench_conn_flush(struct bench_conn *conn);

/* ---- Options and the run */
struct bench_options {
    const char *hosts;
    enum bench_to to;
    struct bench_servers servers; /* found by hosts and to */
    const char *work;             /* name of the workload */
    const char *path;             /* root of all nodes it uses */
    const char *digest;           /* for struct bench_access */
    uint64_t connections, depth, size, keys, per_parent;
    uint64_t requests;            /* 0: by time */
    double seconds, warmup, rate; /* rate 0: as fast as possible */
    uint64_t reads_percent, multi_ops;
    uint64_t seed;
    struct bench_pids pids; /* their CPU and memory are reported */
    int32_t timeout_ms;
    bool json, progress, keep;
    bool filled; /* the keys are there: none is created before the run */
    bool marks;  /* gap: lines of standard input name faults */
};

/* What happened from one line of standard input to the next. */
struct bench_mark {
    char name[64];
    uint64_t at_ns, longest_ns; /* longest: without an acknowledged write */
    uint64_t acknowledged, closed, resumed, expired;
    uint64_t last_resumed_ns; /* 0: no connection was lost */
};

struct bench_gap {
    struct bench_mark *marks; /* the first one is the start */
    size_t marks_count, marks_capacity;
    uint64_t longest_ns;
    uint64_t closed, resumed, expired; /* connections, sessions, sessions */
    uint64_t retried, unanswered;      /* writes */
    /* Errors of the server: acknowledged writes that are gone, writes applied
     * twice, zxids that went back within a session, errors, keys that could not
     * be read back. */
    uint64_t lost, twice, zxids_back, refused, unverified;
};

struct bench_result {
    struct bench_hist *hist;
    uint64_t done, errors;
    uint64_t started_ns;
    double seconds;
    double cpu_s; /* of the servers; < 0: unknown */
    uint64_t rss; /* bytes; 0: unknown */
    /* watch: from a change to the last event; gap: from the loss of a
     * connection until its session was resumed */
    struct bench_hist *spread;
    struct bench_gap gap;
};

/* Around what is measured: sets the seconds, the CPU and the memory of
 * result. */
void bench_measure_begin(const struct bench_options *options,
                         struct bench_result *result);
void bench_measure_end(const struct bench_options *options,
                       struct bench_result *result);
struct timeval bench_timeval(double seconds);
/* A create of an open node. */
void bench_make_create(struct client_request *request, struct slice path,
                       struct slice data);

/* Runs the workload; 0, or 1 after a message. */
int bench_run(const struct bench_options *options, struct bench_result *result);

/* Runs the workload gap; 0, or 1 after a message. The caller frees
 * result->gap.marks. */
int bench_gap_run(const struct bench_options *options, struct event_base *base,
                  struct bench_result *result);

void bench_print_json(const struct bench_options *options,
                      const struct bench_result *result);
void bench_print_text(const struct bench_options *options,
                      const struct bench_result *result);

/* ---- Keys: "<path>/d000/k0000000". The text is valid until the next call with
 * the same buffer. */
#define BENCH_PATH_MAX 512
struct slice bench_key(const struct bench_options *options, uint64_t key,
                       char text[BENCH_PATH_MAX]);
struct slice bench_parent(const struct bench_options *options, uint64_t parent,
                          char text[BENCH_PATH_MAX]);

/* Creates the root, the parents and, if whole, all keys, unless they exist; 0,
 * or 1 after a message. */
int bench_prepare(const struct bench_options *options, struct event_base *base,
                  bool whole);
/* Deletes all of these. */
int bench_clean(const struct bench_options *options, struct event_base *base);

#endif
