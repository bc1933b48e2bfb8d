/* Simulated TCP connections: bytes arrive in order or not at all, with delays
 * and a bounded buffer, and each end learns of a break at a different time, or
 * never. */
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "proto/frame.h"
#include "tests/sim/sim_internal.h"

/* Election links: server/ pings them. */
#define KEEPALIVE_US_MAX (5 * SIM_SECOND)
#define TIMEOUT_US_MAX (20 * SIM_SECOND) /* TCP's own */
#define LATE_US_MAX (2 * SIM_SECOND)
#define RESEND_US_MAX (200 * SIM_MS)
#define PEER_FRAME_MAX (PEER_FRAME_SIZE_MAX + 1024)

struct wire *wire_create(struct sim *sim, enum wire_kind kind, unsigned from,
                         unsigned to)
{
    struct wire *wire;

    if (sim->wires_free_count > 0) {
        wire = sim->wires[sim->wires_free[--sim->wires_free_count]];
    } else {
        sim->wires = mem_grow(sim->wires, &sim->wires_capacity,
                              sim->wires_count + 1, sizeof(struct wire *));
        wire = MEM_NEW(struct wire);
        ring_init(&wire->pipes[0].items, sizeof(struct item));
        ring_init(&wire->pipes[1].items, sizeof(struct item));
        wire->index = (uint32_t)sim->wires_count;
        sim->wires[sim->wires_count++] = wire;
    }
    /* The id contains the index, so that it finds the connection. */
    sim->last_stamp++;
    wire->stamp = sim->last_stamp << 20 | wire->index;
    wire->kind = kind;
    wire->parts[0] = from;
    wire->parts[1] = to;
    for (unsigned part = 0; part < 2; part++) {
        wire->numbers[part] = wire_end_is_server(wire, part)
                                  ? server_of(sim, wire->parts[part])->number
                                  : 0;
    }
    wire->ends[0] = wire->ends[1] = END_NONE;
    wire->black_hole = false;
    wire->was_reset = false;
    wire->busy = false;
    wire->paused = wire->output_full = wire->stopped = false;
    wire->queued = 0;
    return wire;
}

struct wire *wire_find(const struct sim *sim, uint64_t stamp)
{
    uint64_t index = stamp & ((1U << 20) - 1);

    if (stamp == 0 || index >= sim->wires_count ||
        sim->wires[index]->stamp != stamp) {
        return NULL;
    }
    return sim->wires[index];
}

static void pipe_empty(struct sim *sim, struct pipe *pipe)
{
    const struct item *item;

    while ((item = ring_first(&pipe->items)) != NULL) {
        packet_unref(sim, item->packet);
        ring_pop(&pipe->items);
    }
    pipe->bytes = 0;
    pipe->held = false;
    buf_clear(&pipe->partial);
}

void wires_finish(struct sim *sim)
{
    for (size_t i = 0; i < sim->wires_count; i++) {
        struct wire *wire = sim->wires[i];

        for (int part = 0; part < 2; part++) {
            pipe_empty(sim, &wire->pipes[part]);
            buf_deinit(&wire->pipes[part].partial);
            ring_deinit(&wire->pipes[part].items);
        }
        mem_free(wire);
    }
    mem_free(sim->wires);
    mem_free(sim->wires_free);
}

struct wire *wire_any(const struct sim *sim, uint64_t n)
{
    uint64_t up = 0;

    for (int pass = 0; pass < 2; pass++) {
        uint64_t at = 0;

        for (size_t i = 0; i < sim->wires_count; i++) {
            struct wire *wire = sim->wires[i];

            if (wire->stamp == 0 || wire->ends[0] != END_UP) {
                continue;
            }
            if (pass == 1 && at == n % up) {
                return wire;
            }
            at++;
        }
        up = at;
        if (up == 0) {
            return NULL;
        }
    }
    return NULL;
}

bool wire_path_is_cut(const struct sim *sim, const struct wire *wire,
                      unsigned part)
{
    return wire->kind != WIRE_CLIENT &&
           sim->blocked[wire->parts[part]][wire->parts[1 - part]];
}

/* ---- sending */

static uint64_t delay_us(struct sim *sim)
{
    uint64_t us =
        draw(sim, PRNG_NET, sim->options.link_us_min, sim->options.link_us_max);

    if (sim->options.prompt) {
        return us;
    }
    if (draw_chance(sim, PRNG_NET, 64)) {
        us *= draw(sim, PRNG_NET, 2, 8);
    } else if (draw_chance(sim, PRNG_NET, 1024)) {
        us *= 50;
    }
    return us;
}

