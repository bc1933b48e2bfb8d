/* A mock server whose replies and failures are controlled by the test. */
#include "tests/support/fake_server.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/frame.h"

#define CONNS_MAX 256
#define FRAME_MAX ((uint32_t)8 << 20)

struct fake_conn {
    int fd;
    bool greeted;
    struct buf in, out;
};

/* A command from another thread to the server's thread. */
struct order {
    char what; /* s(top), d(rop), t(ell) */
    int type;
    char path[64];
};

struct fake {
    struct fake_hooks hooks;
    pthread_t thread;
    int listener, orders[2];
    char hosts[32];
    uint64_t sessions, zxid;
    struct arena *arena;
    struct fake_conn *conns[CONNS_MAX];
    size_t count;
};

static void send_out(struct fake_conn *conn)
{
    ssize_t sent =
        conn->fd < 0 || conn->out.len == 0
            ? 0
            : send(conn->fd, conn->out.data, conn->out.len, MSG_NOSIGNAL);

    if (sent > 0) {
        conn->out.len -= (size_t)sent;
        memmove(conn->out.data, conn->out.data + sent, conn->out.len);
    } else if (sent < 0 && errno != EAGAIN) {
        buf_clear(&conn->out);
    }
}

static void tell(struct fake_conn *conn, const struct order *order)
{
    struct slice path = slice_from_text(order->path);

    if (conn->greeted) {
        client_event_write((enum zk_event_type)order->type, 77, path,
                           buf_extend(&conn->out, client_event_size(path)));
        send_out(conn);
    }
}

static void hang_up(struct fake *fake, size_t at)
{
    struct fake_conn *conn = fake->conns[at];

    if (conn->fd >= 0) {
        (void)close(conn->fd);
    }
    buf_deinit(&conn->in);
    buf_deinit(&conn->out);
    mem_free(conn);
    fake->conns[at] = fake->conns[--fake->count];
}

static bool take_order(struct fake *fake)
{
    struct order order;

    CHECK(read(fake->orders[0], &order, sizeof(order)) == sizeof(order));
    if (order.what == 'd') {
        while (fake->count > 0) {
            hang_up(fake, 0);
        }
    }
    for (size_t i = 0; i < fake->count && order.what == 't'; i++) {
        tell(fake->conns[i], &order);
    }
    return order.what != 's';
}

