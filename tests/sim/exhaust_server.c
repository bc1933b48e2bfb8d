/* One server: zab and its disk. Reads complete at once. There are no
 * checkpoints, so a tree that is sent is empty. */
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "tests/sim/exhaust.h"
#include "tests/sim/exhaust_disk.h"
#include "tests/sim/exhaust_region.h"
#include "tests/sim/exhaust_table.h"
#include "tests/support/zab_text.h"

#define READS_MAX 16U
#define EFFECTS_MAX 512U

/* Stored at the region's beginning. */
struct server {
    unsigned index;
    struct zab *zab; /* NULL: the server is down */
    struct disk disk;
    struct entries delivered;
};

/* A region, stored as its difference from the first one of the same server. */
struct state {
    uint64_t key; /* hash of the relevant state */
    struct server_info info;
    unsigned index;
    bool based; /* false: blocks has the whole region */
    uint32_t blocks_count, used;
    /* For each block: 16 bits of index, REGION_BLOCK bytes. */
    uint8_t *blocks;
};

struct step {
    uint64_t key;
    uint32_t next, outputs, outputs_count;
    const char *broken;
};

struct frame {
    uint64_t key;
    size_t begin, len;
};

struct servers {
    uint32_t counter_max;
    bool change;
    struct state *states;
    size_t states_count, states_capacity;
    struct table by_hash;
    struct step *steps;
    size_t steps_count, steps_capacity;
    struct table by_key;
    struct output *outputs;
    size_t outputs_count, outputs_capacity;
    struct frame *frames;
    size_t frames_count, frames_capacity;
    struct table by_frame;
    struct buf bytes; /* bytes of the frames */
    uint8_t *bases[SERVERS];
    size_t base_sizes[SERVERS];
    /* Valid during a step. */
    struct zab_effects effects;
    struct arena *arena;
    struct buf scratch;
    struct store_op reads[READS_MAX];
    size_t reads_count;
    const char *broken;
    FILE *tell;
};

static void step(struct servers *s, struct zab_input *input);

static const struct member three[SERVERS] = {
    {.id = 1, .weight = 1}, {.id = 2, .weight = 1}, {.id = 3, .weight = 1}};
/* Only server 3 knows about itself. */
static const struct member two[SERVERS] = {
    {.id = 1, .weight = 1}, {.id = 2, .weight = 1}, {.id = 3}};

/* The voters after the change. */
static const struct member successors[] = {{.id = 2, .weight = 1},
                                           {.id = 3, .weight = 1}};

struct servers *servers_create(uint32_t counter_max, bool change)
{
    struct servers *s = MEM_NEW(struct servers);

    s->counter_max = counter_max;
    s->change = change;
    s->arena = arena_create(4096);
    s->effects.items = MEM_ARRAY(struct zab_effect, EFFECTS_MAX);
    s->effects.capacity = EFFECTS_MAX;
    return s;
}

bool servers_change(const struct servers *s)
{
    return s->change;
}

void servers_destroy(struct servers *s)
{
    for (size_t i = 0; i < s->states_count; i++) {
        mem_free(s->states[i].blocks);
    }
    for (unsigned i = 0; i < SERVERS; i++) {
        mem_free(s->bases[i]);
    }
    mem_free(s->states);
    mem_free(s->by_hash.slots);
    mem_free(s->steps);
    mem_free(s->by_key.slots);
    mem_free(s->outputs);
    mem_free(s->frames);
    mem_free(s->by_frame.slots);
    mem_free(s->effects.items);
    buf_deinit(&s->bytes);
    buf_deinit(&s->scratch);
    arena_destroy(s->arena);
    mem_free(s);
}

