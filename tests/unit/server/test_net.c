/* Tests of clients' connections: frames, limits, pauses, closing. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "net_rig.h"

/* ---- frames in ---- */

Test(server_net, a_frame_may_arrive_byte_by_byte)
{
    struct loop *loop = rig_create();
    int fd = rig_connect(loop);
    const char bytes[] = "\0\0\0\5hello\0\0\0\2ab";
    char reply[15];

    for (size_t i = 0; i < sizeof(bytes) - 1; i++) {
        rig_write(fd, bytes + i, 1);
        rig_turn(loop);
        rig_turn(loop);
    }
    cr_assert_eq(rig_read(loop, fd, reply, sizeof(reply)), sizeof(reply));
    cr_assert_arr_eq(reply, bytes, sizeof(reply));
    cr_assert_eq(loop->frames, 2);
    cr_assert_str_eq(loop->address, "127.0.0.1");
    (void)close(fd);
    RIG_UNTIL(loop, loop->closed == 1);
    rig_destroy(loop);
}

/* Frames of every size around the buffer's, cut anywhere, with a loop that
 * takes only a few in each wake-up. */
Test(server_net, a_flood_of_frames_is_delivered_intact_and_in_order)
{
    struct loop *loop = rig_create();
    int fd = rig_connect(loop);
    struct buf sent = {0};
    struct buf got = {0};
    size_t at = 0;
    size_t read = 0;

    loop->frames_max = 7;
    for (uint32_t i = 0; i < 1500; i++) {
        uint32_t size = i % 100 == 99 ? 700000 : 4 + i * 37 % 999;
        uint8_t *frame = buf_extend(&sent, size + 4);

        bytes_store32(frame, size);
        memset(frame + 4, (int)i, size);
        bytes_store32(frame + 4, i);
    }
    (void)buf_extend(&got, sent.len);
    while (read < sent.len) {
        size_t part = sent.len - at < 100000 ? sent.len - at : 100000;
        ssize_t n = part > 0 ? send(fd, sent.data + at, part, MSG_NOSIGNAL) : 0;

        at += n > 0 ? (size_t)n : 0;
        rig_turn(loop);
        n = recv(fd, got.data + read, got.len - read, 0);
        read += n > 0 ? (size_t)n : 0;
    }
    cr_assert_eq(loop->frames, 1500);
    cr_assert(memcmp(got.data, sent.data, sent.len) == 0);
    cr_assert_geq(loop->drained, 5);
    buf_deinit(&sent);
    buf_deinit(&got);
    (void)close(fd);
    rig_destroy(loop);
}

static void append_request(struct buf *bytes, enum zk_op op, uint32_t size)
{
    uint8_t *frame = buf_extend(bytes, 4 + size);

    memset(frame, 0, 4 + size);
    bytes_store32(frame, size);
    bytes_store32(frame + 8, (uint32_t)op);
}

Test(server_net,
     only_multi_read_requests_may_be_as_large_as_the_reply_size_limit)
{
    static const size_t write_sizes[] = {1, 5, 11, 1000};
    struct loop *loop = rig_new();
    struct buf sent = {0};
    int fd;

    loop->config.frame_size_max = 20;
    loop->config.reply_size_max = 40;
    loop->config.reply_size_given = true;
    cr_assert_eq(rig_listen(loop), 0);
    fd = rig_connect(loop);
    rig_write_frame(fd, "connect");
    RIG_UNTIL(loop, loop->frames == 1);
    append_request(&sent, ZK_OP_MULTI_READ, 41);
    append_request(&sent, ZK_OP_GET_DATA, 21);
    append_request(&sent, ZK_OP_MULTI_READ, 40);
    for (size_t i = 0; i < sizeof(write_sizes) / sizeof(*write_sizes); i++) {
        loop->frames = 0;
        buf_clear(&loop->received);
        for (size_t at = 0; at < sent.len; at += write_sizes[i]) {
            rig_write(fd, sent.data + at,
                      min_size(write_sizes[i], sent.len - at));
            rig_turn(loop);
        }
        RIG_UNTIL(loop, loop->frames == 3);
        cr_assert_eq(loop->received.len, 8 + 8 + 40);
        cr_assert_eq((int32_t)bytes_load32(loop->received.data + 4),
                     REPLICA_MULTI_READ_TOO_BIG);
        cr_assert_eq((int32_t)bytes_load32(loop->received.data + 12),
                     REPLICA_TOO_BIG);
        cr_assert_eq(bytes_load32(loop->received.data + 20), ZK_OP_MULTI_READ);
    }
    buf_deinit(&sent);
    (void)close(fd);
    rig_destroy(loop);
}

