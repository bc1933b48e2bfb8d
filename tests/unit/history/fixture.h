/* A tree, its store and its history in a fresh directory, driven by hand.
 *
 * Transactions get the zxids 1, 2, 3 and so on. A change is written as
 * "create /a DATA", "set /a DATA", "delete /a", "acl /a", "ephemeral /a DATA"
 * or "close"; "; " joins the parts of a multi. An ACL is "@NAME" at the end:
 * all permissions for the digest NAME:hash. */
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
    /* Of the next transactions. */
    uint64_t session_id;
    int64_t time_ms; /* rises by 10 with each */
    const char *who;
    /* Of the next questions. */
    const char *user; /* NULL: nobody; "super" */
    bool administers;
    uint64_t conn_id;
    /* The last reply. */
    struct buf packet, text;
    struct arena *arena;
    struct client_reply reply;
    int tries; /* before the one that gave it */
};

extern struct past past;

void past_init(void);
void past_finish(void);
/* Closes and opens the history; meanwhile runs damage, unless NULL. */
void past_reopen(void (*damage)(void));
void restart_store(void); /* for past_reopen() */

zxid_t change(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Sets the node until this many segments are finished and purged. */
void fill_segments(const char *path, int count);
/* Lets store and history do all that is due, some seconds later. */
void settle(void);
void begin_chapter(void);
/* The tree comes as a copy, after transactions that the log never gets. */
void take_copy(const char *missed);
/* Restores a backup that differs from the tree by this change. Unless
 * begins_chapter is true, the store begins no chapter, as after a crash. */
void restore_tree(const char *missed, bool begins_chapter);

/* One page. Gives its entries as "KIND PATH=DATA@ZXID", without what they do
 * not have, or the code or outcome in their place. */
const char *ask(struct zk_history_request request);
/* All pages, with values. */
const char *ask_all(struct zk_history_request request);
struct zk_history_request about(enum zk_history_question question,
                                const char *path, zxid_t zxid);

/* Paths below past.dir that match the pattern, with blanks between them. */
const char *files(const char *pattern);
bool files_contain(const char *dir, const char *text);
void flip_byte(const char *pattern, long offset);

#define expect_text(got, wanted) cr_expect_str_eq(got, wanted)
#define log_of(path) ask_all(about(ZK_HISTORY_LOG, path, ZK_HISTORY_NOW))
#define state_of(path, zxid) ask_all(about(ZK_HISTORY_STATE, path, zxid))
#define changes_of(path, zxid) ask_all(about(ZK_HISTORY_CHANGES, path, zxid))

#endif
