/* Encodes requests into the client's inbox. These functions may be called on
 * any thread. */
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/lost_locks.h"
#include "client-lib/reason.h"
#include "proto/keeper.h"
#include "proto/path.h"

/* The initial capacity of the inbox's item array. */
#define FIRST_ITEMS 4

static _Thread_local enum pinning pinning;
static _Thread_local const uint64_t *pinned_expirations;
static _Thread_local bool bypasses_order;

bool ordered_calls_set_bypass(bool bypass)
{
    bool previous = bypasses_order;

    bypasses_order = bypass;
    return previous;
}

bool ordered_calls_is_bypassed(void)
{
    return bypasses_order;
}

void client_pin_requests(enum pinning pin)
{
    pinning = pin;
}

void client_pin_session(const uint64_t *expirations)
{
    pinned_expirations = expirations;
}

/* Returns true if the request is or contains an operation that ZooKeeper does
 * not define. The opcodes of all extensions follow those of ZooKeeper. */
static bool uses_extension(const struct client_request *request)
{
    bool is_multi =
        request->op == ZK_OP_MULTI || request->op == ZK_OP_MULTI_READ;

    for (size_t i = 0; is_multi && i < request->multi.count; i++) {
        if (request->multi.ops[i].op >= ZK_OP_FILTERED_LIST) {
            return true;
        }
    }
    return request->op >= ZK_OP_FILTERED_LIST;
}

void inbox_add_item(struct inbox *inbox, const struct pending *item)
{
    if (inbox->count == inbox->capacity) {
        inbox->items =
            mem_grow(inbox->items, &inbox->capacity,
                     inbox->count == 0 ? FIRST_ITEMS : inbox->count + 1,
                     sizeof(*inbox->items));
    }
    inbox->items[inbox->count++] = *item;
    if (item->op == ZK_OP_AUTH || item->extra != NULL) {
        inbox->special = true;
    }
}

static void append_inbox_item(struct inbox *inbox,
                              const struct client_request *request,
                              const struct completion *asked, size_t size)
{
    const struct pending item = {
        .done = asked->done,
        .arg = asked->arg,
        .extra = asked->extra,
        .size = (uint32_t)size,
        .xid = request->xid,
        .op = (int16_t)request->op,
        .only_corral = asked->only_corral || uses_extension(request),
        .pinned = pinning != PIN_NONE,
        .final = pinning == PIN_FINAL,
        .parts = request->op == ZK_OP_MULTI || request->op == ZK_OP_MULTI_READ
                     ? (uint32_t)request->multi.count
                     : 0,
    };

    inbox_add_item(inbox, &item);
}

/* Returns the client's inbox, unless an ordered call holds the request back.
 * Credentials do not wait for a connection, whose handshake may need them. */
static struct inbox *select_inbox_locked(struct corral *client, enum zk_op op)
{
    struct list *calls = list_empty(&client->ordered.waiting)
                             ? &client->ordered.running
                             : &client->ordered.waiting;
    struct ordered_call *last;

    if (list_empty(calls) || bypasses_order ||
        (op == ZK_OP_AUTH && client_phase(client) != CONN_UP)) {
        return &client->inbox;
    }
    last = LIST_ENTRY(calls->prev, struct ordered_call, link);
    if (last->is_open) {
        return &client->inbox;
    }
    if (last->held == NULL) {
        last->held = MEM_NEW(struct inbox);
    }
    return last->held;
}

static void encode_request_locked(struct corral *client,
                                  struct client_request *request,
                                  const struct completion *asked, size_t size)
{
    struct inbox *inbox = select_inbox_locked(client, request->op);

    if (request->op != ZK_OP_AUTH && inbox == &client->inbox) {
        request->xid = client_next_xid_locked(client);
    }
    client_request_encode(request, &inbox->bytes);
    client->ordered.acl_changes += request->op == ZK_OP_SET_ACL;
    client->asked.count++;
    client->asked.bytes += size;
    append_inbox_item(inbox, request, asked, size);
}

/* Returns true if a server would treat this client as ClickHouse if the request
 * were the first on a connection. */
static bool could_enable_keeper_mode(const struct client_request *request)
{
    return request->op == ZK_OP_GET_DATA &&
           slice_equal(request->path_watch.path,
                       SLICE_LITERAL(KEEPER_FEATURE_FLAGS_PATH));
}

