/* The parts of "corral migrate": our servers, which follow ZooKeeper's
 * ensemble, and the machines of ZooKeeper's servers.
 *
 * What is asked of several at once runs on a thread for each. */
#ifndef CORRAL_TOOLS_CORRAL_MIGRATE_MIGRATE_H
#define CORRAL_TOOLS_CORRAL_MIGRATE_MIGRATE_H

#include "base/buf.h"
#include "client-lib/hosts.h"
#include "proto/zxid.h"
#include "tools/corral/cli.h"
#include "tools/corral/output.h"

struct secure;

/* One of ours, as its /commands/migrate says. */
struct move_server {
    const struct host_name *name;
    char address[300];
    char why[256]; /* no answer, or a refusal; "": fine */
    bool answered, serving, differs, observer;
    bool ordered;        /* it took the last order */
    struct cJSON *state; /* its answer, during move_ask() */
    char stage[16];
    char cluster[33];
    char source[300], reason[192]; /* the server it follows, or why none */
    int64_t id, voters, epoch, leader;
    uint32_t attempt; /* server/migrate/cluster.h */
    zxid_t zxid, zxid_checked;
};

/* What a server of ZooKeeper's has logged, as far as it was read. */
struct move_log {
    uint32_t epoch; /* its current one */
    char file[32];  /* name of the log that is being read; "": none yet */
    uint64_t offset, size; /* of the file */
    size_t piece;          /* bytes to read next; 0: a few */
    zxid_t last;
    struct buf txns; /* those after move->known: each after its length */
};

/* The machine of one of ZooKeeper's servers. */
struct move_host {
    int64_t id;
    char name[256];
    uint16_t quorum_port, election_port;
    bool observer;
    bool reached;       /* the last script has run there */
    bool stopped, away; /* its server; its myid */
    char why[256];
    struct move_log log;
};

struct move {
    struct cli *cli;
    struct secure *secure;
    struct hosts *parsed;
    struct move_server *servers;
    size_t servers_count;
    struct move_host *hosts;
    size_t hosts_count;
    const char *run, *stop, *start, *config, *copies;
    uint32_t attempt; /* server/migrate/cluster.h: that of this command */
    zxid_t known;     /* all that our servers have */
};

/* ---- migrate_attempt.c */

void move_say(const struct move *move, enum cli_color color, const char *format,
              ...) __attribute__((format(printf, 3, 4)));

typedef bool move_is_fn(const struct move_server *server, uint64_t wanted);
/* Of our own servers: those that follow ZooKeeper's ensemble, and those that
 * have joined one which takes its place. */
bool move_follows(const struct move_server *server, uint64_t wanted);
bool move_has_joined(const struct move_server *server, uint64_t wanted);
/* It follows, in this attempt. */
bool move_is_in_attempt(const struct move_server *server, uint64_t attempt);
/* Our voters that are so, and that took the last order if ordered. is NULL: in
 * any way. */
size_t move_count(const struct move *move, bool ordered, move_is_fn *is,
                  uint64_t wanted);
/* Of our own ensemble, whose size each server knows. */
bool move_is_quorum(const struct move *move, size_t count);
/* Waits until a quorum of ours is so. The others that took the order may be a
 * little slower. */
bool move_wait_for_quorum(struct move *move, move_is_fn *is, uint64_t wanted);

/* A server of the ensemble that most have joined; NULL: none has joined any. */
const struct move_server *move_find_joined(const struct move *move);
/* A majority has joined it: that is final. */
bool move_has_taken_over(const struct move *move);
/* Makes sure that none which was begun can get a majority any more, and that
 * its servers follow again. False: no majority of ours could be reached, or one
 * has taken over. */
bool move_begin_attempt(struct move *move);

/* ---- migrate_status.c */

/* Prints how far they are, and what comes next. Gives the exit status. */
int move_show(struct move *move);

/* ---- migrate_servers.c */

/* Runs fn for each index below count, on a thread each. */
typedef void move_errand_fn(struct move *move, size_t index);
void move_at_once(struct move *move, size_t count, move_errand_fn *fn);
/* Asks all of ours, also for ZooKeeper's hosts. */
void move_ask(struct move *move);
/* One that has only an address like 0.0.0.0, while others are on other
 * machines: a command for it would run on the wrong one. NULL: none. */
const struct move_host *move_find_hidden(const struct move *move);
/* Gives an order (server/migrate/order.c). False: server->why says why not. */
bool move_order(struct move *move, struct move_server *server,
                struct slice order);
/* Waits so long; gives the monotonic time. */
int64_t move_wait(int ms);

/* ---- migrate_hosts.c */

/* Each runs on all hosts at once, or on those where the last one worked. */
void move_look(struct move *move);      /* can we do what is to be done? */
void move_stop(struct move *move);      /* and moves myid: sets stopped, away */
void move_back(struct move *move);      /* moves it back, starts the server */
void move_read_logs(struct move *move); /* all that is new there */
/* Does a server listen there? */
bool move_is_down(const struct move_host *host, int timeout_ms);

/* ---- migrate_log.c */

/* Appends a script that prints the next piece of a log. $D is dataDir there, $L
 * dataLogDir. */
void move_log_script(struct move_log *log, struct buf *script);
/* Takes what it has printed. ERR_NOT_FOUND: all was read; ERR_MALFORMED, and
 * why. */
int move_log_take(struct move_log *log, zxid_t known, struct slice printed,
                  char why[256]);

#endif
