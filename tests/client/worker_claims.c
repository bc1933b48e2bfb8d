/* Lock, read-write lock, semaphore and election: a claim is acquired, looked at
 * and used while it is held, and released.
 *
 * The register beside the line (path "-reg") holds the token of whoever wrote
 * it last. Who holds alone writes it, together with a check that its own node
 * still stands in the line.
 *
 * An exclusive holder also writes to the znode "PATH-plain" without any check,
 * even after it has lost the lock. Only the library protects those writes. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/client/worker.h"
#include "tests/client/worker_bugs.h"

enum { LOOK_MS = 4, WRITE_MS = 500, DEATHS = 400 /* looks to one */ };
enum { RECONNECT_MS = 3000, LATE_WRITES = 8, LATE_WRITE_MS = 100 };

struct hold {
    struct worker *w;
    struct corral_claim *claim;
    enum corral_claim_kind kind;
    int number;
    atomic_bool revoked;
};

static const char *kind_text(enum corral_claim_kind kind)
{
    switch (kind) {
        case CORRAL_LOCK:
            return "lock";
        case CORRAL_READ_LOCK:
            return "read";
        case CORRAL_WRITE_LOCK:
            return "write";
        case CORRAL_SEMAPHORE:
            return "lease";
        case CORRAL_LEADER:
            return "leader";
    }
    abort();
}

static void register_path(const struct worker *w, char path[PATH_SIZE])
{
    if (snprintf(path, PATH_SIZE, "%s-reg", w->path) >= PATH_SIZE) {
        abort();
    }
}

static void on_change(void *arg, int code)
{
    struct hold *hold = arg;

    say(hold->w, "changed", "\"n\":%d,\"code\":\"%s\"", hold->number,
        corral_code_name(code));
    if (code == CORRAL_REVOKED) {
        atomic_store(&hold->revoked, true);
    }
}

/* "a" is before and "b" after the look: it was so at a moment between. */
static bool look(struct hold *hold)
{
    int64_t before = now_us();
    bool held = has_bug(hold->w, "ignore-lost") ||
                has_bug(hold->w, "timeout-holds") ||
                corral_claim_held(hold->claim);

    if (has_bug(hold->w, "ignore-lost") && !corral_claim_held(hold->claim)) {
        /* Let a successor in, because a lost lock keeps its znode. */
        (void)corral_claim_release(hold->claim, NULL, NULL);
    }
    say(hold->w, "look",
        "\"n\":%d,\"a\":%" PRId64 ",\"b\":%" PRId64 ",\"held\":%s",
        hold->number, before, now_us(), held ? "true" : "false");
    return held;
}

/* ---- the register -------------------------------------------------------- */

struct written {
    int64_t token;
    int32_t version;
};

static int read_register(struct worker *w, struct written *written)
{
    char path[PATH_SIZE], text[TEXT_SIZE];
    struct corral_result *result = NULL;
    int code;

    register_path(w, path);
    code = corral_get_wait(w->client, path, NULL, &result);
    if (code == CORRAL_OK) {
        snprintf(text, sizeof text, "%.*s", (int)result->data_len,
                 result->data != NULL ? (const char *)result->data : "");
        written->token = strtoll(text, NULL, 10);
        written->version = result->stat->version;
    }
    corral_result_free(result);
    return code;
}

/* What another one wrote, and whether we believed to hold after we saw it. */
static void say_foreign(struct hold *hold, const struct written *seen)
{
    say(hold->w, "foreign", "\"n\":%d,\"token\":%" PRId64 ",\"version\":%d",
        hold->number, seen->token, (int)seen->version);
    (void)look(hold);
}

static int write_register(struct hold *hold, int64_t token, int32_t version)
{
    char reg[PATH_SIZE], mine[PATH_SIZE], node[TEXT_SIZE], text[TEXT_SIZE];
    int len = snprintf(text, sizeof text, "%" PRId64, token);
    struct corral_op ops[2] = {{.type = CORRAL_OP_CHECK, .version = -1},
                               {.type = CORRAL_OP_SET, .version = version}};

    register_path(hold->w, reg);
    corral_claim_node(hold->claim, node, sizeof node);
    below(hold->w, node, mine);
    ops[0].path = mine;
    ops[1].path = reg;
    ops[1].data = text;
    ops[1].len = (size_t)len;
    return corral_multi_wait(hold->w->client, ops, 2, NULL);
}