Test(server_net, a_large_multi_read_is_passed_on_without_a_copy)
{
    enum { SIZE = 2 * 1024 * 1024 };
    struct loop *loop = rig_new();
    struct buf sent = {0};
    int fd;

    loop->config.reply_size_max = SIZE;
    cr_assert_eq(rig_listen(loop), 0);
    fd = rig_connect(loop);
    rig_write_frame(fd, "connect");
    RIG_UNTIL(loop, loop->frames == 1);
    buf_clear(&loop->received);
    append_request(&sent, ZK_OP_MULTI_READ, SIZE);
    for (size_t i = 12; i < sent.len; i++) {
        sent.data[i] = (uint8_t)(i % 251);
    }
    append_request(&sent, ZK_OP_GET_DATA, 20);
    for (size_t at = 0; at < sent.len; rig_turn(loop)) {
        at += rig_write_some(fd, sent.data + at, sent.len - at);
    }
    RIG_UNTIL(loop, loop->frames == 3);
    cr_assert_eq(loop->frames_in_blobs, 1);
    cr_assert_eq(loop->received.len, SIZE + 20);
    cr_assert_eq(memcmp(loop->received.data, sent.data + 4, SIZE), 0);
    buf_deinit(&sent);
    (void)close(fd);
    rig_destroy(loop);
}

static void expect_closed_on(const char *bytes, size_t size)
{
    struct loop *loop = rig_create();
    int fd = rig_connect(loop);

    rig_write(fd, bytes, size);
    cr_assert(rig_at_end(loop, fd));
    RIG_UNTIL(loop, loop->closed == 1);
    cr_assert_eq(loop->frames, 0);
    cr_assert_eq(net_client_count(loop->net), 0);
    (void)close(fd);
    rig_destroy(loop);
}

Test(server_net, an_invalid_frame_length_closes_the_connection)
{
    expect_closed_on("\xff\xff\xff\xff", 4);
    expect_closed_on("\x80\0\0\0", 4);
    expect_closed_on("\x7f\xff\xff\xff", 4);
    expect_closed_on("\0\x10\0\0", 4);        /* jute.maxbuffer + 1 */
    expect_closed_on("\xff\xf4\xff\xfd", 4);  /* telnet */
    expect_closed_on("GET / HTTP/1.0\n", 15); /* a browser */
}

static void keep_line(void *arg, struct slice line)
{
    buf_append(arg, line);
}

Test(server_net, a_client_with_the_wrong_protocol_is_logged)
{
    static const struct {
        const char *bytes, *reason;
    } strangers[] = {
        {"\x16\x03\x01\x02\x00\x01",
         "TLS on a plaintext port"}, /* 1.0 to 1.3 */
        {"\x16\x03\x03\x00\xa5\x01", "TLS on a plaintext port"},
        {"GET /metrics HTTP/1.1\r\n", "sent an HTTP request"},
        {"PROXY TCP4 10.0.0.1 10.0.0.2 5000 2181\r\n", "PROXY protocol"},
        {"\r\n\r\n\0\r\nQUIT\n", "PROXY protocol"}, /* version 2 */
        {"\x16\x04\x01\x02\x00\x01", "frame length"},
    };

    for (size_t i = 0; i < sizeof(strangers) / sizeof(strangers[0]); i++) {
        struct buf lines = {0};

        log_set_sink(keep_line, &lines);
        expect_closed_on(strangers[i].bytes, 6);
        log_set_sink(NULL, NULL);
        buf_append(&lines, slice_make("", 1));
        cr_expect_not_null(
            strstr((const char *)lines.data, strangers[i].reason), "%s",
            (const char *)lines.data);
        buf_deinit(&lines);
    }
}

/* Of a request that is too big the head is told, whatever the pieces that it
 * comes in, and what stands behind it is a frame again. */