static void save_blocks(struct servers *s, struct state *state)
{
    const uint8_t *bytes = region_bytes();
    uint8_t **base = &s->bases[state->index], *to;
    size_t used = region_used();

    if (*base == NULL && state->info.up) {
        *base = mem_alloc(used);
        memcpy(*base, bytes, used);
        s->base_sizes[state->index] = used;
    }
    state->used = (uint32_t)used;
    state->based = *base != NULL;
    buf_clear(&s->scratch);
    for (size_t at = 0; at < used; at += REGION_BLOCK) {
        if (state->based && at < s->base_sizes[state->index] &&
            memcmp(bytes + at, *base + at, REGION_BLOCK) == 0) {
            continue;
        }
        to = buf_extend(&s->scratch, 2 + REGION_BLOCK);
        bytes_store16(to, (uint16_t)(at / REGION_BLOCK));
        memcpy(to + 2, bytes + at, REGION_BLOCK);
        state->blocks_count++;
    }
    state->blocks = mem_alloc(s->scratch.len);
    memcpy(state->blocks, s->scratch.data, s->scratch.len);
}

static struct server_info describe(const struct server *server)
{
    struct server_info info = {
        .up = server->zab != NULL,
        .writes = server->disk.writes_count,
        .accepted_stored = server->disk.accepted,
        .current_stored = server->disk.current,
        .log = server->disk.log,
        .delivered = server->delivered,
    };

    if (info.up) {
        info.can_propose = zab_can_propose(server->zab);
        info.can_change =
            zab_can_change_members(server->zab) &&
            zab_can_commit_with(server->zab,
                                &(struct member_list){successors, 2});
        info.must_end_change = zab_must_finalize_members(server->zab);
        info.role = zab_role(server->zab);
        info.leader_id = zab_leader_id(server->zab);
        info.epoch = zab_epoch(server->zab);
    }
    return info;
}

static uint64_t hash_server(const struct server *server)
{
    uint64_t hash = disk_hash(&server->disk, server->index);
    uint64_t zab = server->zab != NULL ? zab_state_hash(server->zab) : 0;

    hash = exhaust_hash(hash, &zab, sizeof(zab));
    return exhaust_hash(hash, &server->delivered, sizeof(server->delivered));
}

/* Saves the region's state, and returns its number. */
static uint32_t save(struct servers *s)
{
    const struct server *server = region_root();
    uint64_t hash = hash_server(server);
    uint32_t *slot =
        table_find(&s->by_hash, hash, s->states, sizeof(*s->states));
    struct state *state;

    if (*slot != TABLE_NONE) {
        return *slot;
    }
    s->states = mem_grow(s->states, &s->states_capacity, s->states_count + 1,
                         sizeof(*s->states));
    *slot = (uint32_t)s->states_count;
    state = &s->states[s->states_count];
    s->states_count++;
    *state = (struct state){.key = hash, .index = server->index};
    state->info = describe(server);
    save_blocks(s, state);
    s->by_hash.count++;
    table_grow(&s->by_hash, s->states, sizeof(*s->states));
    return (uint32_t)(s->states_count - 1);
}

uint32_t server_first(struct servers *s, unsigned index,
                      const struct server_disk *disk)
{
    struct server *server = region_reset(sizeof(*server));

    server->index = index;
    disk_init(&server->disk, disk);
    return save(s);
}

static void crash(unsigned survive)
{
    struct server copy = *(struct server *)region_root();
    struct server *server = region_reset(sizeof(*server));

    disk_crash(&copy.disk, survive);
    server->index = copy.index;
    server->disk = copy.disk;
}

static void start(struct servers *s)
{
    struct server *server = region_root();
    struct disk_room room;
    struct durable_state state;
    struct zab_config config = {
        .self_id = three[server->index].id,
        .members = s->change ? two : three,
        .members_count = s->change && server->index < 2 ? 2 : SERVERS,
        .members_of_record = s->change && server->index == 2,
        .joins = s->change && server->index == 2,
        .members_change = s->change,
        .ticks_init_max = 20,
        .ticks_sync_max = 20,
        .ticks_heartbeat = 4,
        .ticks_leader_timeout = 10,
        .entropy = DISK_CLUSTER_ID,
        .proposals_inflight_max = 4,
        .counter_max = s->counter_max,
        .seed = server->index + 1,
    };

    region_enter(); /* zab keeps payloads */
    state = disk_state(&server->disk, &room);
    server->zab = zab_create(&config, &state);
    for (size_t i = 0; i < state.members_count; i++) {
        blob_unref(state.members[i].payload);
    }
    region_leave();
    step(s, &(struct zab_input){.type = ZAB_IN_TICK});
}

