/* N servers, a network, N disks and M clients in one process, one thread, one
 * seed. The object code is that of corrald, with virtual time.
 *
 * Times are virtual microseconds. Servers are numbered from 1, as in zoo.cfg:
 * voters first, then observers; clients from 0. The seed determines every
 * random choice, with a generator for each subsystem, so that one more draw in
 * one does not shift the others. */
#ifndef CORRAL_TESTS_SIM_SIM_H
#define CORRAL_TESTS_SIM_SIM_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "base/slice.h"
#include "proto/members.h"
#include "replica/replica.h"
#include "tests/sim/feature_set.h"

struct sim;

#define SIM_SERVERS_MAX 208
#define SIM_MS UINT64_C(1000)
#define SIM_SECOND (1000 * SIM_MS)

/* Rates of random faults, in parts per million for each tick of 20 ms of the
 * whole cluster; 0: never. */
struct sim_faults {
    /* Cuts a pair, a half, one server, one direction, the leader alone, or all
     * but a bridge. */
    uint32_t cut;
    uint32_t join;       /* a cut is repaired */
    uint32_t reset;      /* a link or a client's connection breaks */
    uint32_t black_hole; /* a link goes silent without breaking */
    uint32_t crash;      /* process and unsynced writes are lost */
    uint32_t restart;    /* a stopped server starts */
    uint32_t wipe;       /* a server starts with an empty disk */
    /* A server's disk is copied, or the server restarts from the copy. This is
     * not supported with histories. */
    uint32_t rollback;
    /* SIGSTOP: the server does nothing for a while, then processes all inputs
     * at once. */
    uint32_t pause;
    uint32_t disk_slow; /* a sync takes up to seconds */
    uint32_t disk_full; /* disk space is low, then sufficient again */
    uint32_t wall_jump; /* the wall clock jumps by days */
    /* A server's monotonic clock is up to 5 % off, by an amount drawn once; 0
     * or not 0. */
    uint32_t skew;
    uint32_t resign; /* SIGTERM, usually of the leader */
    /* The next message of some type triggers a fault: its reader or sender
     * ends, or their link, or all links of the reader. */
    uint32_t trap;
    uint32_t lie;    /* a server's digests are wrong */
    uint32_t arrive; /* a new machine starts with an empty disk */
    /* The operator edits zoo.cfg, or restarts the next server with the edited
     * file. This and the next fault require spares. */
    uint32_t edit;
    uint32_t outdated; /* a server restarts with an earlier zoo.cfg */
    /* An operator performs a task (operator.h). */
    uint32_t change, backup, restore, end_session, syncs;
    /* A majority is lost, and one survivor forms a new ensemble. This requires
     * spares and is not supported with histories. */
    uint32_t new_ensemble;
    /* A learner crashes, and returns while the leader is purging its log. */
    uint32_t lag;
    /* The real store crashes in a system call, gets EIO, or reads corrupt
     * data. */
    uint32_t storage;
    /* Faults also destroy the disks without which no quorum remains. */
    bool any_disk;
    uint64_t from_us; /* start of faults */
    bool split_bytes; /* frames arrive in small pieces, some of one byte */
};

struct sim_options {
    uint64_t seed;
    unsigned voters, observers, clients;
    /* Machines that are not members yet; 0: members never change. */
    unsigned spares;
    /* The servers have data IDs and write membership records, which is always
     * the case with spares. Scenarios can turn both off. */
    bool records;
    /* The settings reconfigEnabled and standaloneEnabled, used with spares. */
    bool reconfig, standalone_enabled;
    /* Non-members receive no data, as without reconfigEnabled. */
    bool members_only;
    /* With two voters and no spares, the quorum oracle favors one voter. */
    bool oracle;
    struct sim_faults faults;
    struct sim_features features;
    uint32_t link_us_min, link_us_max; /* delay of a message */
    uint32_t disk_us_min, disk_us_max; /* of a batch of ops */
    uint32_t checkpoint_records;       /* small: snapshots are frequent */
    /* small: learners synchronize from the log. */
    uint32_t history_bytes_max;
    uint32_t log_segment; /* records purged at once; 0: drawn */
    /* small: epochs change in place; 0: no limit. */
    uint32_t counter_max;
    /* small: long work takes many steps; 0: default. */
    uint32_t slice_units;
    int32_t session_timeout_ms; /* time-out that clients request */
    bool linear_reads;          /* linearizableReads=all */
    bool local_sessions, local_upgrades;
    bool fed;     /* followers feed observers, */
    bool unnamed; /* ... which the files of other servers do not list */
    /* A member keeps its files when its disk is emptied, although they may list
     * former members. */
    bool old_files;
    /* At the end, after healing, all servers lose power during writes. */
    bool power_cut;
    /* The leader's links close during the clients' last writes. */
    bool links_break;
    bool lose_all;   /* at the end all disks are emptied */
    bool syncs_much; /* clients sync in two of five requests */
    /* Read-only mode is on, and some clients ask for it. */
    bool read_only;
    bool sasl; /* clients authenticate by SASL */
    /* Clients connect and send only the requests of a scenario. */
    bool clients_idle;
    /* Messages and ends of connections are never delayed. */
    bool prompt;
    /* The servers run store/ on a simulated file system instead of the disk
     * model. The program must be linked with simfs_ldflags. */
    bool real_store;
    /* Each machine keeps a real history below this directory; or NULL. */
    const char *history_dir;
    bool load; /* A heavy and a light client replace the others (load.h). */
    bool slow; /* All disks or all links are slow throughout (slow.c). */
    bool keep_lines;     /* for sim_expect() */
    FILE *trace;         /* every event, readable; or NULL */
    uint64_t trace_from; /* the first event to be printed */
};