static void pipe_schedule(struct sim *sim, struct wire *wire, unsigned from)
{
    struct pipe *pipe = &wire->pipes[from];
    const struct item *first = ring_first(&pipe->items);

    if (!pipe->scheduled && (first != NULL || pipe->held)) {
        uint64_t at_us = pipe->held ? 0 : first->at_us;

        pipe->scheduled = true;
        sim_schedule(sim, at_us, EVENT_PIPE, wire->index, from, wire->stamp);
    }
}

/* Returns the number of bytes in flight above which the wire is reset. A quorum
 * link has corrald's limit (PEER_UNSENT_MAX), so that the link can hold all
 * requests that a learner's flow control allows. */
static size_t capacity(const struct sim *sim, const struct wire *wire)
{
    return wire->kind == WIRE_QUORUM ? 3 * (size_t)PEER_FRAME_SIZE_MAX
                                     : sim->pipe_bytes_max;
}

void wire_send(struct sim *sim, struct wire *wire, unsigned part,
               struct packet *packet)
{
    struct pipe *pipe = &wire->pipes[part];
    struct item item = {.packet = packet};
    uint64_t at_us = sim->now_us + delay_us(sim);

    if (wire->ends[part] == END_CLOSED) {
        return;
    }
    if (pipe->bytes + packet->len > capacity(sim, wire)) {
        sim_count(sim, "links over their buffer");
        wire_reset(sim, wire, &sim->prngs[PRNG_NET]);
        return;
    }
    if (at_us < pipe->last_at_us) {
        at_us = pipe->last_at_us;
    }
    pipe->last_at_us = at_us + (uint64_t)packet->len * 1000 / sim->bytes_per_ms;
    item.at_us = pipe->last_at_us;
    packet->refs++;
    pipe->bytes += packet->len;
    *(struct item *)ring_push(&pipe->items) = item;
    pipe_schedule(sim, wire, part);
}

/* ---- ending */

static void push_end(struct sim *sim, struct wire *wire, unsigned from,
                     uint64_t late_us)
{
    struct pipe *pipe = &wire->pipes[from];
    struct item item = {.at_us = sim->now_us + delay_us(sim) + late_us};

    if (!sim->options.prompt && draw_chance(sim, PRNG_NET, 16)) {
        item.at_us += draw(sim, PRNG_NET, 0, LATE_US_MAX);
    }
    if (item.at_us < pipe->last_at_us) {
        item.at_us = pipe->last_at_us;
    }
    pipe->last_at_us = item.at_us;
    *(struct item *)ring_push(&pipe->items) = item;
    pipe_schedule(sim, wire, from);
}

/* After the end of a stream nothing is lost, or the other side would not learn
 * of the end. */
static void lose_suffix(struct sim *sim, struct pipe *pipe, uint64_t drawn)
{
    size_t lost = (size_t)(drawn % ((uint64_t)pipe->items.count + 1));

    while (lost > 0) {
        const struct item *last = ring_at(&pipe->items, pipe->items.count - 1);

        if (last->packet == NULL) {
            return;
        }
        pipe->bytes -= last->packet->len - last->offset;
        packet_unref(sim, last->packet);
        pipe->items.count--;
        lost--;
    }
}

/* Answers data that has reached a closed end with a reset. The reset follows
 * the end of the stream, so it matters only to a sender that is not reading. A
 * machine that has failed silently sends neither. */
static void reset_sender(struct sim *sim, struct wire *wire, unsigned closed)
{
    const struct pipe *out = &wire->pipes[closed];
    const struct item *last;

    if (out->items.count == 0 || wire->black_hole ||
        wire->kind != WIRE_CLIENT || !sim_conn_blocked(wire, 1 - closed)) {
        return;
    }
    last = ring_at(&out->items, out->items.count - 1);
    if (last->packet == NULL) {
        uint64_t at_us = last->at_us > sim->now_us ? last->at_us : sim->now_us;

        sim_schedule(sim, at_us + sim->options.link_us_max, EVENT_BREAK,
                     wire->index, (1 - closed) + 2, wire->stamp);
    }
}

static void release(struct sim *sim, struct wire *wire)
{
    if (wire->busy || wire->stamp == 0 || wire->ends[0] != END_CLOSED ||
        wire->ends[1] != END_CLOSED) {
        return;
    }
    for (int part = 0; part < 2; part++) {
        pipe_empty(sim, &wire->pipes[part]);
        wire->pipes[part].scheduled = false;
        wire->pipes[part].last_at_us = 0;
    }
    wire->stamp = 0;
    sim->wires_free =
        mem_grow(sim->wires_free, &sim->wires_free_capacity,
                 sim->wires_free_count + 1, sizeof(*sim->wires_free));
    sim->wires_free[sim->wires_free_count++] = wire->index;
}

