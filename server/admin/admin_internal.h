/* Private declarations for the admin commands. Each request runs as a job,
 * which produces its output in slices of about 1 ms. */
#ifndef CORRAL_SERVER_ADMIN_ADMIN_INTERNAL_H
#define CORRAL_SERVER_ADMIN_ADMIN_INTERNAL_H

#include "base/json.h"
#include "replica/inspect.h"
#include "server/admin/admin.h"
#include "server/admin_job.h"
#include "server/view.h"

enum admin_flag {
    /* The four-letter command works even while the server is not serving
     * clients. */
    ADMIN_ALWAYS = 1,
    /* The HTTP command works even while the server is not serving clients. */
    ADMIN_JSON_ALWAYS = 2,
    /* The command is a dump: a long listing that needs the replica to stay
     * unchanged while it is produced over several time slices. */
    ADMIN_DUMP = 4,
    ADMIN_POST = 8,        /* makes major changes, so POST is required */
    ADMIN_AUTHORISED = 16, /* restricted to administrators */
    /* Makes minor changes, so GET is also accepted, as in ZooKeeper. */
    ADMIN_CHANGES = 32,
    ADMIN_TEXT = 64, /* the page is plain text instead of JSON */
    /* The command reveals no more than /metrics does, so monitors may request
     * it under any host name. */
    ADMIN_MONITORS = 128,
};

/* Runs a command for one time slice (about 1 ms) and appends its output to out.
 * Returns true when the command is complete. */
typedef bool admin_fn(struct admin_job *job, struct buf *out);

/* A command that is available as a four-letter command, under /commands over
 * HTTP, or both. */
struct admin_command {
    const char *word; /* the four-letter name, or NULL */
    /* The HTTP name followed by its aliases. Unused entries are NULL. */
    const char *names[3];
    /* The implementation. If job->as_json is set, it adds fields to the
     * response object instead of printing text. */
    admin_fn *fn;
    int flags;
};

/* An admin request received over HTTP. Strings that the request did not include
 * are NULL. */
struct admin_request {
    const char *path; /* a page such as "/metrics", or NULL for a command */
    const char *name; /* the command's name or alias */
    bool post;
    bool cross_site; /* the request came from a web page of another site */
    struct slice body;
    const char *trace_mask, *verbose, *exclude; /* query parameters */
    const char *authorization; /* value of the Authorization header */
    const char *address;       /* the client's address, without the port */
    const char *certificate;   /* the client's x509 identity */
};
/* Creates a job for an HTTP request, which must remain valid until the caller
 * frees the job with admin_end(). */
struct admin_job *admin_begin_http(struct loop *loop,
                                   const struct admin_request *request);
/* Returns the job's HTTP status code, which is valid after the first slice. */
int admin_status(const struct admin_job *job);
bool admin_job_is_dump(const struct admin_job *job);
/* Detaches the job from the event loop if it has copied all the data it needs,
 * and returns true in that case. Another thread may then print the remaining
 * output with admin_step_detached(), which works like admin_step(), and free
 * the job. */
bool admin_try_detach_job(struct admin_job *job);
bool admin_step_detached(struct admin_job *job, struct buf *out);

/* A group of sessions or connections that expire in the same interval, for the
 * dump command. */
struct admin_bucket {
    int64_t time_ms; /* end of the interval, on the monotonic clock */
    size_t count;
    size_t first, last; /* indexes of the first and last row, plus 1 */
};
struct admin_row {
    uint64_t session_id, conn_id;
    size_t next; /* index of the bucket's next row plus 1, or 0 */
};
struct admin_table {
    struct admin_bucket *buckets; /* sorted by time */
    size_t buckets_count, buckets_capacity;
    struct admin_row *rows;
    size_t rows_count, rows_capacity;
};

struct admin_job {
    struct loop *loop;
    struct replica *replica;
    struct loop_view view; /* the loop's state at the start of this slice */
    const struct admin_command *command; /* NULL for an unknown command */
    const struct admin_request *request; /* NULL for a four-letter command */
    struct json json; /* writes to the output buffer if as_json is set */
    char error[256];  /* error message, or "" if there is none */
    /* A command-specific value: the new trace mask for stmk, or the number of
     * connections that shed_connections has closed so far. */
    uint64_t argument;
    bool for_operator; /* the command arrived on the operator socket */
    int64_t slice_end_us;
    unsigned items; /* items processed in this slice */
    int status;     /* HTTP status code */

