/* Runs a complete client against a hostile server. The first byte of the input
 * selects how the data is delivered. The rest is the server's output, starting
 * with the connect response. One request of each kind is outstanding. For any
 * input, each callback must run once, each watch must be released once, and the
 * client's memory must stay bounded. */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/keeper_ops.h"
#include "client-lib/result.h"
#include "client-lib/watches.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/client_samples.h"
#include "tests/support/client_vectors.h"
#include "tests/support/session_bytes.h"

#define REPLY_MAX ((uint32_t)16 << 10)
#define CALLS_MAX 32
/* Fields of the first byte. */
#define PIECES 0x0f /* The size of each write, or 0 for a single write. */
#define ASK_LATE 0x10
#define FAIL_FAST 0x20
#define READ_ONLY 0x40
#define END_SESSION 0x80
/* With this size of each write, the requests were sent on an earlier
 * connection, so the client asks for a replay. */
#define RESUMED PIECES

struct fuzz {
    struct corral *client;
    int server; /* The server's end of the connection. */
    int calls[CALLS_MAX];
    int releases[CALLS_MAX];
    size_t calls_count, watches_count;
};

static void done(void *arg, const struct corral_result *result)
{
    int *calls = arg;

    ++*calls;
    CHECK(*calls == 1);
    /* Copy the result to verify that all of it is readable. */
    corral_result_free(result_copy(result));
}

static void told(void *arg, const struct corral_event *event)
{
    int *releases = arg;

    CHECK(*releases == 0);
    CHECK(event->type == CORRAL_EVENT_SESSION || strlen(event->path) > 0);
}

static void released(void *arg)
{
    int *releases = arg;

    ++*releases;
    CHECK(*releases == 1);
}

static void no_log(void *arg, enum corral_log_level level, const char *line)
{
    (void)arg, (void)level;
    CHECK(strlen(line) > 0);
}

static int *call(struct fuzz *fuzz)
{
    CHECK(fuzz->calls_count < CALLS_MAX);
    return &fuzz->calls[fuzz->calls_count++];
}

static struct corral_watch watch(struct fuzz *fuzz)
{
    CHECK(fuzz->watches_count < CALLS_MAX);
    return (struct corral_watch){.fn = told,
                                 .arg = &fuzz->releases[fuzz->watches_count++],
                                 .release = released,
                                 .session_events = true};
}

/* Sends requests in the order of session_ops. */
static void ask_plain(struct fuzz *fuzz)
{
    struct corral *client = fuzz->client;
    struct corral_create_options ttl = {.kind = CORRAL_TTL, .ttl_ms = 1000};
    struct corral_reconfig change = {.joining = "server.9=h:1:2;3",
                                     .from_config = -1};
    static const struct corral_op writes[] = {
        {.type = CORRAL_OP_CREATE, .path = "/n/m"},
        {.type = CORRAL_OP_SET, .path = "/n", .data = "d", .len = 1},
        {.type = CORRAL_OP_CHECK, .path = "/n"},
        {.type = CORRAL_OP_DELETE, .path = "/n/m", .version = -1}};
    static const struct corral_op reads[] = {
        {.type = CORRAL_OP_GET, .path = "/n"},
        {.type = CORRAL_OP_CHILDREN, .path = "/n"}};
    int code = corral_create(client, "/n", "d", 1, NULL, done, call(fuzz));

    code |= corral_create(client, "/t", NULL, 0, &ttl, done, call(fuzz));
    code |= corral_set(client, "/n", "d", 1, -1, done, call(fuzz));
    code |= corral_get_acl(client, "/n", done, call(fuzz));
    code |=
        corral_set_acl(client, "/n", &corral_acl_open, -1, done, call(fuzz));
    code |= corral_sync(client, "/n", done, call(fuzz));
    code |= corral_ephemerals(client, "/n", done, call(fuzz));
    code |= corral_count(client, "/n", done, call(fuzz));
    code |= corral_whoami(client, done, call(fuzz));
    code |= corral_reconfig(client, &change, done, call(fuzz));
    code |= corral_multi(client, writes, 4, done, call(fuzz));
    code |= corral_multi(client, reads, 2, done, call(fuzz));
    client->conn.link.server.kind = SERVER_CORRAL; /* Skip the probes. */
    code |= client_list_with_data(client, "/n", done, call(fuzz));
    CHECK(code == CORRAL_OK);
}