static void fenced_write(struct hold *hold, int64_t token)
{
    struct worker *w = hold->w;
    struct written seen;
    int code = read_register(w, &seen);

    if (code != CORRAL_OK) {
        return;
    }
    if (seen.token > token) {
        say_foreign(hold, &seen);
        return;
    }
    say(w, "write", "\"n\":%d,\"version\":%d", hold->number,
        (int)seen.version + 1);
    if (!corral_claim_held(hold->claim)) {
        say(w, "wrote", "\"n\":%d,\"code\":\"not held\"", hold->number);
        return;
    }
    code = write_register(hold, token, seen.version);
    say(w, "wrote",
        "\"n\":%d,\"code\":\"%s\",\"version\":%d,\"token\":%" PRId64,
        hold->number, corral_code_name(code), (int)seen.version + 1, token);
    if (code == CORRAL_BAD_VERSION && read_register(w, &seen) == CORRAL_OK &&
        seen.token != token) {
        say_foreign(hold, &seen);
    }
}

static void plain_write(struct hold *hold, int64_t token)
{
    char path[PATH_SIZE];
    struct corral_result *result = NULL;

    if (snprintf(path, PATH_SIZE, "%s-plain", hold->w->path) >= PATH_SIZE) {
        abort();
    }
    if (corral_set_wait(hold->w->client, path, "", 0, -1, &result) ==
        CORRAL_OK) {
        say(hold->w, "plain", "\"n\":%d,\"version\":%d,\"token\":%" PRId64,
            hold->number, (int)result->stat->version, token);
    }
    corral_result_free(result);
}

/* Ignores the loss of the lock until the client has reconnected and a successor
 * has had time to write. */
static void write_after_loss(struct hold *hold, int64_t token)
{
    struct worker *w = hold->w;

    (void)corral_connect_wait(w->client, RECONNECT_MS);
    for (int i = 0; i < LATE_WRITES && !atomic_load(&w->stop) &&
                    corral_state(w->client) == CORRAL_STATE_CONNECTED;
         i++) {
        plain_write(hold, token);
        rest_ms(w, LATE_WRITE_MS);
    }
}

/* Nobody writes while we read. */
static void shared_read(struct hold *hold, struct written *first)
{
    struct written seen;

    if (read_register(hold->w, &seen) != CORRAL_OK) {
        return;
    }
    if (first->version >= 0 && seen.version != first->version) {
        say_foreign(hold, &seen);
    }
    *first = seen;
}

/* ---- acquire, hold, release ---------------------------------------------- */

static int hold_ms(struct worker *w)
{
    if (atomic_load(&w->calm)) {
        return draw(w, 10);
    }
    /* Hold the lock long enough for an outage to expire the session. */
    if (w->renew && chance(w, 20)) {
        return 2000;
    }
    return chance(w, 8) ? 200 + draw(w, 1500) : 5 + draw(w, 40);
}

static void use(struct hold *hold, int64_t token)
{
    struct worker *w = hold->w;
    struct written first = {.version = -1};
    int64_t end = now_us() + hold_ms(w) * INT64_C(1000);
    bool alone =
        hold->kind != CORRAL_READ_LOCK && hold->kind != CORRAL_SEMAPHORE;

    /* The token is 0 if the lock was lost before the worker read the token. */
    if (alone && token != 0) {
        plain_write(hold, token);
    }
    while (look(hold)) {
        /* Keep the lock during a disconnection, so that it can be lost. */
        bool connected = corral_state(w->client) == CORRAL_STATE_CONNECTED;

        if ((now_us() >= end && connected) || atomic_load(&w->stop) ||
            atomic_load(&hold->revoked)) {
            return;
        }
        if (alone && chance(w, 30)) {
            fenced_write(hold, token);
        } else if (hold->kind == CORRAL_READ_LOCK && chance(w, 30)) {
            shared_read(hold, &first);
        } else if (!atomic_load(&w->calm) && draw(w, DEATHS) == 0) {
            die(w);
        }
        rest_ms(w, LOOK_MS);
    }
    if (alone && token != 0) {
        write_after_loss(hold, token);
    }
}