Test(server_net, the_body_of_an_oversized_request_is_skipped)
{
    static const size_t pieces[] = {1, 5, 11, 12, 13, 70000, SIZE_MAX};
    static uint8_t bytes[4 + 0x100000 + 6];
    static const uint8_t told[] = "x\0\0\0\7\x80\0\0\1ab";

    memcpy(bytes, "\0\x10\0\0\0\0\0\7\0\0\0\1", 12);
    memcpy(bytes + 4 + 0x100000, "\0\0\0\2ab", 6);
    for (size_t i = 0; i < sizeof(pieces) / sizeof(pieces[0]); i++) {
        struct loop *loop = rig_create();
        int fd = rig_connect(loop);

        rig_write_frame(fd, "x");
        RIG_UNTIL(loop, loop->frames == 1);
        for (size_t at = 0; at < sizeof(bytes);) {
            size_t left = sizeof(bytes) - at;
            size_t size = at > 100 ? 70000 : pieces[i];

            size = size < left ? size : left;
            at += rig_write_some(fd, bytes + at, size);
            rig_turn(loop);
        }
        RIG_UNTIL(loop, loop->frames == 3);
        cr_assert_eq(loop->received.len, sizeof(told) - 1);
        cr_assert_arr_eq(loop->received.data, told, sizeof(told) - 1);
        (void)close(fd);
        rig_destroy(loop);
    }
}

Test(server_net, a_request_too_large_to_skip_closes_the_connection)
{
    static const char *const heads[] = {
        "\0\x10\0\0\xff\xff\xff\xf8\0\0\0\x65", /* setWatches */
        "\x08\0\0\1\0\0\0\1\0\0\0\1",           /* a create above 128 MiB */
        "\x40\0\0\1\0\0\0\1\0\0\0\x16",         /* a multiRead above 1 GiB */
        "\xff\xff\xff\xff\0\0\0\1\0\0\0\1"};

    for (size_t i = 0; i < sizeof(heads) / sizeof(*heads); i++) {
        struct loop *loop = rig_create();
        int fd = rig_connect(loop);
        char reply[5];

        rig_write_frame(fd, "x");
        cr_assert_eq(rig_read(loop, fd, reply, 5), 5);
        rig_write(fd, heads[i], 12);
        cr_assert(rig_at_end(loop, fd));
        cr_assert_eq(loop->frames, 1);
        (void)close(fd);
        rig_destroy(loop);
    }
}

Test(server_net, pausing_a_connection_stops_frame_delivery_at_once)
{
    struct loop *loop = rig_create();
    int fd = rig_connect(loop);
    char text[16];
    char reply[50];

    loop->pause_after = 3;
    for (int i = 0; i < 10; i++) {
        (void)snprintf(text, sizeof(text), "%d", i);
        rig_write_frame(fd, text);
    }
    for (size_t fed = 3; fed < 10; fed += 3) {
        RIG_UNTIL(loop, loop->frames == fed);
        for (int i = 0; i < 20; i++) {
            rig_turn(loop);
        }
        cr_assert_eq(loop->frames, fed);
        net_client_pause(loop->net, loop->last_id, false);
    }
    RIG_UNTIL(loop, loop->frames == 10);
    cr_assert_eq(rig_read(loop, fd, reply, 50), 50);
    cr_assert_arr_eq(loop->received.data, "0123456789", 10);
    (void)close(fd);
    rig_destroy(loop);
}

/* ---- frames out ---- */

Test(server_net, a_slow_reader_is_throttled_and_loses_no_replies)
{
    enum { FRAMES = 400, SIZE = 100000 };
    struct loop *loop = rig_new();
    char *reply = mem_alloc(SIZE + 4);
    size_t fed;
    int fd;

    /* The mark and one wake-up, however late its thread is. */
    loop->config.output_max = 2 << 20;
    loop->reply_size = SIZE;
    loop->frames_max = 5;
    cr_assert_eq(rig_listen(loop), 0);
    fd = rig_connect(loop);
    for (uint32_t i = 0; i < FRAMES; i++) {
        uint8_t frame[8];

        bytes_store32(frame, 4);
        bytes_store32(frame + 4, i);
        rig_write(fd, frame, sizeof(frame));
    }
    do { /* until the sockets and the mark are full */
        fed = loop->frames;
        for (int i = 0; i < 50; i++) {
            rig_turn(loop);
        }
    } while (loop->frames > fed);
    cr_assert_lt(loop->frames, FRAMES);
    for (uint32_t i = 0; i < FRAMES; i++) {
        cr_assert_eq(rig_read(loop, fd, reply, SIZE + 4), SIZE + 4);
        cr_assert_eq(bytes_load32((uint8_t *)reply + 4), i);
    }
    cr_assert_gt(loop->drained, 0);
    mem_free(reply);
    (void)close(fd);
    rig_destroy(loop);
}

