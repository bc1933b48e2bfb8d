/* Declares the parts of "corral migrate", which switches clients over from a
 * ZooKeeper ensemble to the Corral servers that replicate it.
 *
 * In this directory, a "server" is a Corral server, which is controlled over
 * HTTP, and a "host" is the machine of a ZooKeeper server, which is controlled
 * by shell scripts. Operations on several servers or hosts run concurrently,
 * with one thread for each. */
#ifndef CORRAL_TOOLS_CORRAL_MIGRATE_MIGRATE_H
#define CORRAL_TOOLS_CORRAL_MIGRATE_MIGRATE_H

#include "admin/members.h"
#include "base/buf.h"
#include "client-lib/net/hosts.h"
#include "proto/zxid.h"
#include "tools/corral/cli.h"
#include "tools/corral/output.h"

struct secure;

enum migration_stage {
    STAGE_UNKNOWN, /* The server has not replied, or has another release. */
    STAGE_NONE,    /* The server has no migrateFrom lines. */
    STAGE_OTHER,   /* The server has data that is not from ZooKeeper. */
    STAGE_LOOKING,
    STAGE_COPYING,
    STAGE_FOLLOWING,
    STAGE_COMPLETE, /* The copy is complete, and ZooKeeper has no leader. */
    STAGE_MOVED,    /* The server has joined the new ensemble. */
};

/* The state of a Corral server, as reported by /commands/migrate. */
struct migration_server {
    const struct host_name *name;
    char address[300];
    char why[256]; /* the error of the last request; empty on success */
    bool answered, serving, differs, too_large, observer;
    bool accepted;       /* The server accepted the last command. */
    struct cJSON *state; /* the parsed reply, valid only during
                            migration_poll_servers() */
    enum migration_stage stage;
    char stage_name[16]; /* the stage as reported, for output only */
    char cluster[33];
    /* the ZooKeeper server that this server follows, or the reason why it
     * follows none */
    char source[300], reason[192];
    int64_t id, voters, epoch, leader;
    struct members_votes votes; /* not reported by a standalone server */
    /* the server's migration attempt (see server/migrate/cluster.h) */
    uint32_t attempt;
    zxid_t zxid, zxid_checked;
    uint64_t digest; /* of the data at zxid, or 0 if it is unknown */
};

/* The progress of reading one ZooKeeper server's transaction log. */
struct zookeeper_log {
    uint32_t epoch; /* the server's currentEpoch */
    char file[32];  /* the name of the log file being read; initially empty */
    uint64_t offset, size; /* the read position and the size of that file */
    /* the number of bytes to read next, or 0 for the initial chunk size */
    size_t chunk_size;
    zxid_t last;
    /* the transactions after migration->known, each preceded by its length */
    struct buf txns;
};

#define HOST_ADDRESSES_MAX 8

/* The machine on which a ZooKeeper server runs. */
struct zookeeper_host {
    int64_t id;
    char name[256];
    uint16_t quorum_port, election_port;
    bool observer; /* according to the migrateFrom line */
    bool reached;  /* The last script succeeded on this host. */
    /* Whether ZooKeeper is stopped, and whether its myid file is disabled so
     * that it cannot restart. */
    bool stopped, disabled;
    char why[256];
    struct zookeeper_log log;
    struct buf config_lines; /* script output that has not been parsed yet */
    /* The address in ZooKeeper's configuration. The text is empty if the
     * address is the same as in the migrateFrom line. */
    struct {
        char text[128];
        struct host_address addresses[HOST_ADDRESSES_MAX];
        size_t count;
    } other;
};

struct zookeeper_voter {
    int64_t id, group, weight;
    char host[256];
    uint16_t election_port;
};

/* One version of the membership of the ZooKeeper ensemble. */
struct zookeeper_config {
    struct buf text;
    zxid_t version; /* 0 for a static configuration */
    bool committed; /* false if the configuration may be only a proposal */
    bool has_groups;
    struct slice invalid_key; /* in text; empty if all lines are valid */
    struct zookeeper_voter *voters;
    size_t count, capacity;
};

struct migration {
    struct cli *cli;
    struct secure *secure;
    struct hosts *parsed;
    struct migration_server *servers;
    size_t servers_count;
    struct zookeeper_host *hosts;
    size_t hosts_count;
    struct zookeeper_config *configs;
    size_t configs_count, configs_capacity;
    const char *run, *stop, *start, *config, *copies;
    bool config_given; /* true if --zoo-cfg was specified */
    /* this command's migration attempt (see server/migrate/cluster.h) */
    uint32_t attempt;
    zxid_t known; /* the last zxid that all Corral servers already have */
};

