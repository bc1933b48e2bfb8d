/* A test network that runs up to eight ZAB state machines in one process, on
 * in-memory links and disks. The test decides when each message, disk operation
 * and tick happens, either explicitly or in a random order derived from a seed.
 *
 * In every test, each effect is checked against the following invariants. A
 * server acknowledges or promises only what is on its disk. No epoch is
 * promised twice or has two leaders. All servers deliver prefixes of one
 * sequence, which contains only values that were proposed with the same zxid. A
 * barrier completes only when its server has delivered everything that any
 * server had delivered before the barrier was requested.
 *
 * Servers are numbered from 1, with the voters before the observers. Set
 * NET_TRACE=1 in the environment to print every input and effect. */
#ifndef CORRAL_TESTS_UNIT_ZAB_NET_H
#define CORRAL_TESTS_UNIT_ZAB_NET_H

#include "base/list.h"
#include "base/prng.h"
#include "tests/support/fake_disk.h"
#include "zab/zab.h"

#define NET_SERVERS_MAX 8
#define NET_VALUES_MAX 8192
#define NET_BARRIERS_MAX 4096
#define NET_EPOCHS_MAX 4096

struct net_options {
    uint64_t seed;
    unsigned voters, observers;
    uint32_t counter_max;        /* See zab_config. */
    uint32_t history_bytes_max;  /* See zab_config. */
    unsigned checkpoint_every;   /* In deliveries, or 0 for never. */
    size_t payload_max;          /* In bytes, or 0 for the default of 16. */
    uint32_t ticks_restart_wait; /* See zab_config. */
    /* True if a cut resets the connections, so that each side sees them closed
     * by the other. */
    bool cuts_reset;
};

struct net_value {
    zxid_t zxid; /* 0 if the value has not been proposed yet. */
    unsigned number;
};

enum net_what {
    NET_SAID,      /* The server sent a message to the peer, on any link. */
    NET_HEARD,     /* The server received a message from the peer. */
    NET_CLOSED,    /* The server's end of a link to the peer was closed. */
    NET_PROPOSED,  /* The server received a proposal, which got the zxid. */
    NET_DELIVERED, /* The server delivered the zxid. */
    NET_LEADS,     /* The server became the leader, or leads a new epoch. */
    NET_DIED,      /* The server crashed. */
};

/* A recorded event and the server's state after it. For PROPOSED, HEARD, CLOSED
 * and DIED, the state is the one before the event. */
struct net_event {
    enum net_what what;
    unsigned server, peer;
    enum peer_link link; /* The server's end of the link. */
    enum peer_msg_type type;
    uint32_t epoch;
    zxid_t zxid;
    uint32_t payloads_count;
    /* From ACK_EPOCH and FOLLOWER_INFO, respectively. */
    bool counted, voting;
    uint32_t epoch_current; /* As reported in the message. */
    enum zab_role role;
    zxid_t committed, logged, last; /* `last` is the last delivered zxid. */
    size_t place;                   /* For DELIVERED, the index in the tree. */
    uint32_t accepted, current;     /* The epochs on the server's disk. */
    zxid_t stored;                  /* The last zxid on the server's disk. */
};

struct net_server {
    struct zab *zab; /* NULL while the server is down. */
    struct zab_config config;
    struct fake_disk *disk;
    bool disk_held;  /* Disk operations do not complete. */
    bool paused;     /* The server handles no inputs at all. */
    bool resigned;   /* The server will not lead again until it restarts. */
    bool diverged;   /* The server is storing its recovering state. */
    unsigned dial;   /* The server that is being connected to, or 0. */
    const char *why; /* The reason for the last role change. */

    /* The tree, represented as the delivered values in order. */
    struct net_value *tree;
    size_t count, capacity;
    bool loading;
    unsigned loads;
    zxid_t loaded; /* The zxid of the last tree loaded from disk. */

    /* The state of checkpointing, which imitates replica/. */
    size_t checkpointed;
    bool checkpointing, outdated;
    uint64_t seq;

    uint32_t promised; /* The last epoch for which it sent a counted promise. */
    size_t barriers_done;
};

