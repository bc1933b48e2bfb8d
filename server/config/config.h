/* The configuration: from zoo.cfg (docs/configuration.md) to a struct, with
 * every limit and default in one place. The struct owns its text. */
#ifndef CORRAL_SERVER_CONFIG_CONFIG_H
#define CORRAL_SERVER_CONFIG_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "proto/server_line.h"
#include "server/config/sasl.h"
#include "server/config/tls.h"

struct buf;

/* HTTP: /commands, health, metrics. */
struct config_admin {
    bool enabled;
    char *address; /* NULL: only this machine */
    uint16_t port; /* 0: pick a free one (tests) */
    bool port_given;
    char *names; /* admin.serverNames, NULL: see http.h */
    char *url;   /* where the commands are */
    int32_t idle_ms;
    bool unified, https_only, client_auth; /* TLS beside plain; only TLS */
    bool api_unrestricted;                 /* admin.unrestrictedApi */
    bool commands_need_auth;               /* admin.commandsRequireAuth */
    char *metrics_class;
    char *metrics_address; /* NULL: all */
    uint16_t metrics_port; /* one more port for /metrics; 0: none */
};

/* ZooKeeper's Java classes that authProvider.X may name. */
enum config_provider { CONFIG_SASL_PROVIDER = 1, CONFIG_X509_PROVIDER = 2 };

struct config {
    char *file;     /* path of the zoo.cfg, NULL: embedded defaults */
    char *data_dir; /* ZooKeeper's dataDir */
    char *log_dir;  /* dataLogDir; same text as data_dir when not given */
    uint64_t history_bytes;       /* 0: none; UINT64_MAX: a share of the disk */
    uint32_t history_days;        /* 0: no limit */
    char *archive_dir;            /* NULL: no archive of the log */
    uint32_t archive_seconds;     /* after which a segment is finished */
    uint32_t archive_retain_days; /* 0: for ever */
    char *client_address; /* clientPortAddress, NULL: all (IPv6 and IPv4) */
    uint16_t client_port; /* 0: pick a free one (tests) */
    bool client_port_given;
    char *secure_address;      /* secureClientPortAddress, NULL: all */
    uint16_t secure_port;      /* secureClientPort, for TLS only; 0: none */
    bool client_port_unified;  /* clientPort takes TLS, too */
    uint16_t observer_port;    /* observerMasterPort; 0: the leader feeds all */
    bool peers_use_tls;        /* sslQuorum */
    bool peer_port_unified;    /* portUnification: servers may still be plain */
    bool quorum_listen_on_all; /* false: only on our own server line's host */
    bool own_was_any; /* that was 0.0.0.0 before the members have changed */
    struct config_tls client_tls, peer_tls;
    struct config_tls_ids client_ids;
    uint32_t tls_handshakes_max; /* of each thread; 0: no limit */
    uint32_t client_threads;     /* 0: the loop has the sockets */
    char *x509_super; /* X509AuthenticationProvider.superUser, NULL: none */
    int32_t tick_ms;
    int32_t session_timeout_ms_min, session_timeout_ms_max;
    int32_t init_limit, sync_limit; /* ticks; 0: not given */
    int32_t leader_heartbeat_ms, leader_timeout_ms;
    uint32_t election_bind_retries; /* attempts in all; 0: without end */
    uint32_t peer_version_max;      /* peerProtocolVersion */
    uint32_t counter_max;   /* epochCounterMax; 0: near the counter's end */
    int32_t listen_backlog; /* -1: the system's */
    uint32_t conns_per_address_max, conns_max; /* 0: no limit */
    uint32_t handshake_timeout_ms;             /* nio.sessionlessCnxnTimeout */
    uint32_t frame_size_max;                   /* jute.maxbuffer */
    uint32_t reply_size_max;                   /* replySizeMax */
    uint32_t outstanding_max;                  /* globalOutstandingLimit */
    uint32_t sync_warning_ms;                  /* fsync.warningthresholdms */
    uint32_t reads_held_max, ephemerals_max;
    uint32_t children_max, children_bytes_max; /* of a parent; 0: no limit */
    uint32_t output_mark;       /* bytes: above it, a connection is not read */
    uint32_t output_max;        /* bytes: above it, a connection is closed */
    uint64_t client_memory_max; /* 0: a quarter of the usable memory */
    uint64_t http_memory_max;   /* 0: an eighth of it */
    uint64_t segment_size, disk_reserve; /* bytes: preAllocSize, diskReserve */
    uint32_t checkpoint_records, checkpoint_bytes, checkpoint_ms;
    uint32_t slow_request_ms; /* 0: none is logged */
    uint32_t proposals_inflight_max;
    bool force_sync, ttl_nodes, hard_quotas, skip_acl, digest_enabled;
    bool limit_queue_marks;
    bool quorum_secret_required; /* false: servers without it are accepted */
    bool tcp_keep_alive;
    bool data_dir_autocreate; /* datadir.autocreate */
    bool bootstrap;
    bool leader_serves;
    bool local_sessions, local_upgrades; /* localSessions...Enabled */
    bool read_only_mode;                 /* readonlymode.enabled */
    bool linearizable_reads;             /* linearizableReads=all */
    bool zookeeper_passwords;            /* sessionPasswords=zookeeper */
    char *super_digest;                  /* NULL: none */
    char *administrators;                /* lines "SCHEME:ID"; NULL: none */
    char *ensemble_name;                 /* NULL: none */
    char *quorum_secret_file;            /* NULL: none; see secrets.h */
    struct config_sasl sasl;
    uint32_t providers;     /* of enum config_provider, or'ed */
    bool schemes_enforced;  /* enforce.auth.enabled */
    bool sasl_required;     /* sessionRequireClientSASLAuth */
    char *schemes_required; /* enforce.auth.schemes in force; NULL: none */
    int64_t container_check_ms, container_never_used_ms;
    uint32_t container_max_per_minute;
    int log_level;  /* enum log_level */
    char *words;    /* 4lw.commands.whitelist as given: "*" or a comma list */
    uint64_t my_id; /* from myid; standalone: 1 for session ids, 0 in conf */
    struct server_line
        *servers; /* by rising id; the index is the member index */
    size_t servers_count;
    /* Ours, from the first change of the members on: we may not be one. */
    struct server_line own;
    char *votes;       /* group.N and weight.N, a line each; NULL: none */
    char *oracle_path; /* NULL: none */
    /* migrateFrom: ZooKeeper's servers, which ours follow until they take their
     * place; by rising id. */
    struct server_line *sources;
    size_t sources_count;
    char *sources_password_file; /* NULL: they require none */
    bool follows_sources; /* it follows them: it has no clients and no peers */
    /* ZooKeeper's quorum mode: several voters, or standaloneEnabled=false. Else
     * standalone, with no server line or one. */
    bool ensemble;
    bool standalone_enabled, observer_wanted; /* observer_wanted: peerType */
    bool reconfig;                            /* reconfigEnabled */
    bool joins; /* joinEnsemble: without data it begins no ensemble */
    uint32_t ready_without_voters_ms; /* 0: /readyz always wants a quorum */
    bool audit_enable;
    char *dynamic_file;    /* dynamicConfigFile, NULL: not given */
    uint64_t members_zxid; /* the membership's version, from its name */
    char *log_file;        /* logFile, NULL: standard error */
    char *audit_file;      /* NULL: among the lines of the log */
    char *ignored;         /* keys given that have no meaning here, or NULL */
    struct config_admin admin;
};