void wire_close(struct sim *sim, struct wire *wire, unsigned part,
                enum wire_close how)
{
    struct pipe *in = &wire->pipes[1 - part];

    if (wire->ends[part] == END_CLOSED) {
        return;
    }
    wire->ends[part] = END_CLOSED;
    if (wire->ends[1 - part] == END_NONE) {
        wire->ends[1 - part] = END_CLOSED;
    }
    if (wire->ends[1 - part] != END_CLOSED) {
        /* Unread bytes turn a close into a reset. */
        if (how == CLOSE_RESET || (how == CLOSE_FIN && in->items.count > 0 &&
                                   draw_chance(sim, PRNG_NET, 2))) {
            size_t sent = wire->pipes[part].bytes;

            lose_suffix(sim, &wire->pipes[part],
                        prng_next(&sim->prngs[PRNG_NET]));
            wire->was_reset |= wire->pipes[part].bytes < sent;
        }
        if (how == CLOSE_SILENT) {
            sim_schedule(sim,
                         sim->now_us + draw(sim, PRNG_NET, 100 * SIM_MS,
                                            wire->kind == WIRE_MESH
                                                ? KEEPALIVE_US_MAX
                                                : TIMEOUT_US_MAX),
                         EVENT_BREAK, wire->index, (1 - part) + 2, wire->stamp);
        } else {
            push_end(sim, wire, part, 0);
        }
        if (in->bytes > 0) {
            reset_sender(sim, wire, part);
        }
    }
    pipe_empty(sim, in);
    release(sim, wire);
}

static void end_of_stream(struct sim *sim, struct wire *wire, unsigned part,
                          bool closed_by_peer)
{
    if (wire->kind == WIRE_CLIENT) {
        sim_conn_down(sim, wire, part);
    } else {
        sim_peer_down(sim, wire, part, closed_by_peer);
    }
    wire_close(sim, wire, part, CLOSE_RESET);
}

void wire_reset(struct sim *sim, struct wire *wire, struct prng *prng)
{
    wire->was_reset = true;
    /* The connection may stall first, so that one end gives up while bytes are
     * still on their way to that end. */
    if (wire->kind != WIRE_CLIENT && !sim->options.prompt &&
        prng_below(prng, 3) == 0) {
        unsigned part = (unsigned)prng_below(prng, 2);
        uint64_t stall_us = 1 + prng_below(prng, LATE_US_MAX);

        wire_delay(sim, wire, 1 - part, stall_us);
        sim_schedule(sim, sim->now_us + prng_below(prng, stall_us / 2 + 1),
                     EVENT_BREAK, wire->index, part + 2, wire->stamp);
        return;
    }
    for (unsigned part = 0; part < 2; part++) {
        lose_suffix(sim, &wire->pipes[part], prng_next(prng));
        push_end(sim, wire, part,
                 prng_below(prng, 4) == 0 ? prng_below(prng, LATE_US_MAX) : 0);
    }
}

/* ---- arriving */

static void came_up(struct sim *sim, struct wire *wire, unsigned part)
{
    if (wire->ends[part] != END_COMING) {
        return;
    }
    if (wire->kind == WIRE_CLIENT) {
        sim_conn_up(sim, wire, part);
    } else {
        wire->ends[part] = END_UP;
        sim_peer_up(sim, wire, part);
    }
    wire_kick(sim, wire);
}

static void broke(struct sim *sim, struct wire *wire, const struct event *event)
{
    unsigned part = event->part & 1;

    if (wire->ends[part] == END_COMING) {
        sim_schedule(sim, sim->now_us + RESEND_US_MAX, event->kind,
                     event->index, event->part, event->stamp);
    } else if (wire->ends[part] == END_UP &&
               (event->part > 1 || wire->black_hole ||
                wire_path_is_cut(sim, wire, 0) ||
                wire_path_is_cut(sim, wire, 1))) {
        end_of_stream(sim, wire, part, false);
    }
}

/* The server whose process reads at this end; NULL: a client, or the process
 * has ended. */
static struct server *reader(struct sim *sim, const struct wire *wire,
                             unsigned part)
{
    if (!wire_end_is_server(wire, part) || wire->ends[part] == END_CLOSED) {
        return NULL;
    }
    return server_of(sim, wire->parts[part]);
}

