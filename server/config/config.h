/* The server's configuration, which is read from zoo.cfg (see
 * docs/reference/configuration.md). Every limit and default is defined in this
 * module. struct config owns all of its strings. */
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

/* The settings of the HTTP listeners for admin commands, health checks and
 * metrics. */
struct config_admin {
    bool enabled;
    char *address; /* the listen address; NULL means loopback only */
    uint16_t port; /* 0 selects a free port, for tests */
    bool port_given;
    char *names; /* admin.serverNames; see http.h for the default (NULL) */
    char *url;   /* admin.commandURL, the path of the admin commands */
    int32_t idle_ms;
    /* Whether the port accepts both TLS and plaintext, accepts only TLS, and
     * requires client certificates. */
    bool unified, https_only, client_auth;
    bool api_unrestricted;   /* admin.unrestrictedApi */
    bool commands_need_auth; /* admin.commandsRequireAuth */
    char *metrics_class;
    char *metrics_address; /* NULL means all addresses */
    uint16_t metrics_port; /* a separate port for /metrics; 0 disables it */
};

/* Flags for the ZooKeeper authentication providers that authProvider.X can
 * enable. */
enum config_provider { CONFIG_SASL_PROVIDER = 1, CONFIG_X509_PROVIDER = 2 };

struct config {
    char *file;     /* path of zoo.cfg, or NULL if only defaults are used */
    char *data_dir; /* dataDir */
    char *log_dir;  /* dataLogDir; defaults to a copy of data_dir */
    /* The history's size limit. 0 disables the history, and UINT64_MAX derives
     * the limit from the disk size. */
    uint64_t history_bytes;
    uint32_t history_days; /* the history's age limit; 0 means no limit */
    /* index the history in the background instead of on demand */
    bool history_index_in_advance;
    char *archive_dir; /* NULL disables log archiving */
    /* age at which a log segment is closed for archiving */
    uint32_t archive_seconds;
    uint32_t archive_retain_days; /* 0 keeps archived files forever */
    /* clientPortAddress; NULL means all IPv4 and IPv6 addresses */
    char *client_address;
    uint16_t client_port; /* 0 selects a free port, for tests */
    bool client_port_given;
    /* secureClientPortAddress; NULL means all addresses */
    char *secure_address;
    /* secureClientPort, which is TLS-only; 0 disables it */
    uint16_t secure_port;
    bool client_port_unified; /* clientPort also accepts TLS */
    /* observerMasterPort; if 0, observers connect to the leader */
    uint16_t observer_port;
    bool peers_use_tls; /* sslQuorum */
    /* portUnification: other servers may still use plaintext */
    bool peer_port_unified;
    /* if false, listen only on the host in this server's line */
    bool quorum_listen_on_all;
    /* True if this server's own server.N line had a wildcard host, such as
     * 0.0.0.0, before a membership change replaced the line. */
    bool own_was_any;
    struct config_tls client_tls, peer_tls;
    struct config_tls_ids client_ids;
    /* maximum concurrent TLS handshakes per thread; 0 means no limit */
    uint32_t tls_handshakes_max;
    /* number of threads for client sockets; if 0, the event loop serves them */
    uint32_t client_threads;
    char *x509_super; /* X509AuthenticationProvider.superUser, or NULL */
    int32_t tick_ms;
    int32_t session_timeout_ms_min, session_timeout_ms_max;
    int32_t init_limit, sync_limit; /* in ticks; 0 if not set */
    int32_t leader_heartbeat_ms, leader_timeout_ms;
    uint32_t election_bind_retries; /* total bind attempts; 0 retries forever */
    uint32_t peer_version_max;      /* peerProtocolVersion */
    /* epochCounterMax, the highest zxid counter within one epoch; 0 uses almost
     * the full range */
    uint32_t counter_max;
    /* The listen() backlog. If it is not positive, 4096 is used. The kernel
     * limits it to net.core.somaxconn. */
    int32_t listen_backlog;
    uint32_t conns_per_address_max, conns_max; /* 0 means no limit */
    uint32_t handshake_timeout_ms;             /* nio.sessionlessCnxnTimeout */
    uint32_t frame_size_max;                   /* jute.maxbuffer */
    uint32_t reply_size_max;                   /* replySizeMax */
    uint32_t outstanding_max;                  /* globalOutstandingLimit */
    uint32_t sync_warning_ms;                  /* fsync.warningthresholdms */
    uint32_t reads_held_max, ephemerals_max;
    /* limits on the children of one znode; 0 means no limit */
    uint32_t children_max, children_bytes_max;
    /* A connection is not read while it has more unsent bytes than this. */
    uint32_t output_mark;
    /* A connection is closed if it has more unsent bytes than this. */
    uint32_t output_max;
    uint64_t client_memory_max; /* 0 means a quarter of the usable memory */
    uint64_t http_memory_max;   /* 0 means an eighth of the usable memory */
    /* preAllocSize and diskReserve, in bytes */
    uint64_t segment_size, disk_reserve;
    uint32_t checkpoint_records, checkpoint_bytes, checkpoint_ms;
    /* threshold for logging a slow request; 0 disables it */
    uint32_t slow_request_ms;
    uint32_t proposals_inflight_max;
    /* The features that keeperFeatures disables (enum keeper_feature). */
    uint32_t keeper_features_disabled;
    bool force_sync, ttl_nodes, hard_quotas, skip_acl, digest_enabled;
    bool limit_queue_marks;
    /* if false, servers without the secret are accepted */
    bool quorum_secret_required;
    bool tcp_keep_alive;
    bool data_dir_autocreate; /* datadir.autocreate */
    bool bootstrap;
    bool leader_serves;
    /* localSessionsEnabled and localSessionsUpgradingEnabled */
    bool local_sessions, local_upgrades;
    bool read_only_mode;      /* readonlymode.enabled */
    bool linearizable_reads;  /* linearizableReads=all */
    bool zookeeper_passwords; /* sessionPasswords=zookeeper */
    char *super_digest;       /* the superuser's digest, or NULL */
    char *administrators;     /* one "SCHEME:ID" per line, or NULL */
    char *ensemble_name;      /* ensembleAuthName, or NULL */
    char *quorum_secret_file; /* quorumSecretFile (see secrets.h), or NULL */
    struct config_sasl sasl;
    uint32_t providers;     /* bit mask of enum config_provider */
    bool schemes_enforced;  /* enforce.auth.enabled */
    bool sasl_required;     /* sessionRequireClientSASLAuth */
    char *schemes_required; /* enforce.auth.schemes, or NULL unless enforced */
    int64_t container_check_ms, container_never_used_ms;
    uint32_t container_max_per_minute;
    int log_level; /* a value of enum log_level */
    char *words;   /* 4lw.commands.whitelist: "*" or a comma-separated list */
    /* The id from the myid file. A standalone server uses 1 in session ids and
     * shows 0 in the output of conf. */
    uint64_t my_id;
    struct server_line
        *servers; /* sorted by id; the position is the member index */
    size_t servers_count;
    /* A copy of this server's line, saved at each membership change because the
     * change may remove this server. */
    struct server_line own;
    char *votes;       /* the group.N and weight.N lines, or NULL */
    char *oracle_path; /* oraclePath, or NULL */
    /* The ZooKeeper servers listed by migrateFrom, sorted by id. Corral's
     * servers follow them until the takeover. */
    struct server_line *sources;
    size_t sources_count;
    char *sources_password_file; /* NULL if ZooKeeper requires no password */
    /* This server is following ZooKeeper, and has no clients or peers. */
    bool follows_sources;
    /* True in ZooKeeper's quorum mode, which means several voters or
     * standaloneEnabled=false. Otherwise the server is standalone and has at
     * most one server line. */
    bool ensemble;
    /* standaloneEnabled, and whether peerType is observer */
    bool standalone_enabled, observer_wanted;
    bool reconfig; /* reconfigEnabled */
    bool joins;    /* joinEnsemble: never start a new ensemble when empty */
    /* How long voters may be missing before /readyz succeeds without a quorum.
     * If 0, /readyz always requires a quorum. */
    uint32_t ready_without_voters_ms;
    bool audit_enable;
    char *dynamic_file; /* dynamicConfigFile, or NULL */
    /* membership version, from the dynamic file's name */
    uint64_t members_zxid;
    char *log_file;   /* logFile; NULL means standard error */
    char *audit_file; /* audit.file; NULL means the server log */
    char *ignored;    /* the keys that were set but are ignored, or NULL */
    struct config_admin admin;
};