static int enqueue_request_locked(struct corral *client,
                                  struct client_request *request,
                                  const struct completion *asked)
{
    const struct corral_options *options = &client->options;
    size_t count =
        client->asked.count -
        atomic_load_explicit(&client->done.count, memory_order_acquire);
    size_t bytes =
        client->asked.bytes -
        atomic_load_explicit(&client->done.bytes, memory_order_acquire);
    size_t size = client_request_size(request);

    /* If the session expires after this check, the next handshake fails the
     * request, because the handshake needs the client's lock. */
    if (pinned_expirations != NULL &&
        *pinned_expirations != atomic_load(&client->expirations)) {
        reason_set(REASON_EXPIRED);
        return CORRAL_LOST;
    }
    if (!list_empty(&client->lost_locks) &&
        client_op_get(request->op)->kind == ZK_OP_WRITE &&
        lost_locks_check_write_locked(client) != CORRAL_OK) {
        return CORRAL_LOST;
    }
    if (size > (size_t)options->request_size_max + 4) {
        return reason_too_big(size - 4, options->request_size_max,
                              "request_size_max");
    }
    /* The byte limit never rejects a request if no other request is
     * outstanding. The limits cannot apply to an ordered call, because the
     * outstanding requests may be waiting for that call. */
    if (!bypasses_order &&
        (count >= options->outstanding_max ||
         (count > 0 && bytes + size > options->outstanding_bytes_max))) {
        reason_set("");
        return CORRAL_BUSY;
    }
    if (could_enable_keeper_mode(request)) {
        /* Send another request first, because Keeper mode hides the real znode
         * and changes later replies. Requests that are queued together use the
         * same connection. */
        struct client_request exists = {
            .op = ZK_OP_EXISTS, .path_watch.path = request->path_watch.path};

        encode_request_locked(client, &exists, &(struct completion){0},
                              client_request_size(&exists));
    }
    if (client_request_creates_ephemeral(request)) {
        atomic_store(&client->conn.session.may_own_ephemerals, true);
    }
    encode_request_locked(client, request, asked, size);
    return CORRAL_OK;
}

/* Returns true if a close rules out this thread's request. Ordered calls, which
 * run on the client's thread, continue until closeSession is sent. */
static bool is_closing_locked(const struct corral *client)
{
    if (bypasses_order) {
        return client->closing && client->close.ending == ENDING_CLOSE &&
               !client->delays_close;
    }
    return client->close.ending != ENDING_NONE;
}

int client_submit(struct corral *client, struct client_request *request,
                  const struct completion *asked)
{
    void (*asked_fn)(void *arg) = NULL;
    void *asked_arg = NULL;
    int code = client_check_usable(client);

    if (code != CORRAL_OK) {
        mem_free(asked->extra);
        return code;
    }
    (void)pthread_mutex_lock(&client->lock);
    code =
        is_closing_locked(client) ? CORRAL_CLOSING : client_state_error(client);
    if (code == CORRAL_OK) {
        code = enqueue_request_locked(client, request, asked);
    } else {
        reason_set(code == CORRAL_AUTH_FAILED ? client->failure : "");
    }
    if (code == CORRAL_OK) {
        client_wake_locked(client);
        asked_fn = client->hooks.asked;
        asked_arg = client->hooks.arg;
    }
    /* Another thread may free the client as soon as the lock is released. */
    (void)pthread_mutex_unlock(&client->lock);
    if (code != CORRAL_OK) {
        mem_free(asked->extra);
    }
    if (asked_fn != NULL) {
        asked_fn(asked_arg);
    }
    return code;
}

/* ---- watches attached to requests ---------------------------------------- */

struct watch_action *watch_action_create(enum watch_action_kind kind, int what,
                                         struct slice path,
                                         const struct corral_watch *watch)
{
    struct watch_action *extra;

    if (watch == NULL && kind == WATCH_ACTION_SET) {
        return NULL;
    }
    extra = mem_zalloc(sizeof(*extra) + path.len + 1);
    extra->kind = kind;
    extra->what = what;
    extra->all = watch == NULL;
    if (watch != NULL) {
        extra->watch = *watch;
    }
    extra->path_len = path.len;
    memcpy(extra->path, path.ptr, path.len);
    return extra;
}

void watch_action_destroy(struct watch_action *extra)
{
    if (extra == NULL) {
        return;
    }
    if (extra->kind == WATCH_ACTION_SET && extra->watch.release != NULL) {
        extra->watch.release(extra->watch.arg);
    }
    mem_free(extra);
}

/* ---- paths --------------------------------------------------------------- */

int full_path_init(struct full_path *whole, const struct corral *client,
                   const char *path, bool sequential)
{
    struct slice given = slice_from_text(path == NULL ? "" : path);
    char *at = whole->small;
    int code = client_check_usable(client);
    size_t len;

    whole->owned = NULL;
    if (code != CORRAL_OK) {
        return code;
    }
    len = client->chroot_len + given.len;
    if (given.len > client->options.request_size_max) {
        return reason_too_big(given.len, client->options.request_size_max,
                              "request_size_max");
    }
    if (!(sequential ? path_is_valid_sequential(given)
                     : path_is_valid(given))) {
        return reason_bad_arguments("invalid path");
    }
    if (client->chroot_len == 0) {
        whole->path = given;
        return CORRAL_OK;
    }
    if (len > sizeof(whole->small)) {
        whole->owned = mem_alloc(len);
        at = whole->owned;
    }
    memcpy(at, client->chroot, client->chroot_len);
    memcpy(at + client->chroot_len, given.ptr, given.len);
    /* Map "/" to the chroot itself, without a trailing slash. Keep the slash
     * for a sequential znode, because the server appends the name to it. */
    whole->path = slice_make(at, given.len == 1 && !sequential ? len - 1 : len);
    return CORRAL_OK;
}

void full_path_deinit(struct full_path *whole)
{
    mem_free(whole->owned);
}