static bool is_blocked(const struct sim *sim, const struct wire *wire,
                       unsigned from)
{
    enum end_state end = wire->ends[1 - from];

    return end == END_NONE || end == END_COMING || wire->black_hole ||
           wire_path_is_cut(sim, wire, from) ||
           (wire->kind == WIRE_CLIENT && sim_conn_blocked(wire, 1 - from));
}

/* Passes whole frames on while the reader reads. False: the reader has
 * ended. */
static bool take_frames(struct sim *sim, struct wire *wire, unsigned from,
                        struct slice *bytes)
{
    uint32_t size_max = wire->kind == WIRE_CLIENT ? sim->config.frame_size_max
                                                  : (uint32_t)PEER_FRAME_MAX;
    unsigned part = 1 - from;

    for (;;) {
        struct slice frame;
        size_t used;
        enum frame_status status;

        if (wire->ends[part] == END_CLOSED) {
            return false;
        }
        status = frame_next(*bytes, size_max, &frame, &used);
        if (status == FRAME_MORE) {
            return true;
        }
        if (wire->ends[part] == END_UP && is_blocked(sim, wire, from)) {
            wire->pipes[from].held = true;
            return true;
        }
        if (status == FRAME_TOO_BIG) {
            if (wire->kind != WIRE_CLIENT) {
                sim_fail(sim,
                         "Resources: server %u sent a frame over the "
                         "limit",
                         wire->parts[from]);
            }
            end_of_stream(sim, wire, part, false);
            return false;
        }
        *bytes = slice_after(*bytes, used);
        sim->events++;
        if (wire->kind == WIRE_CLIENT) {
            sim_conn_frame(sim, wire, frame);
        } else {
            sim_peer_frame(sim, wire, part, frame);
        }
    }
}

/* Appends bytes to those that have arrived. */
static void deliver(struct sim *sim, struct wire *wire, unsigned from,
                    struct slice bytes)
{
    struct pipe *pipe = &wire->pipes[from];
    struct slice left = bytes;

    if (!wire_end_is_server(wire, 1 - from)) {
        if (wire->ends[1 - from] == END_UP && bytes.len > 0) {
            sim_conn_bytes(sim, wire, 1 - from, bytes);
        }
        return;
    }
    if (pipe->partial.len > 0) {
        buf_append(&pipe->partial, bytes);
        left = buf_bytes(&pipe->partial);
        if (!take_frames(sim, wire, from, &left)) {
            buf_clear(&pipe->partial);
            return;
        }
        memmove(pipe->partial.data, left.ptr, left.len);
        pipe->partial.len = left.len;
    } else if (take_frames(sim, wire, from, &left) && left.len > 0) {
        buf_append(&pipe->partial, left);
    }
}

static void arrive(struct sim *sim, struct wire *wire, unsigned from)
{
    struct pipe *pipe = &wire->pipes[from];
    struct item *item;
    struct packet *packet;
    struct slice bytes;

    if (is_blocked(sim, wire, from)) {
        return;
    }
    if (pipe->held) {
        pipe->held = false;
        deliver(sim, wire, from, (struct slice){0});
        if (is_blocked(sim, wire, from)) {
            return;
        }
    }
    item = ring_first(&pipe->items);
    if (item == NULL) {
        return;
    }
    packet = item->packet;
    if (item->at_us > sim->now_us) {
        pipe_schedule(sim, wire, from);
        return;
    }
    if (packet == NULL) {
        pipe_empty(sim, pipe); /* bytes after it do not count */
        if (wire->ends[1 - from] == END_UP) {
            end_of_stream(sim, wire, 1 - from, !wire->was_reset);
        }
        return;
    }
    if (wire->ends[1 - from] == END_CLOSED) {
        reset_sender(sim, wire, 1 - from);
    }
    bytes =
        slice_make(packet->bytes + item->offset, packet->len - item->offset);
    if (sim->options.faults.split_bytes && bytes.len > 1 &&
        draw_chance(sim, PRNG_NET, 4)) {
        bytes.len = draw_chance(sim, PRNG_NET, 4)
                        ? 1
                        : (size_t)draw(sim, PRNG_NET, 1, bytes.len - 1);
    }
    pipe->bytes -= bytes.len;
    item->offset += (uint32_t)bytes.len;
    if (item->offset == packet->len) {
        ring_pop(&pipe->items);
    } else {
        packet->refs++;
        item->at_us = sim->now_us + draw(sim, PRNG_NET, 0, 500);
    }
    deliver(sim, wire, from, bytes);
    packet_unref(sim, packet);
    if (wire->kind == WIRE_CLIENT && from == 1) {
        sim_conn_sent(sim, wire);
    }
    if (pipe->items.count > 0) {
        pipe_schedule(sim, wire, from);
    }
}