/* Sets the defaults for running corrald without a zoo.cfg. They need no setup
 * and allow connections only from this machine. */
void config_init(struct config *config);
void config_deinit(struct config *config);
/* Returns the size in bytes of the largest znode that clients are guaranteed to
 * be able to read and back up. */
uint64_t config_max_znode_size(const struct config *config);

/* Reads a zoo.cfg, using ZooKeeper's defaults for missing keys. config must be
 * initialized, and its contents are replaced. data_dir, unless it is NULL,
 * overrides the file's dataDir.
 *
 * Errors are printed to standard error with their file and line, and warnings
 * are logged. Returns ERR_INVALID if there were errors, or ERR_IO if the file
 * cannot be read. */
int config_read(struct config *config, const char *file, const char *data_dir);
/* config_parse() works like config_read(), but parses text in memory and passes
 * errors and warnings to report. Tests and the fuzzer use it. It reads neither
 * the dynamicConfigFile nor myid, so my_id is 0 in an ensemble. */
typedef void config_report_fn(void *arg, bool error, const char *line);
int config_parse(struct config *config, const char *name, const char *text,
                 size_t len, config_report_fn *report, void *arg);
/* Appends the effective settings in zoo.cfg format. For a secret, shows only
 * whether it is set. */
void config_print(const struct config *config, struct buf *out);
/* Returns true if `name`, without the "zookeeper." prefix, is a known key. */
bool config_has_key(const char *name);
/* Returns true if the setting weakens security or durability. Such a setting
 * must not be applied when it is spelled in a way that ZooKeeper ignores. */
