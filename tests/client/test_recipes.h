/* Declarations that the files of client-recipes share. */
#ifndef CORRAL_TESTS_CLIENT_TEST_RECIPES_H
#define CORRAL_TESTS_CLIENT_TEST_RECIPES_H

#include <stdio.h>

#include <corral/recipes.h>

enum { ARGS_MAX = 6 };

enum type { NONE, CLAIM, QUEUE, ITEM, BARRIER, MEMBER, GROUP, CACHE, WATCH };

struct object {
    char name[32];
    enum type type; /* NONE before the creation and after the destruction */
    enum corral_claim_kind kind;
    union {
        struct corral_claim *claim;
        struct corral_queue *queue;
        struct corral_item *item;
        struct corral_double_barrier *barrier;
        struct corral_member *member;
        struct corral_group *group;
        struct corral_cache *cache;
    };
};

struct call {
    const struct command *command;
    char *id;
    char *args[ARGS_MAX]; /* NULL if absent */
    struct object *made;  /* the object that the command creates */
    FILE *out;            /* the words of the reply, each after a space */
    char line[];
};

struct command {
    const char *name;
    int args; /* the number of required arguments */
    int (*run)(struct call *c);
    /* An INLINE command completes before the next line is read. */
    enum { INLINE, THREAD } mode;
    enum type makes;
};

/* Counts the callbacks of asynchronous calls. */
struct tally {
    int done, failed;
};

extern struct corral *client;
extern const struct command lock_commands[];

void check(bool ok, const char *expectation);
void check_ok(int code, const char *operation);
/* Returns the object that the first argument names. */
struct object *target(const struct call *c);
void on_done(void *arg, int code);
void wait_done(const struct tally *tally, int count);
size_t size(const char *data);
const char *text(const void *data);
/* Appends NAME=DATA for each part, and frees the result. */
void append_parts(struct call *c, struct corral_result *result);
enum corral_layout parse_layout(const char *name);

#endif