static void on_message(struct servers *s, const struct input *input)
{
    const struct frame *frame = &s->frames[input->number - MESSAGE_FIRST];
    struct slice bytes = slice_make(s->bytes.data + frame->begin, frame->len);
    struct zab_input in = {.type = ZAB_IN_MESSAGE, .link = input->link};
    struct peer_msg msg;

    in.peer_id = three[input->peer].id;
    arena_reset(s->arena);
    region_enter(); /* zab may keep payloads */
    CHECK(peer_msg_decode(slice_after(bytes, 4), s->arena, &msg) == 0);
    in.message = &msg;
    region_leave();
    step(s, &in);
    peer_msg_release_payloads(&msg);
}

static void on_stored(struct servers *s)
{
    struct server *server = region_root();
    struct zab_input in = {.type = ZAB_IN_STORED};
    struct store_result result = {.type = server->disk.writes[0].type};

    result.seq = disk_sync(&server->disk);
    if (result.type == STORE_SNAP_END) {
        in.type = ZAB_IN_RESULT;
        in.result = &result;
    } else {
        in.stored_seq = result.seq;
    }
    step(s, &in);
}

static void propose(struct servers *s, unsigned number)
{
    struct zab_input in = {.type = ZAB_IN_PROPOSE};

    region_enter();
    in.proposal = disk_payload((uint16_t)number);
    region_leave();
    step(s, &in);
    blob_unref(in.proposal);
}

static void load(const struct servers *s, uint32_t id)
{
    const struct state *state = &s->states[id];
    const uint8_t *from = state->blocks;
    uint8_t *bytes = region_bytes();

    if (state->based) {
        size_t size = s->base_sizes[state->index];

        memcpy(bytes, s->bases[state->index],
               size < state->used ? size : state->used);
    }
    for (uint32_t i = 0; i < state->blocks_count; i++) {
        memcpy(bytes + (size_t)bytes_load16(from) * REGION_BLOCK, from + 2,
               REGION_BLOCK);
        from += 2 + REGION_BLOCK;
    }
}

static uint32_t react(struct servers *s, uint32_t state,
                      const struct input *input)
{
    struct zab_input in = {.link = input->link};

    in.peer_id = three[input->peer].id;
    load(s, state);
    s->broken = NULL;
    switch (input->kind) {
        case INPUT_UP:
        case INPUT_DOWN:
            in.type =
                input->kind == INPUT_UP ? ZAB_IN_PEER_UP : ZAB_IN_PEER_DOWN;
            step(s, &in);
            break;
        case INPUT_MESSAGE:
            on_message(s, input);
            break;
        case INPUT_STORED:
            on_stored(s);
            break;
        case INPUT_TICK:
            in.type = ZAB_IN_TICK;
            step(s, &in);
            break;
        case INPUT_RESIGN:
            in.type = ZAB_IN_RESIGN;
            step(s, &in);
            break;
        case INPUT_PROPOSE:
            propose(s, input->number);
            break;
        case INPUT_CRASH:
            crash(input->number);
            break;
        case INPUT_START:
            start(s);
            break;
    }
    return save(s);
}

struct reaction server_react(struct servers *s, uint32_t state,
                             const struct input *input)
{
    uint64_t key = (uint64_t)state << 32 | (uint64_t)input->kind << 28 |
                   (uint64_t)input->link << 24 | (uint64_t)input->peer << 20 |
                   input->number;
    uint32_t *slot = table_find(&s->by_key, key, s->steps, sizeof(*s->steps));
    const struct step *known;

    CHECK(input->number < 1U << 20);
    if (*slot == TABLE_NONE) {
        size_t outputs = s->outputs_count;
        uint32_t next = react(s, state, input);

        s->steps = mem_grow(s->steps, &s->steps_capacity, s->steps_count + 1,
                            sizeof(*s->steps));
        s->steps[s->steps_count] = (struct step){
            .key = key,
            .next = next,
            .outputs = (uint32_t)outputs,
            .outputs_count = (uint32_t)(s->outputs_count - outputs),
            .broken = s->broken,
        };
        *slot = (uint32_t)s->steps_count;
        s->steps_count++;
        s->by_key.count++;
        table_grow(&s->by_key, s->steps, sizeof(*s->steps));
        known = &s->steps[s->steps_count - 1];
    } else {
        known = &s->steps[*slot];
    }
    return (struct reaction){
        .next = known->next,
        .outputs = s->outputs + known->outputs,
        .outputs_count = known->outputs_count,
        .broken = known->broken,
    };
}

