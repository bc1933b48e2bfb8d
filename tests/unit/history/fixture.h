/* A tree with its store and history in a new directory, driven by the test.
 *
 * Transactions get the zxids 1, 2, 3 and so on. A change is written as "create
 * /a DATA", "set /a DATA", "delete /a", "acl /a", "ephemeral /a DATA" or
 * "close", and "; " joins the parts of a multi. A trailing "@NAME" sets an ACL
 * that grants all permissions to the digest NAME:hash. */
#ifndef CORRAL_TESTS_UNIT_HISTORY_FIXTURE_H
#define CORRAL_TESTS_UNIT_HISTORY_FIXTURE_H

#include <criterion/criterion.h>

#include "server/history/history.h"
#include "store/store.h"

struct past {
    char dir[64];
    struct store *store;
    struct tree *tree;
    struct history *history;
    struct history_options options;
    struct history_now now;
    struct buf log; /* what was logged */
    /* These fields apply to subsequent transactions. */
    uint64_t session_id;
    int64_t time_ms; /* increases by 10 with each transaction */
    const char *who;
    /* These fields apply to subsequent queries. */
    const char *user; /* NULL: anonymous; "super": the superuser */
    bool administers; /* true by default, so that no value is withheld */
    uint64_t conn_id;
    /* The last reply. */
    struct buf packet, text;
    struct arena *arena;
    struct client_reply reply;
    int tries; /* attempts before the one that produced the reply */
};

extern struct past past;

void past_init(void);
void past_finish(void);
/* Closes and reopens the history. Calls damage in between, unless it is
 * NULL. */
void past_reopen(void (*damage)(void));
void restart_store(void); /* for past_reopen() */

zxid_t change(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Writes to the znode until count segments have been finished and purged. */
void fill_segments(const char *path, int count);
/* Advances the time by a few seconds, and lets the store and the history do all
 * pending work. */
void settle(void);
void begin_chapter(void);
/* Resynchronizes from a snapshot that includes the missed change, which never
 * reaches the log. */
void take_copy(const char *missed);
/* Restores a backup that differs from the tree by this change. Unless
 * begins_chapter is true, the store begins no chapter, as after a crash. */
void restore_tree(const char *missed, bool begins_chapter);

/* Queries one page. Returns its entries as "KIND PATH=DATA@ZXID", omitting
 * absent parts, or else the error code or the outcome. */
const char *ask(struct zk_history_request request);
/* Like ask(), but queries all pages and includes the values. */
const char *ask_all(struct zk_history_request request);
struct zk_history_request about(enum zk_history_question question,
                                const char *path, zxid_t zxid);

/* Returns the matching paths below past.dir, separated by spaces. */
const char *files(const char *pattern);
bool files_contain(const char *dir, const char *text);
void flip_byte(const char *pattern, long offset);

#define expect_text(got, wanted) cr_expect_str_eq(got, wanted)
#define log_of(path) ask_all(about(ZK_HISTORY_LOG, path, ZK_HISTORY_NOW))
#define state_of(path, zxid) ask_all(about(ZK_HISTORY_STATE, path, zxid))
#define changes_of(path, zxid) ask_all(about(ZK_HISTORY_CHANGES, path, zxid))

#endif