bool config_setting_is_unsafe(const char *key, const char *value);
/* Returns the key that matches `letters` when case and punctuation are ignored,
 * or NULL. For example, SSL_KEYSTORE_LOCATION matches ssl.keyStore.location. */
const char *config_key_find_loosely(const char *letters);
bool config_four_letter_allowed(const struct config *config, const char *word);
/* Checks a nonexistent path for obvious mistakes, such as quotes, or a ~ or
 * variable that no shell expanded. Returns a description of the mistake, or
 * NULL if the path exists or looks correct. */
const char *config_path_typo(const char *path);

/* Returns true for a wildcard address. As in Java, 0.0.0.0 also covers IPv6. */
static inline bool config_is_wildcard_address(const char *address)
{
    return strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0;
}

/* Replaces the server lines after the membership change at zxid, and frees the
 * old lines. Takes ownership of lines, which must be sorted by id. */
void config_members_set(struct config *config, struct server_line *lines,
                        size_t count, uint64_t zxid);
/* Returns the server.N line with the given id, or NULL. */
const struct server_line *config_server_find(const struct config *config,
                                             uint64_t id);
/* Returns this server's own server.N line, or NULL. */
const struct server_line *config_own_server_line(const struct config *config);
/* Returns true if any server other than this one is configured. */
bool config_has_other_servers(const struct config *config);
/* The file in the data directory that stores the membership when zoo.cfg is not
 * writable. It contains "version=ZXID" and the members, and takes precedence if
 * the members in zoo.cfg are older. */
#define CONFIG_MEMBERS_FILE "members"
/* Returns true if this server is an observer that connects to an observer
 * master instead of the leader. */
bool config_uses_observer_master(const struct config *config);
/* Appends the membership in the format of ZooKeeper's /zookeeper/config.
 * Appends nothing for a standalone server. */
void config_format_members(const struct config *config, struct buf *out);
/* Appends a copy of the zoo.cfg text in which a reference to the
 * dynamicConfigFile replaces the server lines. `own` is this server's line in
 * the dynamic file. If `all` is true, adds quorumListenOnAllIPs=true, because
 * that line no longer has a wildcard host. */
void config_edit_members(struct slice text, const char *dynamic,
                         const struct server_line *own, bool all,
                         struct buf *out);

#endif