const struct server_info *server_info(const struct servers *s, uint32_t state)
{
    return &s->states[state].info;
}

void server_tell(struct servers *s, uint32_t state, const struct input *input,
                 FILE *out)
{
    size_t outputs = s->outputs_count;

    s->tell = out;
    (void)react(s, state, input);
    s->tell = NULL;
    s->outputs_count = outputs;
}

size_t servers_states(const struct servers *s)
{
    return s->states_count;
}

size_t servers_steps(const struct servers *s)
{
    return s->steps_count;
}

static void answer(struct servers *s, const struct store_op *op)
{
    const struct server *server = region_root();
    struct zab_input in = {.type = ZAB_IN_RESULT};
    struct store_result result = {.type = op->type,
                                  .owner = op->owner,
                                  .seq = op->seq,
                                  .reader_id = op->reader_id,
                                  .last = true};

    buf_clear(&s->scratch);
    if (op->type == STORE_READ_LOG) {
        result.zxid = disk_read_log(&server->disk, op->zxid, &s->scratch);
    }
    if (op->type != STORE_SNAP_CHUNK) {
        region_enter();
        result.payload = blob_copy(buf_bytes(&s->scratch));
        region_leave();
    }
    in.result = &result;
    step(s, &in);
    blob_unref(result.payload);
}

/* Checks that what is acknowledged is durable. */
static const char *check_message(const struct server *server,
                                 const struct peer_msg *msg)
{
    const struct disk *disk = &server->disk;
    zxid_t last = disk_last(disk);

    switch ((int)msg->type) {
        case PEER_ACK_EPOCH:
            return msg->ack_epoch.counted && disk->accepted < msg->epoch
                       ? "an epoch is promised, and not durable"
                       : NULL;
        case PEER_ACK_NEW_LEADER:
            if (disk->current < msg->epoch) {
                return "an epoch is taken up, and not durable";
            }
            return last < msg->zxid ? "a history is acknowledged, not durable"
                                    : NULL;
        case PEER_ACK:
            return last < msg->zxid ? "a proposal is acknowledged, not durable"
                                    : NULL;
        default:
            return NULL;
    }
}

static struct output *put_output(struct servers *s, enum output_kind kind,
                                 const struct zab_effect *effect)
{
    const struct server *server = region_root();
    struct output *output;
    unsigned peers = 0;

    for (size_t i = 0; i < zab_slots_count(server->zab); i++) {
        if ((effect->peers >> i & 1) != 0) {
            peers |= 1U << (zab_member_id(server->zab, i) - 1);
        }
    }
    s->outputs = mem_grow(s->outputs, &s->outputs_capacity,
                          s->outputs_count + 1, sizeof(*s->outputs));
    output = &s->outputs[s->outputs_count];
    s->outputs_count++;
    *output = (struct output){(uint8_t)kind, (uint8_t)effect->link,
                              (uint8_t)peers, 0};
    return output;
}

/* Returns the number of a message; equal messages have the same. */
static uint16_t intern(struct servers *s, struct slice frame)
{
    uint64_t key = exhaust_hash(frame.len, frame.ptr, frame.len);
    uint32_t *slot =
        table_find(&s->by_frame, key, s->frames, sizeof(*s->frames));
    uint32_t number = *slot;

    if (number == TABLE_NONE) {
        number = (uint32_t)s->frames_count;
        CHECK(number + MESSAGE_FIRST <= UINT16_MAX);
        s->frames = mem_grow(s->frames, &s->frames_capacity,
                             s->frames_count + 1, sizeof(*s->frames));
        s->frames[number].key = key;
        s->frames[number].begin = s->bytes.len;
        s->frames[number].len = frame.len;
        s->frames_count++;
        buf_append(&s->bytes, frame);
        *slot = number;
        s->by_frame.count++;
        table_grow(&s->by_frame, s->frames, sizeof(*s->frames));
    }
    return (uint16_t)(number + MESSAGE_FIRST);
}

