/* The parts of admin, for this folder only. */
#ifndef CORRAL_SERVER_ADMIN_ADMIN_INTERNAL_H
#define CORRAL_SERVER_ADMIN_ADMIN_INTERNAL_H

#include "base/json.h"
#include "replica/inspect.h"
#include "server/admin/admin.h"
#include "server/admin_job.h"
#include "server/view.h"

enum admin_flag {
    ADMIN_ALWAYS = 1, /* the word answers while the server does not serve */
    ADMIN_JSON_ALWAYS = 2, /* the command does */
    ADMIN_DUMP = 4,        /* needs the replica unchanged, over many slices */
    ADMIN_POST = 8,        /* changes much: only by POST */
    ADMIN_AUTHORISED = 16, /* only for administrators */
    ADMIN_CHANGES = 32,    /* changes little: also by GET, as in ZooKeeper */
    ADMIN_MIGRATES = 64,   /* is for a server with migrateFrom lines */
    ADMIN_TEXT = 128,      /* a page that is text */
};

/* Appends text to out; false: more to do. */
typedef bool admin_fn(struct admin_job *job, struct buf *out);

/* One job in its two formats: a four-letter word, and a command of
 * /commands. */
struct admin_command {
    const char *word;     /* NULL: has none */
    const char *names[3]; /* the command's, the first is shown; NULL: none */
    /* In JSON it adds the fields of the answer's object: job->as_json. */
    admin_fn *fn;
    int flags;
};

/* What came by HTTP. Texts are NULL when they were not given. */
struct admin_request {
    const char *path; /* a page's: "/metrics"; NULL: a command */
    const char *name; /* the command's, or an alias */
    bool post;
    bool cross_site; /* a page of another site asks */
    struct slice body;
    const char *trace_mask, *verbose, *exclude; /* parameters */
    const char *authorization; /* header: a scheme and its credentials */
    const char *address;       /* the client's, without port */
    const char *certificate;   /* its x509 id */
};
/* Gives a job. The request must live until admin_end(). */
struct admin_job *admin_ask(struct loop *loop,
                            const struct admin_request *request);
/* After the first slice: of HTTP. */
int admin_status(const struct admin_job *job);
bool admin_job_dumps(const struct admin_job *job);
/* True once a job has copied all that it shows: it has left the loop, and
 * another thread may print the rest by admin_step_apart(), which is like
 * admin_step(), and end it. */
bool admin_part(struct admin_job *job);
bool admin_step_apart(struct admin_job *job, struct buf *out);

/* For dump: sessions or connections that expire together. */
struct admin_bucket {
    int64_t time_ms; /* monotonic */
    size_t count;
    size_t first, last; /* rows + 1 */
};
struct admin_row {
    uint64_t session_id, conn_id;
    size_t next; /* next row of the bucket + 1; 0: none */
};
struct admin_table {
    struct admin_bucket *buckets; /* by time */
    size_t buckets_count, buckets_capacity;
    struct admin_row *rows;
    size_t rows_count, rows_capacity;
};

struct admin_job {
    struct loop *loop;
    struct replica *replica;
    struct loop_view view;               /* as this slice began */
    const struct admin_command *command; /* NULL: unknown */
    const struct admin_request *request; /* NULL: a four-letter word */
    struct json json;                    /* to out, when as_json */
    char error[256];                     /* "": none */
    uint64_t argument;                   /* the mask to set */
    int64_t slice_end_us;
    unsigned items; /* done in this slice */
    int status;     /* of HTTP */

    int phase;
    bool as_json, begun;
    bool holds;   /* the replica, for a dump */
    bool listing; /* dump: a learner lists sessions without their expiry */
    uint64_t cursor;
    const void *place;
    /* Dumps only. */
    int64_t held_since_ms, held_ms;
    bool has_copied; /* nothing more is needed of the replica */
    struct buf copy; /* of watches.c */
    size_t copy_max; /* the size limit of copy */
    size_t copy_at;  /* printed so far */
    uint64_t group;  /* the connection whose lines are printed */
    struct slice group_path;
    struct arena *arena;
    struct admin_table table;
    size_t bucket, row; /* printed so far */
};

/* From here on a dump needs the replica unchanged: requests wait. At its end,
 * or by admin_release(), they go on. */
void admin_hold(struct admin_job *job);
void admin_release(struct admin_job *job);
/* This slice is over: return false to continue in the next. */
bool admin_slice_over(struct admin_job *job);
/* "3.10.0-corral-0.2.0, built on 2026-11-21 09:46 UTC" */
void admin_version(struct buf *out);
/* A number as Java prints a double rounded to four places: 0.0, 0.25,
 * 12.3457. */
void admin_decimal(struct buf *out, double value);
double admin_rounded(double value);
/* inspect_server(); standalone as ZooKeeper means it. */
void admin_look(const struct admin_job *job, struct inspect_server *server);
const char *admin_mode(const struct inspect_server *server);

/* commands.c: NULL is unknown. */
const struct admin_command *admin_find_word(const char *word);
const struct admin_command *admin_find_command(const char *name);
const struct admin_command *admin_find_page(const char *path);
/* In the order of their names; NULL behind the last. */
const char *admin_command_name(size_t index);

/* version.c: "version=\"0.2.0\",zookeeper=\"3.10.0\"" */
extern const char admin_version_labels[];

/* The words and commands. */
admin_fn admin_ruok, admin_isro, admin_reset_conns, admin_reset_server,
    admin_digests, admin_get_mask, admin_set_mask; /* short.c */
admin_fn admin_srvr, admin_stat, admin_cons;       /* stat.c */
admin_fn admin_conf, admin_envi, admin_dirs, admin_initial_conf,
    admin_properties;                                           /* info.c */
admin_fn admin_dump;                                            /* dump.c */
admin_fn admin_watches, admin_watches_by_path, admin_watch_sum; /* watches.c */
admin_fn admin_mntr;                                            /* mntr.c */
admin_fn admin_leader, admin_observers, admin_reset_observers,
    admin_voting_view, admin_zab_state, admin_last_snapshot; /* ensemble.c */
admin_fn admin_snapshot, admin_restore, admin_shed;          /* change.c */
admin_fn admin_migrate, admin_migrate_order;                 /* migrate.c */
/* The pages. */
admin_fn admin_live, admin_ready, admin_health; /* health.c */
admin_fn admin_scrape;                          /* scrape.c */
admin_fn admin_version_page;                    /* version.c */

/* dump.c */
void admin_table_finish(struct admin_table *table);

#endif