/* Draws the options of a seed: ensemble, rates and sizes (swarm testing).
 * Members can change in five of eight runs. */
void sim_options_draw(uint64_t seed, struct sim_options *options);

/* Slow runs get this much more time than other runs. */
#define SLOW_TIME_FACTOR 8
bool slow_is_in_seed(uint64_t seed);

struct sim *sim_create(const struct sim_options *options);
void sim_destroy(struct sim *sim);

/* Executes the next event. False: there is a finding (see sim_finding()), or no
 * event is left. */
bool sim_step(struct sim *sim);
/* Runs until the time, the condition, or a finding. False: the condition was
 * not met in time. */
bool sim_run(struct sim *sim, uint64_t for_us);
bool sim_run_until(struct sim *sim, bool (*done)(struct sim *),
                   uint64_t for_us);
uint64_t sim_now_us(const struct sim *sim);
uint64_t sim_events(const struct sim *sim); /* messages delivered, disk
                                             * completions, client requests and
                                             * replies, faults */
uint64_t sim_hash(const struct sim *sim);   /* hash of all events */

/* Reports a finding: the name of the invariant, then what is wrong. The first
 * one counts. All code of the simulator may call this. */
void sim_fail(struct sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
const char *sim_finding(const struct sim *sim); /* NULL: none */
void sim_trace(struct sim *sim, unsigned server, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool sim_tracing(const struct sim *sim);

/* Faults for scenarios. */
void sim_crash(struct sim *sim, unsigned server); /* unsynced writes are lost */
void sim_restart(struct sim *sim, unsigned server);
/* Empties the disk of a server that is down. */
void sim_wipe(struct sim *sim, unsigned server);
/* Empties all disks at once: a new history begins, and the clients stay. */
void sim_lose_all(struct sim *sim);
void sim_pause(struct sim *sim, unsigned server, uint64_t for_us);
void sim_cut(struct sim *sim, unsigned a, unsigned b); /* both directions */
void sim_cut_one_way(struct sim *sim, unsigned from, unsigned to);
void sim_isolate(struct sim *sim, unsigned server); /* from all servers */
void sim_join(struct sim *sim, unsigned a, unsigned b);
void sim_disk_hold(struct sim *sim, unsigned server,
                   bool hold); /* while it is held no disk op completes */
/* Changes a bit of a znode's data in the server's memory. Until the server
 * loads its tree again, only the final checks apply to that tree. */
void sim_corrupt_znode(struct sim *sim, unsigned server, const char *path);
bool sim_tree_is_corrupt(const struct sim *sim, unsigned server);
void sim_resign(struct sim *sim, unsigned server);
/* Changes of members for scenarios. A spare machine starts with an empty disk,
 * with a new number or in a member's place; it follows without a vote. */
void sim_arrive(struct sim *sim, unsigned machine, unsigned number);
/* The leader proposes these members; false: it cannot. A member with data 0 is
 * any machine with its number. */
bool sim_change(struct sim *sim, const struct member *members, size_t count);
/* Ends all faults, repairs everything and starts all servers. */
void sim_heal_all(struct sim *sim);
/* Heals, and requires within 30 virtual seconds of the last fault: one leader,
 * all servers serve, every client's next write is acknowledged, all digests are
 * equal, and no work is queued. Returns false after a finding, or if the
 * run has ended because the damage exceeds the guarantees. */
bool sim_must_settle(struct sim *sim);

/* State for tests. */
unsigned sim_servers(const struct sim *sim);
bool sim_up(const struct sim *sim, unsigned server);
bool sim_paused(const struct sim *sim, unsigned server);
/* True if the server is one of the last committed members. */
bool sim_is_member(const struct sim *sim, unsigned server);
const struct replica *sim_replica(const struct sim *sim, unsigned server);
/* Serving, with the highest epoch; 0: none. */
unsigned sim_leader(const struct sim *sim);
bool sim_serving(const struct sim *sim, unsigned server);
/* Messages that a server has sent to others, without heartbeats. */
struct sim_traffic {
    uint64_t messages, bytes;
};
struct sim_traffic sim_sent(const struct sim *sim, unsigned server);
zxid_t sim_zxid(const struct sim *sim, unsigned server); /* last delivered */

/* Golden traces: all protocol lines (messages, roles, stores) since the last
 * call must be equal to these, or the test fails and prints the difference;
 * with UPDATE=1 in the environment it prints the actual lines. */
void sim_expect(struct sim *sim, const char *lines);
void sim_forget_lines(struct sim *sim); /* drops the lines so far */

/* Counters and marks for the run's report: name and count, by index from 0;
 * NULL after the last. Marks are those of zab, replica and the simulator. */
const char *sim_mark(const struct sim *sim, size_t index, uint64_t *count);
const char *sim_counter(const struct sim *sim, size_t index, uint64_t *count);
void sim_count(struct sim *sim, const char *name); /* static text */

/* ---- for clients (client.c) */

/* Each client has one timer; a later call moves it. */
void sim_client_at(struct sim *sim, unsigned client, uint64_t at_us);
/* Connects to a server: client_connected() or client_closed() follows. */
uint64_t sim_dial(struct sim *sim, unsigned client, unsigned server);
void sim_client_send(struct sim *sim, uint64_t conn_id, struct slice bytes);
/* Delays the client's next bytes by up to one further round trip. */
void sim_client_delay(struct sim *sim, uint64_t conn_id);
/* client_closed() is not called. */
void sim_hang_up(struct sim *sim, uint64_t conn_id);

#endif