static void send_message(struct servers *s, struct zab_effect *effect)
{
    const char *broken = check_message(region_root(), &effect->message);

    if (broken != NULL) {
        s->broken = broken;
    }
    buf_clear(&s->scratch);
    peer_msg_encode_head(&effect->message, &s->scratch);
    for (uint32_t i = 0; i < effect->message.payloads_count; i++) {
        buf_append(&s->scratch, blob_bytes(effect->message.payloads[i]));
    }
    put_output(s, OUTPUT_SEND, effect)->message =
        intern(s, buf_bytes(&s->scratch));
    peer_msg_release_payloads(&effect->message);
}

static void store(struct servers *s, const struct store_op *op)
{
    struct server *server = region_root();

    switch (op->type) {
        case STORE_READ_LOG:
        case STORE_READ_SNAP:
        case STORE_SNAP_CHUNK:
            CHECK(s->reads_count < READS_MAX);
            s->reads[s->reads_count] = *op;
            s->reads_count++;
            break;
        case STORE_EPOCHS:
        case STORE_APPEND:
        case STORE_TRUNCATE:
        case STORE_SNAP_END:
            disk_write(&server->disk, op);
            break;
        case STORE_READ_CLOSE:
        case STORE_PURGE:
        case STORE_CHECKPOINT:
        case STORE_SNAP_BEGIN:
            break;
    }
}

static void deliver(struct servers *s, const struct zab_effect *effect)
{
    struct server *server = region_root();
    struct entries *delivered = &server->delivered;
    struct entry entry = {zxid_epoch(effect->deliver.zxid),
                          (uint16_t)zxid_counter(effect->deliver.zxid),
                          disk_number(effect->deliver.payload)};

    if (delivered->count == ENTRIES_MAX) {
        s->broken = "more is delivered than was proposed";
        return;
    }
    if ((entry.number == JOINT || entry.number == FINAL) &&
        !disk_has(&server->disk, &entry)) {
        s->broken = "a membership record is delivered before it is stored";
    }
    delivered->items[delivered->count] = entry;
    delivered->count++;
}

static void carry_out(struct servers *s, struct zab_effect *effect)
{
    switch (effect->type) {
        case ZAB_SEND:
            send_message(s, effect);
            break;
        case ZAB_STORE:
            store(s, &effect->store);
            blob_unref(effect->store.payload);
            break;
        case ZAB_DELIVER:
            deliver(s, effect);
            blob_unref(effect->deliver.payload);
            break;
        case ZAB_TREE_BEGIN:
            ((struct server *)region_root())->delivered.count = 0;
            break;
        case ZAB_CONNECT:
            (void)put_output(s, OUTPUT_CONNECT, effect);
            break;
        case ZAB_DROP_PEER:
            (void)put_output(s, OUTPUT_DROP, effect);
            break;
        case ZAB_FATAL:
            s->broken = effect->why;
            break;
        case ZAB_MEMBERS:
        case ZAB_BARRIER_DONE:
        case ZAB_TREE_CHUNK:
        case ZAB_TREE_END:
        case ZAB_ROLE:
            break;
    }
}

static void step(struct servers *s, struct zab_input *input)
{
    struct server *server = region_root();
    char line[512];

    if (s->tell != NULL) {
        (void)zab_input_format(input, line, sizeof(line));
        (void)fprintf(s->tell, "    %u < %s\n", server->index + 1, line);
        (void)fflush(s->tell); /* a CHECK may end the program */
    }
    s->effects.count = 0;
    region_enter();
    zab_step(server->zab, input, &s->effects);
    region_leave();
    CHECK(s->effects.capacity == EFFECTS_MAX);
    for (size_t i = 0; i < s->effects.count; i++) {
        if (s->tell != NULL) {
            (void)zab_effect_format(&s->effects.items[i], line, sizeof(line));
            (void)fprintf(s->tell, "    %u > %s\n", server->index + 1, line);
        }
        carry_out(s, &s->effects.items[i]);
    }
    if (s->reads_count > 0) {
        struct store_op op = s->reads[0];

        s->reads_count--;
        memmove(s->reads, s->reads + 1, s->reads_count * sizeof(op));
        answer(s, &op);
    }
}
