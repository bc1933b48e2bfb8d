/* Inside of corral-sim --history, for history*.c.
 *
 * history.c: a mirror (mirror.h) for each machine, and when what is done;
 * history_work.c: changes that clients do not make; history_ask.c: questions,
 * and what holds for every entry; history_check.c: states, logs and times;
 * history_feed.c: followers. All answers are compared with past.h. */
#ifndef CORRAL_TESTS_SIM_HISTORY_INTERNAL_H
#define CORRAL_TESTS_SIM_HISTORY_INTERNAL_H

#include "tests/sim/mirror.h"
#include "tests/sim/past.h"
#include "tests/sim/sim_internal.h"

#define IDENTITIES 4 /* the first is the superuser */
#define FOLLOWERS 6

/* What a follower knows of a node. */
struct copy {
    struct map_link link;
    struct zk_stat stat;
    uint64_t data; /* model_hash() */
    bool data_lost;
    uint8_t path[];
};

struct follower {
    const struct identity_of *identity;
    struct slice path;
    int32_t depth;
    bool has_state;
    zxid_t began, place;
    zxid_t seen; /* The newest state of any server that has answered it. */
    uint8_t cluster_id[16];
    struct map copies;
};

struct histories {
    struct sim *sim;
    struct prng prng;
    struct mirror *mirrors; /* by machine */
    bool damages;
    struct past past;
    struct map askers;   /* by session and xid */
    struct map restored; /* trees by zxid, until they are committed */
    struct follower followers[FOLLOWERS];
    struct arena *arena; /* for one question, with all its pages */
};

/* One question to one server, and the entries of its pages so far. */
struct question {
    struct histories *all;
    struct server *server;
    const struct identity_of *identity;
    struct zk_history_request request;
    const struct moment *now;
    int32_t code;
    struct zk_history_response page; /* the last one */
    struct zk_history_entry *entries;
    size_t count;
};

extern const struct identity_of history_identities[IDENTITIES];

static inline uint64_t history_draw(struct histories *all, uint64_t bound)
{
    return prng_below(&all->prng, bound);
}

/* ---- history_work.c */
/* A path below /h, which may not exist; in the arena. */
struct slice history_draw_path(struct histories *all);
void history_write(struct histories *all);

/* ---- history_ask.c */
void history_advance_on(struct histories *all, struct server *server);
/* Asks for values and exact ACLs, in pages of a drawn size. */
struct question question_make(struct histories *all, struct server *server,
                              const struct identity_of *identity,
                              struct zk_history_request request);
/* These return false if there is no answer: see code and page.outcome. */
bool question_next_page(struct question *q);
bool question_all_pages(struct question *q);
void question_fail(const struct question *q, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* After a finding: traces the changes of the node, its parents and fences. */
void past_trace(struct histories *all, const struct moment *from,
                const struct moment *to, struct slice path);
/* The zxid from which the server knows all up to this one; UINT64_MAX: it does
 * not know this one. */
zxid_t question_reach(const struct question *q, zxid_t zxid);
/* Checks that the entry has all of the node, as far as it may be told. */
void question_check_node(const struct question *q,
                         const struct zk_history_entry *entry,
                         const struct moment *then);
/* For an entry of LOG or CHANGES. */
void question_check_change(const struct question *q,
                           const struct zk_history_entry *entry);
bool question_covers(const struct question *q, struct slice path);
/* Checks that the entries in (after, last] are all changes there, each once. */
void question_check_complete(const struct question *q, zxid_t after,
                             zxid_t last);

/* ---- history_check.c */
void history_check_state(struct histories *all, struct server *server,
                         const struct identity_of *identity);
void history_check_log(struct histories *all, struct server *server,
                       const struct identity_of *identity);
void history_check_time(struct histories *all, struct server *server);

/* ---- history_feed.c */
void followers_draw(struct histories *all);
void followers_end(struct histories *all);
void follower_step(struct histories *all, struct server *server,
                   struct follower *follower);

#endif