/* A client thread need not be woken for an answer that comes alone. */
Test(server_net, individual_replies_reach_a_slow_reader_intact)
{
    enum { FRAMES = 3000, SIZE = 3999 }; /* more than two sockets hold */
    struct loop *loop = rig_new();
    uint8_t reply[SIZE + 4];
    int fd;

    loop->config.output_mark = 64 << 20;
    loop->config.output_max = 64 << 20;
    loop->reply_size = SIZE;
    cr_assert_eq(rig_listen(loop), 0);
    fd = rig_connect(loop);
    for (uint32_t i = 0; i < FRAMES; i++) {
        uint8_t frame[8];

        bytes_store32(frame, 4);
        bytes_store32(frame + 4, i);
        rig_write(fd, frame, sizeof(frame));
        RIG_UNTIL(loop, loop->frames > i);
    }
    for (uint32_t i = 0; i < FRAMES; i++) {
        cr_assert_eq(rig_read(loop, fd, reply, sizeof(reply)), sizeof(reply));
        cr_assert_eq(bytes_load32(reply + 4), i);
    }
    (void)close(fd);
    rig_destroy(loop);
}

Test(server_net, too_much_unread_output_closes_the_connection)
{
    struct loop *loop = rig_new();
    int fd;

    loop->config.output_max = 2 << 20;
    loop->config.reply_size_max = 32 << 20;
    loop->reply_size = 30 << 20; /* more than two sockets hold */
    cr_assert_eq(rig_listen(loop), 0);
    fd = rig_connect(loop);
    rig_write_frame(fd, "x");
    RIG_UNTIL(loop, loop->closed == 1);
    cr_assert_eq(net_client_count(loop->net), 0);
    (void)close(fd);
    rig_destroy(loop);
}

Test(server_net, queued_output_is_sent_before_the_connection_closes)
{
    enum { SIZE = 20 << 20 };
    struct loop *loop = rig_create();
    int fd = rig_connect(loop);
    char *reply = mem_alloc(SIZE + 4);

    loop->reply_size = SIZE;
    loop->drop_after_frame = true;
    rig_write_frame(fd, "x");
    rig_write_frame(fd, "not fed");
    cr_assert_eq(rig_read(loop, fd, reply, SIZE + 4), SIZE + 4);
    cr_assert(rig_at_end(loop, fd));
    cr_assert_eq(loop->frames, 1);
    cr_assert_eq(loop->closed, 0); /* the replica knows */
    mem_free(reply);
    (void)close(fd);
    rig_destroy(loop);
}

/* Frames are gone after the flush they were sent in, also for sockets that had
 * no turn yet. */
Test(server_net, frames_for_thousands_of_connections_arrive_in_order)
{
    enum { CONNS = 2500, ROUNDS = 3 };
    struct loop *loop = rig_new();
    int *fds = MEM_ARRAY(int, CONNS);
    uint64_t *ids = MEM_ARRAY(uint64_t, CONNS);
    char reply[8 * ROUNDS];

    rig_require_descriptors(3 * CONNS);
    loop->config.handshake_timeout_ms = 0; /* a busy machine takes long */
    cr_assert_eq(rig_listen(loop), 0);
    for (int i = 0; i < CONNS; i++) {
        fds[i] = rig_connect(loop);
        RIG_UNTIL(loop, loop->opened == (size_t)i + 1);
        ids[i] = loop->last_id;
    }
    for (int round = 0; round < ROUNDS; round++) {
        uint8_t *frame = arena_alloc(loop->bytes, 8, 1);

        memcpy(frame, "\0\0\0\4fan", 7);
        frame[7] = (uint8_t)('0' + round);
        for (int i = 0; i < CONNS; i++) {
            net_client_send(loop->net, ids[i], slice_make(frame, 8));
        }
        net_client_flush(loop->net, &loop->bytes);
        arena_reset(loop->bytes);
        cr_assert(RIG_THREADS > 0 || net_client_has_work(loop->net));
    }
    for (int i = 0; i < CONNS; i++) {
        cr_assert_eq(rig_read(loop, fds[i], reply, sizeof(reply)),
                     sizeof(reply));
        cr_assert_arr_eq(reply, "\0\0\0\4fan0\0\0\0\4fan1\0\0\0\4fan2",
                         sizeof(reply));
        (void)close(fds[i]);
    }
    RIG_UNTIL(loop, !net_client_has_work(loop->net));
    mem_free(fds);
    mem_free(ids);
    rig_destroy(loop);
}

