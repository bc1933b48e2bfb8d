/* Barrier: worker 0 raises b-1 before it lifts b-0, and so on; the others wait
 * at one after the other, so that whoever sees b-N gone sees b-(N+1) stand.
 *
 * Double barrier: rounds, each at a path of its own; the node beside it
 * ("-reg") has the number of the round, which whoever has left counts up. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/client/worker.h"

enum { WAIT_MS = 1000, KEEPER = 0 };

/* ---- barrier ------------------------------------------------------------- */

struct waiter {
    int round;
};

static void round_path(const struct worker *w, int round, char path[PATH_SIZE])
{
    char name[TEXT_SIZE];

    snprintf(name, sizeof name, "b-%06d", round);
    below(w, name, path);
}

static void barrier_begin(struct worker *w)
{
    w->state = calloc(1, sizeof(struct waiter));
    if (w->state == NULL) {
        abort();
    }
}

static void barrier_end(struct worker *w)
{
    free(w->state);
    w->state = NULL;
}

static int standing(struct worker *w)
{
    struct corral_result *result = NULL;
    int lowest = -1;

    if (corral_sync_wait(w->client, w->path) == CORRAL_OK &&
        corral_children_wait(w->client, w->path, NULL, &result) == CORRAL_OK) {
        for (size_t i = 0; i < result->names_count; i++) {
            int round;

            if (sscanf(result->names[i], "b-%d", &round) == 1 &&
                (lowest < 0 || round < lowest)) {
                lowest = round;
            }
        }
    }
    corral_result_free(result);
    return lowest;
}

static void keeper_step(struct worker *w)
{
    char path[PATH_SIZE];
    int round = standing(w), code;

    if (round < 0) {
        rest_ms(w, 10);
        return;
    }
    round_path(w, round + 1, path);
    say(w, "raise", "\"round\":%d", round + 1);
    code = corral_barrier_raise_wait(w->client, path);
    say(w, "raised", "\"round\":%d,\"code\":\"%s\"", round + 1,
        corral_code_name(code));
    if (code != CORRAL_OK && code != CORRAL_NODE_EXISTS) {
        return;
    }
    rest_ms(w, 5 + draw(w, 50));
    round_path(w, round, path);
    say(w, "lift", "\"round\":%d", round);
    code = corral_barrier_lift_wait(w->client, path);
    say(w, "lifted", "\"round\":%d,\"code\":\"%s\"", round,
        corral_code_name(code));
}

static void waiter_step(struct worker *w)
{
    struct waiter *waiter = w->state;
    char path[PATH_SIZE];
    int code;

    round_path(w, waiter->round, path);
    say(w, "wait", "\"round\":%d", waiter->round);
    code = corral_barrier_wait(w->client, path, WAIT_MS);
    if (has_bug(w, "loss-passes") && code != CORRAL_OK) {
        code = CORRAL_OK;
    }
    say(w, "passed", "\"round\":%d,\"code\":\"%s\"", waiter->round,
        corral_code_name(code));
    if (code == CORRAL_OK) {
        waiter->round++;
    } else if (code == CORRAL_CONNECTION_LOSS) {
        /* A wait fails immediately while the session is presumed lost. */
        rest_ms(w, WAIT_MS);
    }
}

static void barrier_step(struct worker *w)
{
    if (w->id == KEEPER) {
        keeper_step(w);
    } else {
        waiter_step(w);
    }
}

/* ---- double barrier ------------------------------------------------------ */

static void double_begin(struct worker *w)
{
    (void)w;
}

static int read_round(struct worker *w, int32_t *version)
{
    struct corral_result *result = NULL;
    char path[PATH_SIZE], text[TEXT_SIZE];
    int round = -1;

    snprintf(path, sizeof path, "%s-reg", w->path);
    if (corral_sync_wait(w->client, path) == CORRAL_OK &&
        corral_get_wait(w->client, path, NULL, &result) == CORRAL_OK) {
        snprintf(text, sizeof text, "%.*s", (int)result->data_len,
                 (const char *)result->data);
        round = atoi(text);
        *version = result->stat->version;
    }
    corral_result_free(result);
    return round;
}

static void next_round(struct worker *w, int round, int32_t version)
{
    char path[PATH_SIZE], text[TEXT_SIZE];
    int len = snprintf(text, sizeof text, "%d", round + 1);

    snprintf(path, sizeof path, "%s-reg", w->path);
    /* Who comes second is told "bad version": it is counted up already. */
    (void)corral_set_wait(w->client, path, text, (size_t)len, version, NULL);
}

/* Whether it was in. */
static bool through(struct worker *w, struct corral_double_barrier *barrier,
                    int round)
{
    int code;

    say(w, "enter", "\"n\":%d,\"round\":%d", w->number, round);
    /* Repeat the call after LOST, because the member may have been admitted. */
    do {
        code =
            corral_double_barrier_enter_wait(barrier, WAIT_MS + draw(w, 500));
    } while (code == CORRAL_LOST && !atomic_load(&w->stop));
    if (has_bug(w, "loss-enters") && code == CORRAL_OPERATION_TIMEOUT) {
        code = CORRAL_OK;
    }
    say(w, "entered", "\"n\":%d,\"round\":%d,\"code\":\"%s\"", w->number, round,
        corral_code_name(code));
    if (code != CORRAL_OK) {
        return false;
    }
    rest_ms(w, draw(w, 20));
    say(w, "leave", "\"n\":%d,\"round\":%d", w->number, round);
    code =
        has_bug(w, "leave-at-once")
            ? CORRAL_OK
            : corral_double_barrier_leave_wait(barrier, WAIT_MS + draw(w, 500));
    say(w, "left", "\"n\":%d,\"round\":%d,\"code\":\"%s\"", w->number, round,
        corral_code_name(code));
    return true;
}

static void double_step(struct worker *w)
{
    struct corral_double_barrier *barrier;
    char path[PATH_SIZE];
    int32_t version;
    int round = read_round(w, &version);
    int count = has_bug(w, "one-fewer") ? w->count - 1 : w->count;

    if (round < 0) {
        rest_ms(w, 10);
        return;
    }
    w->number++;
    round_path(w, round, path);
    if (corral_double_barrier_create(w->client, path, count, &barrier) !=
        CORRAL_OK) {
        return;
    }
    if (through(w, barrier, round)) {
        next_round(w, round, version);
    }
    corral_double_barrier_destroy(barrier);
}

const struct role *barrier_role(const char *name)
{
    static const struct role roles[] = {
        {"barrier", barrier_begin, barrier_step, barrier_end, NULL},
        {"double", double_begin, double_step, double_begin, NULL}};

    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++) {
        if (strcmp(name, roles[i].name) == 0) {
            return &roles[i];
        }
    }
    return NULL;
}