    int phase;
    bool as_json, begun;
    bool holds; /* the job has frozen the replica with admin_freeze_replica() */
    /* The dump lists sessions without expiry times, because this server is not
     * the leader. */
    bool listing;
    uint64_t cursor;
    const void *iterator;
    /* The remaining fields are used only by dumps. */
    int64_t held_since_ms, held_ms;
    /* the job has copied its data and no longer needs the replica */
    bool has_copied;
    struct buf copy; /* the copied watches (see watches.c) */
    size_t copy_max; /* the size limit of copy */
    size_t copy_at;  /* offset in copy of the next watch to print */
    uint64_t group;  /* the connection whose watches are being printed */
    struct slice group_path;
    struct arena *arena;
    struct admin_table table;
    size_t bucket, row; /* position in table of the next row to print */
};

/* These functions freeze and unfreeze the replica for a dump. Client requests
 * wait from admin_freeze_replica() until admin_unfreeze_replica() or the end of
 * the job. */
void admin_freeze_replica(struct admin_job *job);
void admin_unfreeze_replica(struct admin_job *job);
/* Counts one processed item, and returns true if the job has used up its
 * current time slice. The command should then return false, so that it
 * continues in the next slice. */
bool admin_slice_expired(struct admin_job *job);
/* Appends the version string, such as "3.10.0-corral-0.8.0, built on 2026-11-21
 * 09:46 UTC". */
void admin_version(struct buf *out);
/* Appends a number rounded to four decimal places in Java's format, such as
 * 0.0, 0.25 or 12.3457. */
void admin_print_decimal(struct buf *out, double value);
double admin_round_decimal(double value);
/* Calls inspect_server(), but sets server->standalone by ZooKeeper's
 * definition: no ensemble is configured. */
void admin_inspect_server(const struct admin_job *job,
                          struct inspect_server *server);
const char *admin_mode(const struct inspect_server *server);
/* Returns a static reason why a replacement of ZooKeeper must not continue with
 * the next server, or NULL. */
const char *admin_import_problem(const struct loop_view *view);

/* These functions look up a command by four-letter name, HTTP name or page
 * path. They return NULL if it is unknown. */
const struct admin_command *admin_find_four_letter(const char *word);
const struct admin_command *admin_find_command(const char *name);
const struct admin_command *admin_find_page(const char *path);
/* Returns the HTTP command at index in alphabetical order, or NULL if index is
 * past the end. */
const struct admin_command *admin_command_at(size_t index);

/* Prometheus labels for the versions, such as
 * version="0.8.0",zookeeper="3.10.0". Defined in version.c. */
extern const char admin_version_labels[];

/* The command implementations, grouped by source file. */
admin_fn admin_ruok, admin_isro, admin_reset_conn_stats,
    admin_reset_server_stats, admin_digests, admin_get_trace_mask,
    admin_set_trace_mask;                    /* short_commands.c */
admin_fn admin_srvr, admin_stat, admin_cons; /* stat.c */
admin_fn admin_conf, admin_envi, admin_dirs, admin_initial_conf,
    admin_properties; /* info.c */
admin_fn admin_dump;  /* dump.c */
admin_fn admin_watches, admin_watches_by_path,
    admin_watch_summary; /* watches.c */
admin_fn admin_mntr;     /* mntr.c */
admin_fn admin_leader, admin_observers, admin_reset_observer_stats,
    admin_voting_view, admin_zab_state, admin_last_snapshot;    /* ensemble.c */
admin_fn admin_snapshot, admin_restore, admin_shed_connections; /* change.c */
admin_fn admin_migrate, admin_migrate_order;                    /* migrate.c */
/* The HTTP pages outside /commands. */
admin_fn admin_livez, admin_readyz; /* health.c */
admin_fn admin_health;              /* health_report.c */
admin_fn admin_scrape;              /* scrape.c */
admin_fn admin_version_page;        /* version.c */

/* Frees the table's buckets and rows. Defined in dump.c. */
void admin_table_deinit(struct admin_table *table);

#endif