/* ---- attempt.c ---- */

/* Prints a progress message. With --json, the message goes to standard
 * error. */
void migration_print(const struct migration *migration, enum cli_color color,
                     const char *format, ...)
    __attribute__((format(printf, 3, 4)));

typedef bool server_predicate_fn(const struct migration_server *server,
                                 uint64_t wanted);
/* The following predicates test whether a Corral server still follows
 * ZooKeeper, or has joined the ensemble that replaces it. The argument `wanted`
 * is unused, and exists only to match server_predicate_fn. */
bool migration_is_following(const struct migration_server *server,
                            uint64_t wanted);
bool migration_has_joined(const struct migration_server *server,
                          uint64_t wanted);
/* Returns true if the server follows ZooKeeper in the given attempt. */
bool migration_is_in_attempt(const struct migration_server *server,
                             uint64_t attempt);
/* Counts the Corral voters that satisfy the predicate, or all voters if the
 * predicate is NULL. If the second argument is true, counts only voters that
 * accepted the last command. */
size_t migration_count_voters(const struct migration *migration,
                              bool accepted_only,
                              server_predicate_fn *predicate, uint64_t wanted);
/* Returns true if the voters that migration_count_voters() counts form a quorum
 * of the Corral ensemble. */
bool migration_has_quorum(const struct migration *migration, bool accepted_only,
                          server_predicate_fn *predicate, uint64_t wanted);
/* Waits until a quorum of Corral servers satisfies the predicate, and then
 * briefly for the remaining servers that accepted the last command. Returns
 * false on a timeout. */
bool migration_wait_for_quorum(struct migration *migration,
                               server_predicate_fn *predicate, uint64_t wanted);

/* Returns a server of the Corral ensemble that is serving, or else that a
 * quorum or the most servers have joined. Returns NULL if no server has joined
 * an ensemble. */
const struct migration_server *
migration_find_joined_server(const struct migration *migration);
/* Returns true if a quorum has joined the new ensemble, after which the
 * migration cannot be aborted. */
bool migration_has_taken_over(const struct migration *migration);
/* Starts a new migration attempt, so that no Corral ensemble from an earlier
 * attempt can reach a quorum. Servers that joined such an ensemble follow
 * ZooKeeper again. Returns false if no quorum of Corral servers is reachable,
 * or if an ensemble has already taken over. */
bool migration_begin_attempt(struct migration *migration);

/* ---- quorum.c ---- */

/* The conditions that a host can meet, which can be combined. */
enum host_condition {
    LISTED = 0, /* Every host has a migrateFrom line. */
    REACHED = 1,
    DISABLED = 2,
    STOPPED = 4,
    RETIRED = DISABLED | STOPPED,
    RETIRED_AND_READ = RETIRED | REACHED, /* after migration_read_logs() */
};

/* Records a configuration, given as the lines of a zoo.cfg or of
 * /zookeeper/config. Ignores a text that lists no voters. */
void migration_add_config(struct migration *migration, struct slice text,
                          bool committed);
void migration_free_configs(struct migration *migration);
/* Iterates over the configurations that can still be in effect. The cursor must
 * start at 0. Returns NULL at the end. */
const struct zookeeper_config *
migration_next_config(const struct migration *migration, size_t *cursor);
/* Returns true if a committed configuration is known. Until then, the following
 * functions rely on the migrateFrom lines, which is not safe enough to stop
 * ZooKeeper. */
bool migration_knows_voters(const struct migration *migration);
bool migration_host_votes(const struct migration *migration,
                          const struct zookeeper_host *host);
/* Returns one of the voters that have no migrateFrom line, or NULL if index is
 * not below their number. */
const struct zookeeper_voter *
migration_unlisted_voter(const struct migration *migration, size_t index);
bool migration_host_meets(const struct zookeeper_host *host,
                          enum host_condition what);
/* Counts the hosts that vote and meet the condition. */
size_t migration_count_hosts(const struct migration *migration,
                             enum host_condition what);
/* Returns true if the hosts that meet the condition are a quorum in every
 * configuration that can still be in effect. */
bool migration_is_host_quorum(const struct migration *migration,
                              enum host_condition what);

/* ---- stop.c ---- */

#define DOWN_MS 1000 /* how long a host may take to refuse a connection */

/* Prints each host that does not meet the condition, with the reason. */
void migration_print_failed_hosts(const struct migration *migration,
                                  enum host_condition what);