static void ask_watching(struct fuzz *fuzz)
{
    struct corral *client = fuzz->client;
    struct corral_watch exists = watch(fuzz), get = watch(fuzz),
                        children = watch(fuzz), stays = watch(fuzz),
                        recursive = watch(fuzz);
    int code = corral_exists(client, "/n", &exists, done, call(fuzz));

    code |= corral_get(client, "/n", &get, done, call(fuzz));
    code |= corral_children(client, "/n", &children, done, call(fuzz));
    code |= corral_add_watch(client, "/n", CORRAL_WATCH_PERSISTENT, &stays,
                             done, call(fuzz));
    code |= corral_add_watch(client, "/", CORRAL_WATCH_RECURSIVE, &recursive,
                             done, call(fuzz));
    code |= corral_add_auth(client, "digest", "u:p", 3, done, call(fuzz));
    code |= corral_remove_watches(client, "/n", CORRAL_WATCHES_DATA, NULL, done,
                                  call(fuzz));
    code |= corral_make_path(client, "/p/q", done, call(fuzz));
    code |= corral_delete(client, "/n", -1, done, call(fuzz));
    CHECK(code == CORRAL_OK);
}

static void ask_all(struct fuzz *fuzz)
{
    ask_plain(fuzz);
    ask_watching(fuzz);
}

/* The opcodes with which the requests are sent. */
static const enum zk_op session_ops[] = {
    ZK_OP_CREATE2,        ZK_OP_CREATE_TTL,
    ZK_OP_SET_DATA,       ZK_OP_GET_ACL,
    ZK_OP_SET_ACL,        ZK_OP_SYNC,
    ZK_OP_GET_EPHEMERALS, ZK_OP_GET_ALL_CHILDREN_NUMBER,
    ZK_OP_WHO_AM_I,       ZK_OP_RECONFIG,
    ZK_OP_MULTI,          ZK_OP_MULTI_READ,
    ZK_OP_LIST_WITH_DATA, ZK_OP_EXISTS,
    ZK_OP_GET_DATA,       ZK_OP_GET_CHILDREN2,
    ZK_OP_ADD_WATCH,      ZK_OP_ADD_WATCH,
    ZK_OP_AUTH,           ZK_OP_REMOVE_WATCHES,
    ZK_OP_CREATE2,        ZK_OP_DELETE};

/* Creates a connected client. Other tests cover the selection of servers. */
static void begin(struct fuzz *fuzz, uint8_t how)
{
    struct corral_options options = {
        .hosts = "127.0.0.1:1",
        .timeout_ms = 60000,
        .fail_fast = (how & FAIL_FAST) != 0,
        .read_only = (how & READ_ONLY) != 0,
        .reply_size_max = REPLY_MAX,
        .log = no_log,
        .log_level = CORRAL_LOG_DEBUG,
    };
    int pair[2];

    CHECK(drive_open(&options, &fuzz->client) == CORRAL_OK);
    fuzz->client->asked.next_xid = 1; /* Make the run reproducible. */
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
    fuzz->client->conn.link.stream.fd = pair[0];
    fuzz->server = pair[1];
    fuzz->client->conn.link.attempt_until_ms = clock_monotonic_ms() + 60000;
    handshake_begin(fuzz->client, clock_monotonic_ms());
    if ((how & ASK_LATE) == 0) {
        ask_all(fuzz);
    }
    drive_step(fuzz->client, false, true);
    if ((how & PIECES) == RESUMED) {
        struct request_queue *sent = &fuzz->client->conn.outbox.sent;

        sent->fresh = sent->tail;
    }
}

static void deal(struct fuzz *fuzz, struct slice bytes, size_t piece)
{
    uint8_t heard[4096];

    while (bytes.len > 0) {
        size_t want = piece == 0 || piece > bytes.len ? bytes.len : piece;
        ssize_t sent = send(fuzz->server, bytes.ptr, want, MSG_NOSIGNAL);

        if (sent < 0 && errno != EAGAIN) {
            return; /* The client has disconnected. */
        }
        bytes = slice_after(bytes, sent < 0 ? 0 : (size_t)sent);
        while (recv(fuzz->server, heard, sizeof(heard), 0) > 0) {
        }
        drive_step(fuzz->client, true, true);
        CHECK(fuzz->client->conn.in_capacity <= 4 * REPLY_MAX + (128 << 10));
        CHECK(arena_used(fuzz->client->conn.arena) <= 64 * REPLY_MAX);
        CHECK(watches_count(fuzz->client->conn.session.watches) <=
              fuzz->watches_count);
    }
}

