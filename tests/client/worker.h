/* A worker of the fault runs (tests/chaos/recipes.py): one process, one
 * session at a time, one recipe, used again and again until standard input
 * ends. What it does and sees it writes line by line to standard output:
 *
 *   {"t":MICROSECONDS,"w":WORKER,"i":LIFE,"s":"SESSION","e":EVENT,...}
 *
 * t is CLOCK_MONOTONIC, so that the lines of all workers have one order. A line
 * is one write(): kill -9 leaves whole lines. What is about to be asked is said
 * before it is asked. tests/chaos/recipes_check.py says what the events mean.
 *
 * Standard input: "calm" (the faults are over), "dump" (say what you see now),
 * and the end of the input: stop. */
#ifndef CORRAL_TESTS_CLIENT_WORKER_H
#define CORRAL_TESTS_CLIENT_WORKER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include <corral/corral.h>
#include <corral/recipes.h>

#include "base/prng.h"

enum { PATH_SIZE = 512, TEXT_SIZE = 128 };

struct worker {
    /* from the command line */
    const char *hosts, *path;
    const char *bug; /* the deliberate one, or "" */
    bool no_revoke;  /* never asks a holder to release a lock */
    bool renew;      /* sets options.renew_session */
    int id, life;
    int timeout_ms; /* of the session */
    int count;      /* leases, shares, size of a double barrier */
    enum corral_layout layout;

    const struct role *role;
    struct corral *client;
    struct prng prng;
    bool even_seed;
    atomic_llong session; /* id, for the lines */
    atomic_bool calm, stop, dump;
    int number;  /* of what is done, in the lines */
    void *state; /* the role's, of this session */
};

/* A recipe as it is used here. begin makes the state for a new session, step
 * uses the recipe once (a second or two at most), end takes the state away. */
struct role {
    const char *name;
    void (*begin)(struct worker *w);
    void (*step)(struct worker *w);
    void (*end)(struct worker *w);
    void (*dump)(struct worker *w);
};

const struct role *claim_role(const char *name);
const struct role *queue_role(const char *name);
const struct role *barrier_role(const char *name);
const struct role *group_role(const char *name);
const struct role *partition_role(const char *name);

int64_t now_us(void);
/* Any thread. more: further members of the object, as of printf; "" for none.
 */
void say(struct worker *w, const char *event, const char *more, ...)
    __attribute__((format(printf, 3, 4)));
void say_event(struct worker *w, const char *event);
void say_code(struct worker *w, const char *event, int code);
bool has_bug(const struct worker *w, const char *name);
int draw(struct worker *w, int bound); /* in [0, bound) */
bool chance(struct worker *w, int percent);
/* Returns early when told to stop. */
void rest_ms(struct worker *w, int ms);
_Noreturn void die(struct worker *w);
/* Joins the role's path and a name. */
void below(const struct worker *w, const char *name, char path[PATH_SIZE]);
bool session_over(const struct worker *w);

#endif