/* Returns true if the hosts that meet the condition are a quorum. Otherwise,
 * prints the servers that are missing from it. */
bool migration_check_quorum(const struct migration *migration,
                            enum host_condition what);
/* Rolls back after a failure, reports why, and returns the exit status. */
int migration_roll_back(struct migration *migration, const char *why);
/* Stops and disables ZooKeeper through --run. Returns the exit status. */
int migration_stop_remotely(struct migration *migration);
/* Asks the operator to stop and disable ZooKeeper. Returns the exit status. */
int migration_stop_manually(struct migration *migration);

/* ---- status.c ---- */

#define TOO_LARGE_REMEDY                                                  \
    "set jute.maxbuffer in Corral's zoo.cfg to the value that ZooKeeper " \
    "uses, and restart the Corral servers"

/* Returns a server whose copy differs from ZooKeeper's data or has a znode that
 * is too large for clients, or NULL if there is none. */
const struct migration_server *
migration_find_unfit_server(const struct migration *migration);
/* Prints the state of each server and the next step. Returns the exit
 * status. */
int migration_print_status(struct migration *migration);

/* ---- servers.c ---- */

/* A task that migration_run_parallel() runs for each index below count, each on
 * its own thread. */
typedef void migration_task_fn(struct migration *migration, size_t index);
void migration_run_parallel(struct migration *migration, size_t count,
                            migration_task_fn *fn);
/* Refreshes the state of all Corral servers, and the ZooKeeper hosts and
 * configurations that they report. */
void migration_poll_servers(struct migration *migration);
/* Returns a host that is known only by a local address such as 0.0.0.0 although
 * other hosts are remote, or NULL if there is none. Commands for such a host
 * would run on the wrong machine. */
const struct zookeeper_host *
migration_find_local_host(const struct migration *migration);
/* Sends a migration command to a Corral server (see server/migrate/command.c).
 * On failure, returns false and sets server->why. */
bool migration_send_command(struct migration *migration,
                            struct migration_server *server,
                            struct slice command);
/* Checks that the operator's password will not cross the network in plaintext.
 * An HTTP port does not report whether its server offers TLS. Reports any
 * error, and returns the exit status. */
int migration_check_transport(const struct migration *migration,
                              const char *command);
/* Checks that the servers that answered the last poll accept this client as an
 * administrator, because a refusal after ZooKeeper has been stopped would cause
 * an outage. Reports any error, and returns the exit status. */
int migration_check_administrator(struct migration *migration,
                                  const char *command);
/* Sleeps for ms milliseconds, and returns the monotonic time. */
int64_t migration_sleep(int ms);

/* ---- hosts.c ---- */

/* The following functions run on all hosts concurrently, and record the result
 * in each struct zookeeper_host. They also record the configurations that they
 * find. */
void migration_check_hosts(
    struct migration *migration); /* Checks access to the data directories. */
/* Stops ZooKeeper and disables its myid file. */
void migration_stop_zookeeper(struct migration *migration);
void migration_restart_zookeeper(
    struct migration *migration); /* Restores myid and starts ZooKeeper. */
/* Reads new transactions from the hosts that were reached or stopped. */
void migration_read_logs(struct migration *migration);
/* Reads the local file that --zoo-cfg names when --run is not used. */
void migration_read_local_configs(struct migration *migration);

/* ---- probe.c ---- */

/* Sets host->other. Call this while ZooKeeper is still serving, because a name
 * lookup can take many seconds. */
void migration_resolve_other_addresses(struct migration *migration);
/* Clears host->stopped if the migrateFrom line may name the wrong machine: the
 * voter has another address, and either runs there or has outdated data on the
 * host. Call this after migration_read_logs(). */
void migration_find_moved_voters(struct migration *migration);
/* Returns true if the host refuses connections to ZooKeeper's election port,
 * which shows that the server is stopped. */
bool migration_host_is_down(const struct zookeeper_host *host, int timeout_ms);

/* ---- log.c ---- */

/* Appends a shell script that prints the next chunk of the log. The script
 * expects $D to be dataDir and $L to be dataLogDir. */
void migration_log_build_script(struct zookeeper_log *log, struct buf *script);
/* Parses the output of the script from migration_log_build_script(). Returns 0
 * if there is more to read, and ERR_NOT_FOUND at the end of the last log. On
 * invalid output, returns ERR_MALFORMED and sets why. */
int migration_log_parse_output(struct zookeeper_log *log, zxid_t known,
                               struct slice printed, char why[256]);

#endif