static void end(struct fuzz *fuzz, uint8_t how)
{
    if (fuzz->calls_count == 0 &&
        client_state_error(fuzz->client) == CORRAL_OK) {
        ask_all(fuzz);
    }
    drive_close(fuzz->client, (how & END_SESSION) == 0);
    (void)close(fuzz->server);
    while (!drive_is_closed(fuzz->client)) {
        fuzz->client->close_until_ms = 0; /* No reply will arrive. */
        drive_step(fuzz->client, true, true);
    }
    drive_free(fuzz->client);
    for (size_t i = 0; i < fuzz->calls_count; i++) {
        CHECK(fuzz->calls[i] == 1);
    }
    for (size_t i = 0; i < fuzz->watches_count; i++) {
        CHECK(fuzz->releases[i] == 1);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct fuzz fuzz = {.server = -1};
    uint8_t how = len == 0 ? 0 : bytes[0];

    if (len == 0) {
        return 0;
    }
    begin(&fuzz, how);
    deal(&fuzz, slice_make(bytes + 1, len - 1), how & PIECES);
    end(&fuzz, how);
    return 0;
}

/* ---- seeds --------------------------------------------------------------- */

static struct client_reply sample(enum zk_op op, bool works)
{
    struct client_reply reply = {.op = op, .code = works ? ZK_OK : ZK_NO_NODE};

    for (size_t i = 0; works && i < client_sample_replies_count; i++) {
        const struct client_reply *at = &client_sample_replies[i];

        if (at->op == op && at->code == ZK_OK) {
            reply = *at;
        }
    }
    return reply;
}

static void put_event(struct buf *out, enum zk_event_type type)
{
    struct slice path = SLICE_LITERAL("/n");

    client_event_write(type, 9, path, buf_extend(out, client_event_size(path)));
}

/* Appends a valid session in which all requests succeed or all fail. If
 * the session is resumed, its replies form a replay. */
static void put_session(struct buf *out, bool works, bool resumed)
{
    struct zk_connect_response response = {
        .timeout = 30000,
        .session_id = 1,
        .password = slice_make("0123456789abcdef", 16)};
    int32_t xid = 1;

    client_connect_encode_reply(&response, works, false, out);
    if (resumed) {
        resume_notice_encode(RESUME_ACCEPTED, 0, out);
    }
    for (size_t i = 0; i < sizeof(session_ops) / sizeof(session_ops[0]); i++) {
        struct client_reply reply = sample(session_ops[i], works);

        reply.xid = reply.op == ZK_OP_AUTH ? ZK_XID_AUTH : xid++;
        if (reply.op == ZK_OP_AUTH) {
            reply.code = ZK_OK;
        }
        reply.zxid = (uint64_t)i + 1;
        client_reply_write(&reply, buf_extend(out, client_reply_size(&reply)));
        if (i % 4 == 3) {
            put_event(out, (enum zk_event_type)(1 + i / 4 % 4));
        }
    }
    put_event(out, ZK_EVENT_DELETED);
    if (resumed) {
        struct client_reply end = {.op = ZK_OP_REPLAY, .xid = ZK_XID_REPLAY};

        client_reply_write(&end, buf_extend(out, client_reply_size(&end)));
    }
}

static void give_seed(fuzz_seed_fn *give, void *arg, uint8_t how,
                      struct slice bytes)
{
    struct buf input = {.len = 0};

    *buf_extend(&input, 1) = how;
    buf_append(&input, bytes);
    give(arg, buf_bytes(&input));
    buf_deinit(&input);
}

void fuzz_seeds(fuzz_seed_fn *give, void *arg)
{
    static const uint8_t hows[] = {0,
                                   7,
                                   ASK_LATE,
                                   FAIL_FAST | READ_ONLY,
                                   END_SESSION,
                                   RESUMED,
                                   RESUMED | END_SESSION};
    struct arena *arena = arena_create(4096);

    for (size_t i = 0; i < sizeof(hows); i++) {
        struct buf out = {.len = 0};

        put_session(&out, i % 2 == 0, (hows[i] & PIECES) == RESUMED);
        give_seed(give, arg, hows[i], buf_bytes(&out));
        buf_deinit(&out);
    }
    for (size_t i = 0; i < SESSION_BYTES_COUNT; i++) {
        give_seed(give, arg, 0, bytes_from_hex(arena, session_bytes[i]));
    }
    give_seed(give, arg, 0, bytes_from_hex(arena, VECTOR_CONNECT_EXPIRED));
    arena_destroy(arena);
}