/* The defaults of a corrald without a zoo.cfg: only this machine can connect,
 * and nothing has to be configured first. */
void config_init(struct config *config);
void config_finish(struct config *config);
/* Bytes of a znode that clients can surely read and back up. */
uint64_t config_data_max(const struct config *config);

/* Reads a zoo.cfg on top of ZooKeeper's defaults; replaces what was in config,
 * which must be initialised. data_dir, unless NULL, overrules the file's
 * dataDir. Each error is a line on stderr with file and line, each warning a
 * log line. ERR_INVALID after an error, ERR_IO when the file cannot be read. */
int config_read(struct config *config, const char *file, const char *data_dir);
/* The same from text, for tests and the fuzzer; problems go to report. Reads no
 * other file, neither dynamicConfigFile nor myid, so that in an ensemble my_id
 * is 0. */
typedef void config_report_fn(void *arg, bool error, const char *line);
int config_parse(struct config *config, const char *name, const char *text,
                 size_t len, config_report_fn *report, void *arg);
/* The effective settings as lines of a zoo.cfg; secrets only as set or not. */
void config_print(const struct config *config, struct buf *out);
bool config_has_key(const char *name); /* without "zookeeper." */
/* Returns true if the setting weakens security or durability. Such a setting
 * must not be applied when it is spelled in a way that ZooKeeper ignores. */
bool config_setting_is_unsafe(const char *key, const char *value);
/* The key with these letters, whatever is capital, and whatever stands between
 * them: SSL_KEYSTORE_LOCATION is ssl.keyStore.location. NULL: there is none. */
const char *config_key_of_letters(const char *letters);
bool config_word_allowed(const struct config *config, const char *word);
/* Why a path that does not exist is surely a mistake: a ~ or a variable that no
 * shell replaced, quotes, ...; NULL: it may be correct. */
const char *config_path_typo(const char *path);

/* An address that means all addresses. As in Java, 0.0.0.0 includes IPv6. */
static inline bool config_is_any(const char *address)
{
    return strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0;
}

/* The members have changed, as of this zxid. The lines are by rising id, and
 * taken over; those before are freed. */
void config_members_set(struct config *config, struct server_line *lines,
                        size_t count, uint64_t zxid);
/* The server.N line of this id; NULL: there is none. */
const struct server_line *config_server_find(const struct config *config,
                                             uint64_t id);
/* Our own. */
const struct server_line *config_self(const struct config *config);
/* Are there other servers? */
bool config_has_others(const struct config *config);
/* Are we an observer that followers feed? */
/* In the data directory, where zoo.cfg cannot be written: "version=ZXID", and
 * the members of that change. They count if those of zoo.cfg are older. */
#define CONFIG_KEPT_MEMBERS "members"
bool config_is_fed(const struct config *config);
/* Appends the membership as ZooKeeper shows it in /zookeeper/config: nothing
 * when standalone. */
void config_members_text(const struct config *config, struct buf *out);
/* Appends the text of a zoo.cfg with this dynamicConfigFile, which has our own
 * line, in place of its server lines. all: the ports for servers are to open on
 * all addresses, which no line says any more. */
void config_edit_members(struct slice text, const char *dynamic,
                         const struct server_line *own, bool all,
                         struct buf *out);

#endif