/* ---- limits ---- */

Test(server_net, connections_are_limited_per_address_and_in_total)
{
    for (int all = 0; all < 2; all++) {
        struct loop *loop = rig_new();
        int fds[4];
        char reply[5];

        loop->config.conns_per_address_max = all ? 0 : 3;
        loop->config.conns_max = all ? 3 : 0;
        cr_assert_eq(rig_listen(loop), 0);
        for (int i = 0; i < 4; i++) {
            fds[i] = rig_connect(loop);
        }
        cr_assert(rig_at_end(loop, fds[3]));
        RIG_UNTIL(loop, loop->opened == 3);
        (void)close(fds[0]); /* makes room */
        RIG_UNTIL(loop, loop->closed >= 1);
        fds[0] = rig_connect(loop);
        rig_write_frame(fds[0], "x");
        cr_assert_eq(rig_read(loop, fds[0], reply, 5), 5);
        for (int i = 0; i < 4; i++) {
            (void)close(fds[i]);
        }
        rig_destroy(loop);
    }
}

Test(server_net, an_incomplete_handshake_times_out)
{
    struct loop *loop = rig_new();
    int fds[3];
    char reply[5];

    loop->config.handshake_timeout_ms = 300;
    cr_assert_eq(rig_listen(loop), 0);
    for (int i = 0; i < 3; i++) {
        fds[i] = rig_connect(loop);
    }
    rig_write(fds[1], "\0\0\0\55half", 8);
    rig_write_frame(fds[2], "x");
    cr_assert_eq(rig_read(loop, fds[2], reply, 5), 5);
    rig_write(fds[2], "\0\0\0\55half", 8); /* later it may be half */
    cr_assert(rig_at_end(loop, fds[0]));
    cr_assert(rig_at_end(loop, fds[1]));
    RIG_UNTIL(loop, loop->closed == 2);
    cr_assert_eq(net_client_count(loop->net), 1);
    for (int i = 0; i < 3; i++) {
        (void)close(fds[i]);
    }
    rig_destroy(loop);
}

/* Their time-out is long, but the server is full. */
Test(server_net, silent_connections_are_evicted_when_the_server_is_full)
{
    struct loop *loop = rig_new();
    int silent[3], talks, other;
    char reply[5];

    loop->config.handshake_timeout_ms = 600000;
    loop->config.conns_max = 4;
    cr_assert_eq(rig_listen(loop), 0);
    talks = rig_connect(loop);
    rig_write_frame(talks, "x");
    cr_assert_eq(rig_read(loop, talks, reply, 5), 5);
    for (int i = 0; i < 3; i++) {
        silent[i] = rig_connect(loop);
    }
    other = rig_connect(loop);
    cr_assert(rig_at_end(loop, other));
    (void)close(other);
    for (int i = 0; i < 3; i++) {
        cr_assert(rig_at_end(loop, silent[i]));
        (void)close(silent[i]);
    }
    other = rig_connect(loop);
    rig_write_frame(other, "x");
    cr_assert_eq(rig_read(loop, other, reply, 5), 5);
    rig_write_frame(talks, "x");
    cr_assert_eq(rig_read(loop, talks, reply, 5), 5);
    (void)close(other);
    (void)close(talks);
    rig_destroy(loop);
}