struct net {
    struct net_options options;
    struct prng prng;
    bool trace;
    struct member members[NET_SERVERS_MAX];
    unsigned count;
    struct net_server servers[NET_SERVERS_MAX + 1]; /* Indexed by server ID. */
    /* Indexed by the receiver's link type, the sender and the receiver. */
    struct list links[PEER_LINKS_COUNT][NET_SERVERS_MAX + 1]
                     [NET_SERVERS_MAX + 1];
    bool mesh[NET_SERVERS_MAX + 1][NET_SERVERS_MAX + 1]; /* Bidirectional. */
    /* Indexed by learner and leader. */
    bool quorum[NET_SERVERS_MAX + 1][NET_SERVERS_MAX + 1];
    bool cuts[NET_SERVERS_MAX + 1][NET_SERVERS_MAX + 1];
    /* Indexed by sender and receiver. */
    bool held[NET_SERVERS_MAX + 1][NET_SERVERS_MAX + 1];

    struct net_value order[NET_VALUES_MAX]; /* Values delivered anywhere. */
    size_t order_count;
    struct net_value values[NET_VALUES_MAX]; /* Proposed values, by number. */
    size_t values_count;
    struct {
        uint32_t epoch;
        unsigned leader;
    } reigns[NET_EPOCHS_MAX];
    size_t reigns_count;
    struct {
        unsigned leader;
        size_t order_count; /* The value when the barrier was requested. */
    } barriers[NET_BARRIERS_MAX];
    size_t barriers_count;

    struct net_event *events;
    size_t events_count, events_capacity;
    uint64_t marks[ZAB_MARKS_COUNT]; /* Totals of the crashed servers. */
};

void net_init(struct net *net, const struct net_options *options);
void net_finish(struct net *net);

/* Starts a server with the data on its disk. */
void net_start(struct net *net, unsigned id);
void net_start_all(struct net *net); /* Starts all stopped servers. */
/* Crashes a server. A random number of its pending disk operations complete. */
void net_crash(struct net *net, unsigned id);
/* Erases the disk of a server, which must be stopped. */
void net_wipe(struct net *net, unsigned id);
void net_cut(struct net *net, unsigned a, unsigned b);
void net_join(struct net *net, unsigned a, unsigned b);
void net_isolate(struct net *net, unsigned id);
void net_join_all(struct net *net);
/* Delays or releases the messages in one direction. The links stay up. */
void net_hold(struct net *net, unsigned from, unsigned to, bool hold);

/* Creates the missing election links and sends a tick to all servers. */
void net_tick(struct net *net);
/* Runs a random message, link or disk event. Returns false if none exists. */
bool net_step(struct net *net);
/* Runs the given number of ticks, and calls net_settle() after each. */
void net_run(struct net *net, unsigned ticks);
/* Runs until `done` returns true. Fails the test if that takes over `ticks`. */
void net_run_until(struct net *net, bool (*done)(struct net *), unsigned ticks);
void net_settle(struct net *net); /* Runs all events that need no tick. */

/* Returns the server that can propose, or 0 if there is none. */
unsigned net_leader(const struct net *net);
enum zab_role net_role(const struct net *net, unsigned id);
bool net_serving(const struct net *net, unsigned id);
/* Returns true if all running servers are serving under the same leader. */
bool net_all_serve(struct net *net);
/* Like net_all_serve(), but also requires that every running server has
 * delivered everything that any server has delivered. */
bool net_all_equal(struct net *net);
/* Proposes a new value. Returns its zxid, or 0 if the server cannot propose. */
zxid_t net_propose(struct net *net, unsigned id);
/* Requests a barrier. The server must be the leader. */
void net_barrier(struct net *net, unsigned id);
/* Asks for an epoch above the given one. The server must be the leader. */
void net_raise(struct net *net, unsigned id, uint32_t epoch);
void net_resign(struct net *net, unsigned id);
void net_diverge(struct net *net, unsigned id);
/* Returns true if a quorum remains possible when this server, whether running
 * or stopped, loses its vote or its disk. */
bool net_can_spare(const struct net *net, unsigned id);

/* Returns the last matching event, or NULL. A server ID of 0 matches any. */
const struct net_event *net_last(const struct net *net, enum net_what what,
                                 unsigned server, enum peer_msg_type type);
size_t net_count(const struct net *net, enum net_what what, unsigned server,
                 enum peer_msg_type type);
void net_forget_events(struct net *net);
bool net_has_delivered(const struct net *net, unsigned id, zxid_t zxid);
uint64_t net_marks(const struct net *net, enum zab_mark mark);

#endif
