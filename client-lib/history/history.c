/* Sends history queries, each of which returns one page. */
#include "client-lib/history/history.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/hash.h"
#include "base/parse.h"
#include "client-lib/auth/sasl.h"
#include "client-lib/auth/secure.h"
#include "client-lib/client.h"
#include "client-lib/history/page.h"
#include "client-lib/reason.h"
#include "client-lib/result.h"
#include "client-lib/sized.h"
#include "client-lib/wait.h"

SIZED_ASSERT_NO_PADDING(struct corral_history_options, wait_ms);

#define FIRST_CHUNK 1024
/* The delay before a waiting query is first reported, and between reports. */
#define FIRST_REPORT_MS 1000
#define REPORT_INTERVAL_MS 2000
/* The smallest reply size limit that fits a full page plus one znode of the
 * maximum size. */
#define REPLY_SIZE_MIN (2 << 20)
#define PUBLIC_FLAGS                                     \
    (CORRAL_HISTORY_VALUES | CORRAL_HISTORY_EXACT_ACLS | \
     CORRAL_HISTORY_ONLY_DELETED)

struct history_query {
    struct corral *client;
    struct arena *arena; /* holds this struct and the request's data */
    struct client_request request;
    int wait_ms;
    int64_t sent_ms;   /* when the query was first sent */
    int64_t report_ms; /* when the next report of waiting is due */
    corral_page_fn *done;
    void *arg;
};

/* ---- on the client's thread ---------------------------------------------- */

/* Invokes the query's callback with page, and then frees the query and the
 * page. */
static void complete_query(struct history_query *question,
                           struct corral_page *page)
{
    if (page->code != CORRAL_OK) {
        reason_set(page->reason);
    }
    if (question->done != NULL) {
        question->done(question->arg, page);
    }
    corral_page_free(page);
    arena_destroy(question->arena);
}

static void fail_query(struct history_query *question, int code)
{
    complete_query(
        question,
        history_page_create_error(
            code, code == CORRAL_UNIMPLEMENTED
                      ? "the server does not support history queries (it runs "
                        "Apache ZooKeeper or an older Corral)"
                      : corral_reason()));
}

static void submit_request(struct history_query *question, corral_done_fn *done)
{
    struct completion asked = {.done = done, .arg = question};
    int code = client_submit(question->client, &question->request, &asked);

    if (code != CORRAL_OK) {
        fail_query(question, code);
    }
}

static void report_waiting(struct history_query *question, struct slice reason)
{
    struct corral *client = question->client;
    void (*fn)(void *, const char *) = atomic_load(&client->on_history_wait);
    char text[REASON_SIZE];

    if (fn != NULL && reason.len > 0 &&
        clock_boot_ms() >= question->report_ms) {
        question->report_ms = clock_boot_ms() + REPORT_INTERVAL_MS;
        (void)snprintf(text, sizeof(text), "%.*s", (int)reason.len, reason.ptr);
        fn(atomic_load(&client->history_wait_arg), text);
    }
}

/* Returns true if the server has refused to reveal a past value. For a
 * subscriber, that is no matter of permissions but a reason to reload. */
static bool is_denied_past(const struct zk_history_request *request,
                           const struct corral_page *page)
{
    return page->code == CORRAL_HISTORY_UNKNOWN &&
           (page->notes & CORRAL_PAGE_VALUES_WITHHELD) != 0 &&
           request->question != ZK_HISTORY_CHANGES &&
           slice_is_absent(request->subscription);
}

static void on_page(void *arg, const struct corral_result *result)
{
    struct history_query *question = arg;
    const struct zk_history_response *response = result->data;

    if (result->code != CORRAL_OK) {
        fail_query(question, result->code);
    } else if (response->outcome == ZK_HISTORY_BUSY &&
               (question->wait_ms <= 0 ||
                clock_boot_ms() - question->sent_ms < question->wait_ms)) {
        report_waiting(question, response->reason);
        submit_request(question, on_page);
    } else {
        struct corral *client = question->client;
        struct corral_page *page =
            history_page_create(response, client->chroot_len);

        if (is_denied_past(&question->request.history, page)) {
            page->code = CORRAL_NO_AUTH;
        }
        if (page->code != CORRAL_HISTORY_OFF) {
            (void)snprintf(client->conn.link.cluster, CLUSTER_TEXT_SIZE, "%s",
                           page->cluster);
        }
        complete_query(question, page);
    }
}

static void start_query(void *arg)
{
    struct history_query *question = arg;

    question->sent_ms = clock_boot_ms();
    question->report_ms = question->sent_ms + FIRST_REPORT_MS;
    submit_request(question, on_page);
}