/* Turned away, not left waiting; and the loop does not spin on accept(). */
Test(server_net, survives_running_out_of_file_descriptors)
{
    struct loop *loop = rig_create();
    struct rlimit limit;
    int first = rig_connect(loop);
    int second;
    int next;
    char reply[5];

    rig_write_frame(first, "x");
    RIG_UNTIL(loop, loop->frames == 1);
    second = rig_connect(loop); /* waits to be accepted */
    next = dup(first);
    (void)close(next);
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = (rlim_t)next;
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
    cr_assert(rig_at_end(loop, second));
    cr_assert_eq(loop->opened, 1);
    cr_assert_eq(rig_read(loop, first, reply, 5), 5); /* the others go on */
    limit.rlim_cur = limit.rlim_max;
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
    (void)close(second);
    second = rig_connect(loop);
    rig_write_frame(second, "y");
    cr_assert_eq(rig_read(loop, second, reply, 5), 5);
    (void)close(first);
    (void)close(second);
    rig_destroy(loop);
}

Test(server_net, listening_fails_if_the_port_is_in_use)
{
    struct loop *loop = rig_create();
    struct loop *other = rig_new();

    other->config.client_port = net_client_port(loop->net);
    cr_assert_eq(rig_listen(other), ERR_IO);
    cr_assert_null(other->net);
    rig_destroy(other);
    rig_destroy(loop);
}

/* ---- four-letter words ---- */

static void expect_answer(const char *word, size_t size, bool slowly,
                          const char *answer)
{
    struct loop *loop = rig_create();
    int fd = rig_connect(loop);
    char text[200] = "";

    for (size_t i = 0; i < size; i += slowly ? 1 : size) {
        rig_write(fd, word + i, slowly ? 1 : size);
        rig_turn(loop);
        rig_turn(loop);
    }
    (void)rig_read(loop, fd, text, sizeof(text) - 1);
    cr_assert_str_eq(text, answer);
    cr_assert_eq(loop->frames, 0);
    RIG_UNTIL(loop, loop->closed == 1);
    (void)close(fd);
    rig_destroy(loop);
}

Test(server_net, four_letter_commands_may_arrive_whole_or_byte_by_byte)
{
    expect_answer("ruok", 4, false, "imok");
    expect_answer("ruok\n", 5, false, "imok");
    expect_answer("ruok", 4, true, "imok");
    expect_answer("stmk\0\0\0\0\0\0\0\1", 12, true, "imok");
    expect_answer("stmk\0\0\0\0\0\0\0\1", 12, false, "imok");
    expect_answer("wchp", 4, false,
                  "wchp is not executed because it is not in the "
                  "whitelist.\n");
    expect_answer("wchp", 4, true,
                  "wchp is not executed because it is not in the "
                  "whitelist.\n");
}

/* turns: of the loop before the reader begins; the answer takes 1000. */
static void read_long_answer(int turns)
{
    enum { SIZE = 1000 * 1000 * 9 };
    struct loop *loop = rig_create();
    int fd = rig_connect(loop);
    char *text = mem_alloc(SIZE);

    rig_write(fd, "mntr", 4);
    for (int i = 0; i < turns; i++) {
        rig_turn(loop);
    }
    cr_assert_eq(rig_read(loop, fd, text, SIZE), SIZE);
    for (size_t i = 0; i < SIZE / 9; i++) {
        cr_assert_eq(strtoul(text + i * 9, NULL, 10), i);
    }
    cr_assert(rig_at_end(loop, fd));
    cr_assert_eq(loop->frames, 0);
    mem_free(text);
    (void)close(fd);
    rig_destroy(loop);
}

Test(server_net, long_command_output_waits_for_a_slow_reader)
{
    read_long_answer(1100);
}

/* It reads enough to be no slow one any more, while the answer goes on. */
Test(server_net, a_slow_reader_can_catch_up_with_long_command_output)
{
    read_long_answer(950);
}

Test(server_net, a_disconnect_cancels_a_running_four_letter_command)
{
    struct loop *loop = rig_create();
    int fd = rig_connect(loop);

    rig_write(fd, "mntr", 4);
    RIG_UNTIL(loop, loop->opened == 1);
    (void)close(fd);
    RIG_UNTIL(loop, loop->closed == 1);
    cr_assert_not(net_client_has_work(loop->net));
    rig_destroy(loop);
}