static int acquire(struct hold *hold)
{
    struct worker *w = hold->w;
    const int waits[] = {0, 50, 500, 1500};
    int wait_ms = waits[draw(w, 4)];
    int code;

    say(w, "ask", "\"n\":%d,\"kind\":\"%s\",\"wait\":%d", hold->number,
        kind_text(hold->kind), wait_ms);
    code = corral_claim_acquire_wait(hold->claim, wait_ms);
    if (has_bug(w, "timeout-holds") && code == CORRAL_OPERATION_TIMEOUT) {
        code = CORRAL_OK;
    }
    return code;
}

static void once(struct hold *hold)
{
    struct worker *w = hold->w;
    int code = acquire(hold);

    if (code != CORRAL_OK) {
        say_code(w, "failed", code);
        return;
    }
    int64_t token = corral_claim_token(hold->claim);

    say(w, "got", "\"n\":%d,\"token\":%" PRId64, hold->number, token);
    use(hold, token);
    say(w, "release", "\"n\":%d", hold->number);
    if (chance(w, 90)) { /* else destroying does it */
        say_code(w, "released", corral_claim_release_wait(hold->claim));
    }
}

static enum corral_claim_kind kind_of(struct worker *w)
{
    if (strcmp(w->role->name, "lock") == 0) {
        return CORRAL_LOCK;
    }
    if (strcmp(w->role->name, "election") == 0) {
        return CORRAL_LEADER;
    }
    if (strcmp(w->role->name, "semaphore") == 0) {
        return CORRAL_SEMAPHORE;
    }
    return chance(w, 60) ? CORRAL_READ_LOCK : CORRAL_WRITE_LOCK;
}

static void revoke_sometimes(struct worker *w)
{
    if (!w->no_revoke && w->role != claim_role("semaphore") && chance(w, 3)) {
        say_code(w, "revoke", corral_claim_revoke_wait(w->client, w->path));
    }
}

/* A deliberate bug: joins the wait queue, and then leaves it with the multi
 * that only a holder may send (see client-lib/recipes/lock/long_queue.h). */
static void bug_false_handover(struct worker *w)
{
    const struct corral_create_options options = {
        .kind = CORRAL_EPHEMERAL_SEQUENTIAL};
    struct corral_result *result = NULL;
    char path[PATH_SIZE];

    below(w, "0123456789abcdef0123456789abcdef__lock__", path);
    if (corral_create_wait(w->client, path, "", 0, &options, &result) ==
        CORRAL_OK) {
        const struct corral_op ops[] = {
            {.type = CORRAL_OP_SET, .path = result->path, .version = -1},
            {.type = CORRAL_OP_DELETE, .path = result->path, .version = -1}};

        rest_ms(w, 50);
        (void)corral_multi_wait(w->client, ops, 2, NULL);
    }
    corral_result_free(result);
}

static void claim_step(struct worker *w)
{
    struct hold hold = {.w = w, .kind = kind_of(w), .number = ++w->number};
    struct corral_claim_options options = {.kind = hold.kind,
                                           .layout = w->layout,
                                           .leases = w->count,
                                           .data = "w",
                                           .data_len = 1,
                                           .changed = on_change,
                                           .changed_arg = &hold};
    int code;

    if (has_bug(w, "write-as-read") && hold.kind == CORRAL_WRITE_LOCK) {
        options.kind = CORRAL_READ_LOCK;
    }
    options.leases += has_bug(w, "one-more") ? 1 : 0;
    revoke_sometimes(w);
    if (has_bug(w, "orphan")) {
        bug_orphan(w);
    }
    if (has_bug(w, "false-handover") && chance(w, 30)) {
        bug_false_handover(w);
    }
    code = corral_claim_create(w->client, w->path, &options, &hold.claim);
    if (code != CORRAL_OK) {
        say_code(w, "failed", code);
        rest_ms(w, WRITE_MS);
        return;
    }
    once(&hold);
    corral_claim_destroy(hold.claim);
    say(w, "destroyed", "\"n\":%d", hold.number);
    rest_ms(w, draw(w, 5));
}

static void claim_nothing(struct worker *w)
{
    (void)w;
}

const struct role *claim_role(const char *name)
{
    static const struct role roles[] = {
        {"lock", claim_nothing, claim_step, claim_nothing, NULL},
        {"rwlock", claim_nothing, claim_step, claim_nothing, NULL},
        {"semaphore", claim_nothing, claim_step, claim_nothing, NULL},
        {"election", claim_nothing, claim_step, claim_nothing, NULL}};

    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++) {
        if (strcmp(name, roles[i].name) == 0) {
            return &roles[i];
        }
    }
    return NULL;
}