static void accept_one(struct fake *fake)
{
    int fd = accept4(fake->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    int one = 1;

    if (fd < 0) {
        return;
    }
    if (fake->count == CONNS_MAX) {
        (void)close(fd);
        return;
    }
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    fake->conns[fake->count] = MEM_NEW(struct fake_conn);
    fake->conns[fake->count++]->fd = fd;
}

static bool greet(struct fake *fake, struct fake_conn *conn, struct slice frame)
{
    static const uint8_t password[16] = "fake";
    struct client_connect connect;
    struct zk_connect_response response = {
        .password = slice_make(password, sizeof(password))};
    enum fake_does does = FAKE_ANSWERS;

    CHECK(client_connect_decode(frame, &connect) == 0);
    if (fake->hooks.greeted != NULL) {
        does = fake->hooks.greeted(fake->hooks.arg, &connect);
    }
    if (does == FAKE_HANGS_UP || does == FAKE_KEEPS_SILENT) {
        return does == FAKE_KEEPS_SILENT;
    }
    if (does != FAKE_REFUSES) {
        response.timeout = fake->hooks.timeout_ms != 0
                               ? fake->hooks.timeout_ms
                               : connect.request.timeout;
        response.session_id = connect.request.session_id != 0
                                  ? connect.request.session_id
                                  : ++fake->sessions;
    }
    client_connect_encode_reply(&response, true, does == FAKE_READ_ONLY,
                                &conn->out);
    conn->greeted = true;
    return does != FAKE_REFUSES;
}

static void fill(struct client_reply *reply,
                 const struct client_request *request)
{
    switch (request->op) {
        case ZK_OP_CREATE2:
        case ZK_OP_CREATE_CONTAINER:
        case ZK_OP_CREATE_TTL:
            reply->path_stat.path = request->create.path;
            break;
        case ZK_OP_GET_DATA:
            reply->data.data = SLICE_LITERAL("data");
            reply->data.stat.data_length = 4;
            break;
        case ZK_OP_SYNC:
            reply->path.path = request->path.path;
            break;
        default: /* A zeroed reply is sufficient. */
            break;
    }
}

static void fill_multi(struct fake *fake, struct client_reply *reply,
                       const struct client_request *request)
{
    size_t count = request->multi.count;
    struct client_reply *parts =
        ARENA_NEW(fake->arena, struct client_reply, count);

    for (size_t i = 0; i < count; i++) {
        parts[i] = (struct client_reply){.op = request->multi.ops[i].op};
        fill(&parts[i], &request->multi.ops[i]);
    }
    reply->multi.parts = parts;
    reply->multi.count = count;
}

static bool answer(struct fake *fake, struct fake_conn *conn,
                   struct slice frame)
{
    struct client_request request;
    struct client_reply reply = {0};
    enum fake_does does = FAKE_ANSWERS;

    CHECK(client_request_decode(frame, fake->arena, &request) == 0);
    if (fake->hooks.asked != NULL) {
        does = fake->hooks.asked(fake->hooks.arg, &request);
    }
    if (does == FAKE_KEEPS_SILENT || does == FAKE_HANGS_UP) {
        return does == FAKE_KEEPS_SILENT;
    }
    if (does == FAKE_TOO_LONG) {
        buf_append(&conn->out, slice_make("\xff\xff\xff\xf0....", 8));
        return true;
    }
    reply.xid = request.xid + (does == FAKE_MIXES_XIDS ? 1 : 0);
    reply.op = request.op;
    reply.zxid = ++fake->zxid;
    reply.code = does == FAKE_REFUSES ? ZK_AUTH_FAILED : ZK_OK;
    fill(&reply, &request);
    if (request.op == ZK_OP_MULTI || request.op == ZK_OP_MULTI_READ) {
        fill_multi(fake, &reply, &request);
    }
    if (does == FAKE_GARBLES) {
        reply.op = ZK_OP_DELETE; /* no body */
    }
    client_reply_write(&reply,
                       buf_extend(&conn->out, client_reply_size(&reply)));
    return does != FAKE_REFUSES && request.op != ZK_OP_CLOSE_SESSION;
}

static bool take_frames(struct fake *fake, struct fake_conn *conn)
{
    struct slice left = buf_bytes(&conn->in), frame;
    bool goes_on = true;
    size_t used;

    if (!conn->greeted && left.len == 4 && memcmp(left.ptr, "isro", 4) == 0) {
        if (fake->hooks.isro != NULL) {
            buf_append_text(&conn->out, fake->hooks.isro);
        }
        return false;
    }
    while (goes_on &&
           frame_next(left, FRAME_MAX, &frame, &used) == FRAME_COMPLETE) {
        arena_reset(fake->arena);
        goes_on = conn->greeted ? answer(fake, conn, frame)
                                : greet(fake, conn, frame);
        left = slice_after(left, used);
    }
    if (left.len > 0) {
        memmove(conn->in.data, left.ptr, left.len);
    }
    conn->in.len = left.len;
    return goes_on;
}

/* Reads and handles input. Sets fd to -1 if the connection must be removed. */
static void take_bytes(struct fake *fake, struct fake_conn *conn)
{
    uint8_t *place = buf_extend(&conn->in, 65536);
    ssize_t got = conn->fd < 0 ? 0 : recv(conn->fd, place, 65536, 0);

    conn->in.len -= 65536 - (size_t)(got > 0 ? got : 0);
    if (got < 0 && errno == EAGAIN) {
        return;
    }
    if (got <= 0 || !take_frames(fake, conn)) {
        send_out(conn);
        if (conn->fd >= 0) {
            (void)close(conn->fd);
        }
        conn->fd = -1;
        return;
    }
    send_out(conn);
}

static void *run(void *arg)
{
    struct fake *fake = arg;
    struct pollfd fds[CONNS_MAX + 2];
    bool goes_on = true;

    while (goes_on) {
        size_t count = fake->count;

        fds[0] = (struct pollfd){.fd = fake->orders[0], .events = POLLIN};
        fds[1] = (struct pollfd){.fd = fake->listener, .events = POLLIN};
        for (size_t i = 0; i < count; i++) {
            struct fake_conn *conn = fake->conns[i];

            fds[i + 2] = (struct pollfd){.fd = conn->fd, .events = POLLIN};
            if (conn->out.len > 0) {
                fds[i + 2].events |= POLLOUT;
            }
        }
        (void)poll(fds, (nfds_t)count + 2, -1);
        /* Iterate backward, because hang_up() moves the last connection into
         * the freed slot. */
        for (size_t i = count; i-- > 0;) {
            if ((fds[i + 2].revents & POLLOUT) != 0) {
                send_out(fake->conns[i]);
            }
            if ((fds[i + 2].revents & ~POLLOUT) != 0) {
                take_bytes(fake, fake->conns[i]);
            }
            if (fake->conns[i]->fd < 0) {
                hang_up(fake, i);
            }
        }
        if ((fds[1].revents & POLLIN) != 0) {
            accept_one(fake);
        }
        if ((fds[0].revents & POLLIN) != 0) {
            goes_on = take_order(fake);
        }
    }
    return NULL;
}

struct fake *fake_start(const struct fake_hooks *hooks)
{
    struct fake *fake = MEM_NEW(struct fake);
    struct sockaddr_in addr = {.sin_family = AF_INET};
    socklen_t len = sizeof(addr);

    if (hooks != NULL) {
        fake->hooks = *hooks;
    }
    fake->sessions = 0x1000;
    fake->arena = arena_create(4096);
    addr.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    fake->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CHECK(fake->listener >= 0);
    CHECK(bind(fake->listener, (struct sockaddr *)&addr, len) == 0);
    CHECK(listen(fake->listener, 1024) == 0);
    CHECK(getsockname(fake->listener, (struct sockaddr *)&addr, &len) == 0);
    (void)snprintf(fake->hosts, sizeof(fake->hosts), "127.0.0.1:%d",
                   ntohs(addr.sin_port));
    CHECK(pipe2(fake->orders, O_CLOEXEC) == 0);
    CHECK(pthread_create(&fake->thread, NULL, run, fake) == 0);
    return fake;
}

static void give_order(struct fake *fake, const struct order *order)
{
    CHECK(write(fake->orders[1], order, sizeof(*order)) == sizeof(*order));
}

void fake_stop(struct fake *fake)
{
    struct order order = {.what = 's'};

    give_order(fake, &order);
    CHECK(pthread_join(fake->thread, NULL) == 0);
    while (fake->count > 0) {
        hang_up(fake, 0);
    }
    (void)close(fake->listener);
    (void)close(fake->orders[0]);
    (void)close(fake->orders[1]);
    arena_destroy(fake->arena);
    mem_free(fake);
}

const char *fake_hosts(const struct fake *fake)
{
    return fake->hosts;
}

void fake_drop_all(struct fake *fake)
{
    struct order order = {.what = 'd'};

    give_order(fake, &order);
}

void fake_tell(struct fake *fake, int type, const char *path)
{
    struct order order = {.what = 't', .type = type};

    (void)snprintf(order.path, sizeof(order.path), "%s", path);
    give_order(fake, &order);
}