int client_history_probe(struct corral *client, corral_done_fn *done, void *arg)
{
    struct client_request probe = {
        .op = ZK_OP_EXISTS, .path_watch.path = SLICE_LITERAL(ZK_HISTORY_PROBE)};

    return client->conn.link.server.kind == SERVER_CORRAL
               ? client_submit(client, &probe,
                               &(struct completion){.done = done, .arg = arg})
               : CORRAL_UNIMPLEMENTED;
}

void client_history_add_listener(struct corral *client,
                                 struct history_listener *bell)
{
    list_push_back(&client->conn.session.history_listeners, &bell->link);
}

const char *client_history_cluster_id(const struct corral *client)
{
    return client->conn.link.cluster;
}

uint64_t client_history_auth_hash(const struct corral *client)
{
    uint64_t hash = hash_bytes(0, slice_from_text(client->chroot));

    hash = hash_bytes(hash,
                      slice_from_text(secure_cert_path(client->conn.secure)));
    if (client->conn.user != NULL) {
        hash =
            1 + hash_bytes(hash,
                           slice_from_text(sasl_user_name(client->conn.user)));
    }
    LIST_EACH (&client->conn.session.auths, at, after) {
        hash = hash_bytes(hash,
                          buf_bytes(&LIST_ENTRY(at, struct auth, link)->frame));
    }
    return hash;
}

/* Computes an FNV-1a hash. The algorithm must not change, because the change
 * feed cursors that applications have stored contain its results. */
static uint32_t stable_hash(uint32_t hash, struct slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        hash = (hash ^ bytes.ptr[i]) * UINT32_C(16777619);
    }
    return hash;
}

static uint16_t hash_credential(struct slice scheme, struct slice credential)
{
    uint32_t hash = stable_hash(UINT32_C(2166136261), scheme);

    /* Ignore the superuser's password, which changes whenever the server
     * starts. */
    if (slice_starts_with(credential, SLICE_LITERAL("super:"))) {
        credential = SLICE_LITERAL("super");
    }
    return (uint16_t)(1 + stable_hash(hash, credential) % UINT16_MAX);
}

static void add_tag(struct credential_tags *tags, struct slice scheme,
                    struct slice credential)
{
    if (tags->count < CREDENTIAL_TAGS_MAX) {
        tags->items[tags->count++] = hash_credential(scheme, credential);
    }
}

void client_history_credential_tags(const struct corral *client,
                                    struct credential_tags *names,
                                    struct credential_tags *full)
{
    struct arena *arena = arena_create(FIRST_CHUNK);

    names->count = 0;
    if (client->conn.user != NULL) {
        add_tag(names, SLICE_LITERAL("sasl"),
                slice_from_text(sasl_user_name(client->conn.user)));
    }
    *full = *names;
    LIST_EACH (&client->conn.session.auths, at, after) {
        struct slice frame =
            buf_bytes(&LIST_ENTRY(at, struct auth, link)->frame);
        struct client_request request;

        if (client_request_decode(slice_after(frame, sizeof(int32_t)), arena,
                                  &request) == 0) {
            add_tag(names, request.auth.scheme,
                    parse_until(request.auth.auth, ':'));
            add_tag(full, request.auth.scheme, request.auth.auth);
        }
    }
    arena_destroy(arena);
}

/* ---- on any thread ------------------------------------------------------- */

void client_history_set_wait_callback(struct corral *client,
                                      void (*fn)(void *arg, const char *reason),
                                      void *arg)
{
    atomic_store(&client->history_wait_arg, arg);
    atomic_store(&client->on_history_wait, fn);
}

int client_history_validate_time(enum corral_moment moment, int64_t at)
{
    switch (moment) {
        case CORRAL_AT_NOW:
        case CORRAL_AT_START:
            return at == 0 ? CORRAL_OK
                           : reason_bad_arguments(
                                 "`at` requires `moment` to be CORRAL_AT_ZXID "
                                 "or CORRAL_AT_TIME");
        case CORRAL_AT_ZXID:
            return at >= 0
                       ? CORRAL_OK
                       : reason_bad_arguments("the zxid must not be negative");
        case CORRAL_AT_TIME:
            return CORRAL_OK;
        default: /* the application passed an invalid value */
            return reason_bad_arguments(
                "invalid value %d for enum corral_moment", (int)moment);
    }
}

int client_history_check_reply_limit(const struct corral *client)
{
    return client->options.reply_size_max >= REPLY_SIZE_MIN
               ? CORRAL_OK
               : reason_bad_arguments(
                     "the change feed requires a reply_size_max of at least %d",
                     REPLY_SIZE_MIN);
}

static void set_point_in_time(const struct corral_history_options *options,
                              struct zk_history_request *request)
{
    request->zxid = options->moment == CORRAL_AT_ZXID    ? (uint64_t)options->at
                    : options->moment == CORRAL_AT_START ? ZK_HISTORY_START
                                                         : ZK_HISTORY_NOW;
    if (options->moment == CORRAL_AT_TIME) {
        request->options |= ZK_HISTORY_BY_TIME;
        request->time = options->at;
    }
}