void wire_event(struct sim *sim, const struct event *event)
{
    struct wire *wire = sim->wires[event->index];
    unsigned part = event->part & 1;
    struct server *server;

    if (wire->stamp != event->stamp) {
        return;
    }
    if (event->kind == EVENT_DIAL) {
        if (wire->kind == WIRE_CLIENT) {
            sim_conn_dialled(sim, wire);
        } else {
            sim_peer_dialled(sim, wire);
        }
        return;
    }
    server = reader(sim, wire, event->kind == EVENT_PIPE ? 1 - part : part);
    if (server != NULL && server->paused) {
        server_hold(server, event);
        return;
    }
    wire->busy = true;
    if (event->kind == EVENT_DRAINED) {
        sim_conn_drained(sim, wire);
    } else if (event->kind == EVENT_PIPE) {
        wire->pipes[part].scheduled = false;
        arrive(sim, wire, part);
    } else if (event->kind == EVENT_UP) {
        came_up(sim, wire, part);
    } else {
        broke(sim, wire, event);
    }
    wire->busy = false;
    release(sim, wire);
}

/* ---- stopped connections */

void wire_kick(struct sim *sim, struct wire *wire)
{
    for (unsigned part = 0; part < 2 && wire->stamp != 0; part++) {
        pipe_schedule(sim, wire, part);
    }
}

/* TCP sends lost packets again after a while. */
void wires_kick_all(struct sim *sim)
{
    for (size_t i = 0; i < sim->wires_count; i++) {
        struct wire *wire = sim->wires[i];

        for (unsigned part = 0; part < 2 && wire->stamp != 0; part++) {
            struct pipe *pipe = &wire->pipes[part];
            struct item *item = ring_first(&pipe->items);

            if (!pipe->scheduled && item != NULL) {
                uint64_t at_us =
                    sim->now_us + draw(sim, PRNG_NET, 0, RESEND_US_MAX);

                item->at_us = item->at_us < at_us ? at_us : item->at_us;
            }
            pipe_schedule(sim, wire, part);
        }
    }
}

void wire_delay(struct sim *sim, struct wire *wire, unsigned part,
                uint64_t by_us)
{
    struct pipe *pipe = &wire->pipes[part];

    if (pipe->last_at_us < sim->now_us) {
        pipe->last_at_us = sim->now_us;
    }
    for (size_t i = 0; i < pipe->items.count; i++) {
        struct item *item = ring_at(&pipe->items, i);

        item->at_us += by_us;
    }
    pipe->last_at_us += by_us;
}

void wire_silenced(struct sim *sim, struct wire *wire, unsigned part)
{
    uint64_t most_us = TIMEOUT_US_MAX;

    if (wire->kind == WIRE_MESH) {
        most_us = KEEPALIVE_US_MAX;
    } else if (!wire_end_is_server(wire, part) ||
               draw_chance(sim, PRNG_NET, 2)) {
        return; /* never: each waiting side has a time-out of its own */
    }
    sim_schedule(sim, sim->now_us + draw(sim, PRNG_NET, 200 * SIM_MS, most_us),
                 EVENT_BREAK, wire->index, part, wire->stamp);
}

void wires_silenced(struct sim *sim, unsigned from, unsigned to)
{
    for (size_t i = 0; i < sim->wires_count; i++) {
        struct wire *wire = sim->wires[i];

        if (wire->stamp == 0 || wire->kind == WIRE_CLIENT) {
            continue;
        }
        if ((wire->parts[0] == from && wire->parts[1] == to) ||
            (wire->parts[0] == to && wire->parts[1] == from)) {
            wire_silenced(sim, wire, 0);
            wire_silenced(sim, wire, 1);
        }
    }
}

void wires_break_at_peers(struct sim *sim, unsigned isolated)
{
    for (size_t i = 0; i < sim->wires_count; i++) {
        struct wire *wire = sim->wires[i];

        for (unsigned part = 0; part < 2; part++) {
            if (wire->stamp != 0 && wire->kind != WIRE_CLIENT &&
                wire->parts[1 - part] == isolated) {
                wire->was_reset = true;
                sim_schedule(sim, sim->now_us + delay_us(sim), EVENT_BREAK,
                             wire->index, part, wire->stamp);
            }
        }
    }
}