/* Validates options and fills in every field of request except the path. */
static int make_request(const struct corral_history_options *options,
                        struct arena *arena, struct zk_history_request *request)
{
    *request = (struct zk_history_request){
        .question = (int32_t)options->question,
        .options = options->flags,
        .depth = options->depth,
        .since_zxid = (uint64_t)options->since_zxid,
        .since_time = options->since_time,
        .limit = options->limit,
    };
    if (options->question < CORRAL_HISTORY_LOG ||
        options->question > CORRAL_HISTORY_FORGET) {
        return reason_bad_arguments("invalid history query type %d",
                                    (int)options->question);
    }
    if (options->depth < CORRAL_ALL_DEPTHS ||
        (options->depth > 0 && options->question != CORRAL_HISTORY_STATE)) {
        return reason_bad_arguments(
            "invalid depth %d for this type of history query: expected 0 or "
            "CORRAL_ALL_DEPTHS (only CORRAL_HISTORY_STATE accepts a positive "
            "depth)",
            options->depth);
    }
    if (options->since_zxid < 0 || options->limit < 0 ||
        (options->wait_ms < 0 && options->wait_ms != CORRAL_WAIT_FOREVER)) {
        return reason_bad_arguments(
            "since_zxid, limit and wait_ms must not be negative (wait_ms may "
            "be CORRAL_WAIT_FOREVER)");
    }
    if (options->user != NULL) {
        request->user = arena_copy(arena, slice_from_text(options->user));
    }
    if (options->cluster != NULL &&
        !history_parse_cluster(options->cluster, arena, request)) {
        return reason_bad_arguments("invalid `cluster` option: expected the "
                                    "value from a previous page");
    }
    set_point_in_time(options, request);
    if (options->next != NULL &&
        !history_parse_page_token(options->next, arena, request)) {
        return reason_bad_arguments(
            "invalid `next` option: expected the value from a previous page");
    }
    return client_history_validate_time(options->moment, options->at);
}

int client_history_query(struct corral *client, const char *path,
                         const struct corral_history_options *options,
                         const struct history_subscription *subscription,
                         corral_page_fn *done, void *arg)
{
    struct arena *arena = arena_create(FIRST_CHUNK);
    struct history_query *question = ARENA_NEW(arena, struct history_query, 1);
    struct full_path whole;
    int code;

    *question = (struct history_query){
        .client = client,
        .arena = arena,
        .request.op = ZK_OP_HISTORY,
        .wait_ms = options->wait_ms,
        .done = done,
        .arg = arg,
    };
    reason_set("");
    code = client_check_usable(client);
    if (code == CORRAL_OK) {
        code = make_request(options, arena, &question->request.history);
    }
    if (code == CORRAL_OK) {
        code = client_state_error(client);
    }
    if (code == CORRAL_OK) {
        code = full_path_init(&whole, client, path, false);
    }
    if (code != CORRAL_OK) {
        arena_destroy(arena);
        return code;
    }
    question->request.history.path = arena_copy(arena, whole.path);
    full_path_deinit(&whole);
    if (subscription != NULL) {
        question->request.history.subscription =
            history_subscription_encode(subscription, arena);
    }
    corral_post(client, 0, start_query, question);
    return CORRAL_OK;
}

int corral_history_sized(struct corral *client, const char *path,
                         const struct corral_history_options *given,
                         corral_page_fn *done, void *arg, size_t size)
{
    struct corral_history_options options;
    int code;

    if (given == NULL) {
        return reason_bad_arguments("the options must not be NULL");
    }
    code = sized_copy(&options, sizeof(options), given, size);
    if (code != CORRAL_OK) {
        return code;
    }
    if ((options.flags & ~PUBLIC_FLAGS) != 0) {
        return reason_bad_arguments("unknown flags: %d",
                                    options.flags & ~PUBLIC_FLAGS);
    }
    return client_history_query(client, path, &options, NULL, done, arg);
}

static void discard_page(void *page)
{
    corral_page_free(page);
}

static void wake_waiter(void *waiter, const struct corral_page *page)
{
    waiter_complete_with_value(waiter, page->code, corral_page_keep(page),
                               discard_page);
}

int corral_history_wait_sized(struct corral *client, const char *path,
                              const struct corral_history_options *options,
                              struct corral_page **page, size_t size)
{
    struct waiter *waiting;
    void *value;
    int code = waiter_begin(&waiting, client, false);

    if (page != NULL) {
        *page = NULL;
    }
    if (code == CORRAL_OK) {
        code = corral_history_sized(client, path, options, wake_waiter, waiting,
                                    size);
    }
    code = waiter_wait_and_release(waiting, code, page == NULL ? NULL : &value);
    if (page != NULL) {
        *page = value;
    }
    return code;
}
