/* Runs the state machine of the fixture, and checks and records its effects. */
#include "tests/unit/zab/fixture.h"

#include <criterion/criterion.h>
#include <string.h>

#include "base/mem.h"
#include "proto/record.h"
#include "tests/support/zab_text.h"
#include "zab/proposal_cache.h"

void fixture_init(struct fixture *f, enum fixture_mode mode, unsigned voters,
                  unsigned observers)
{
    cr_assert(voters + observers <= FIXTURE_MEMBERS_MAX);
    *f = (struct fixture){
        .mode = mode,
        .config = {.self_id = 1,
                   .members = f->members,
                   .members_count = voters + observers,
                   .entropy = {0xab, 0xcd},
                   .proposals_inflight_max = 8},
        .disk = disk_model_create(1),
        .record_size = 10,
        .events_max = mode == FIXTURE_STANDALONE ? 256 : 8192,
    };
    for (unsigned i = 0; i < voters + observers; i++) {
        f->members[i] = (struct member){.id = i + 1, .weight = i < voters};
    }
    lanes_init(&f->pending);
    /* The array never moves, because tests keep pointers to events. */
    f->events = mem_alloc(f->events_max * sizeof(f->events[0]));
}

void fixture_init_standalone(struct fixture *f)
{
    fixture_init(f, FIXTURE_STANDALONE, 1, 0);
    f->records_per_read = 3;
}

void fixture_finish(struct fixture *f)
{
    zab_destroy(f->zab);
    lanes_finish(&f->pending);
    disk_model_destroy(f->disk);
    mem_free(f->events);
    buf_deinit(&f->trace);
    *f = (struct fixture){0};
}

void fixture_clear(struct fixture *f)
{
    f->events_count = 0;
}

void fixture_create(struct fixture *f)
{
    f->zab = zab_create(&f->config, &f->durable);
    fixture_clear(f);
    f->delivered = 0;
    f->tree_loads = 0;
    f->fatal_reason = NULL;
    f->corrupt = false;
}

bool fixture_in_phase(const struct fixture *f, const char *phase)
{
    return strcmp(zab_phase_name(f->zab), phase) == 0;
}

/* Asserts that a delivered transaction is committed, in order, and durable with
 * the same payload. */
static void check_delivery(struct fixture *f, const struct zab_effect *effect)
{
    zxid_t zxid = effect->deliver.zxid, stored_zxid = 0;
    struct store_op op = {.type = STORE_READ_LOG, .zxid = zxid - 1};
    struct store_result result = {0};
    struct slice list, stored;

    cr_assert_null(disk_model_do(f->disk, &op, &result));
    cr_assert_eq(result.err, 0);
    list = blob_bytes(result.payload);
    cr_assert(record_next_log(&list, &stored_zxid, &stored) == 0 &&
                  stored_zxid == zxid,
              "a transaction was delivered before it was durable");
    cr_assert(slice_equal(blob_bytes(effect->deliver.payload), stored));
    store_result_release_blobs(&result);
    cr_assert(f->tree_loads > 0);
    cr_assert(zxid_directly_follows(f->delivered, zxid));
    cr_assert(zxid <= zab_committed(f->zab));
}

static void check_standalone(struct fixture *f, const struct zab_effect *effect)
{
    enum zab_effect_type type = effect->type;

    cr_assert(type != ZAB_SEND && type != ZAB_CONNECT && type != ZAB_DROP_PEER,
              "a standalone server has no peers");
    if (type == ZAB_DELIVER) {
        check_delivery(f, effect);
    } else if (type == ZAB_TREE_BEGIN || type == ZAB_TREE_CHUNK) {
        cr_assert_eq(f->tree_loads, 0);
    }
}

static void submit(struct fixture *f, const struct store_op *op)
{
    cr_assert_eq(op->owner, STORE_FOR_ZAB);
    if (op->type == STORE_READ_LOG || op->type == STORE_READ_SNAP) {
        cr_assert(op->size_max > 0);
    } else if (f->mode != FIXTURE_LEARNER) {
        cr_assert(op->type == STORE_EPOCHS || op->type == STORE_APPEND ||
                      op->type == STORE_READ_CLOSE,
                  "only a learner may submit this operation");
    }
    lanes_push(&f->pending, op, 0);
}

/* Copies a sent message to the event and releases the message's payloads. */
static void record_message(struct fixture *f, struct fixture_event *event,
                           struct peer_msg *msg)
{
    cr_assert_neq(event->peers, 0);
    cr_assert(f->mode != FIXTURE_LEARNER || msg->payloads_count == 0,
              "a learner must not send payloads");
    event->msg = *msg;
    event->msg.payloads = NULL;
    if (msg->type == PEER_VOTE) {
        f->round = msg->vote.round;
    } else if (msg->type == PEER_NEW_EPOCH) {
        f->epoch = msg->epoch;
    } else if (msg->type == PEER_ACK_EPOCH) {
        cr_assert(msg->ack_epoch.epoch_ends_count <= FIXTURE_EPOCHS_MAX);
        for (size_t i = 0; i < msg->ack_epoch.epoch_ends_count; i++) {
            f->sent_epoch_ends[i] = msg->ack_epoch.epoch_ends[i];
        }
        event->msg.ack_epoch.epoch_ends = f->sent_epoch_ends;
    }
    for (uint32_t i = 0; i < msg->payloads_count; i++) {
        event->bytes += blob_bytes(msg->payloads[i]).len;
    }
    peer_msg_release_payloads(msg);
}

static void record_effect(struct fixture *f, struct zab_effect *effect)
{
    struct fixture_event *event;

    cr_assert(f->events_count < f->events_max);
    event = &f->events[f->events_count++];
    *event = (struct fixture_event){.type = effect->type,
                                    .link = effect->link,
                                    .peers = effect->peers,
                                    .why = effect->why};
    switch (effect->type) {
        case ZAB_SEND:
            record_message(f, event, &effect->message);
            break;
        case ZAB_STORE:
            submit(f, &effect->store);
            event->op = effect->store;
            event->op.payload = NULL;
            break;
        case ZAB_DELIVER:
            event->value = f->delivered = effect->deliver.zxid;
            blob_unref(effect->deliver.payload);
            break;
        case ZAB_BARRIER_DONE:
            event->value = effect->barrier;
            break;
        case ZAB_TREE_CHUNK:
            blob_unref(effect->deliver.payload);
            break;
        case ZAB_TREE_END:
            event->value = f->delivered = effect->deliver.zxid;
            f->tree_loads++;
            break;
        case ZAB_FATAL:
            cr_assert_neq(f->mode, FIXTURE_LEARNER, "%s", effect->why);
            f->fatal_reason = effect->why;
            f->corrupt = effect->damage;
            break;
        default:
            break;
    }
}

/* Replies for the learners to the last discovery PING at or after `from`. */
static void reply_to_discovery_ping(struct fixture *f, size_t from)
{
    struct peer_msg pong = {.type = PEER_PONG};
    uint64_t peers = 0;

    if (f->ignore_discovery_pings || !fixture_in_phase(f, "discovery")) {
        return;
    }
    for (size_t i = from; i < f->events_count; i++) {
        const struct fixture_event *event = &f->events[i];

        if (event->type == ZAB_SEND && event->msg.type == PEER_PING &&
            event->msg.ping.number > 0) {
            peers = event->peers;
            pong.ping.number = event->msg.ping.number;
        }
    }
    for (uint64_t id = 2; id <= f->config.members_count; id++) {
        if ((peers & BIT(id - 1)) != 0) {
            fixture_receive(f, PEER_LINK_LEARNER, id, &pong);
        }
    }
}

void fixture_input(struct fixture *f, const struct zab_input *input)
{
    struct zab_effects effects = {0};
    size_t first_event = f->events_count;
    char line[256];

    if (f->mode == FIXTURE_STANDALONE) {
        (void)zab_input_format(input, line, sizeof(line));
        buf_printf(&f->trace, "> %s\n", line);
    }
    zab_step(f->zab, input, &effects);
    for (size_t i = 0; i < effects.count; i++) {
        if (f->mode == FIXTURE_STANDALONE) {
            (void)zab_effect_format(&effects.items[i], line, sizeof(line));
            buf_printf(&f->trace, "%s\n", line);
            check_standalone(f, &effects.items[i]);
        }
        record_effect(f, &effects.items[i]);
    }
    mem_free(effects.items);
    if (f->mode == FIXTURE_LEADER) {
        reply_to_discovery_ping(f, first_event);
    }
}

void fixture_tick(struct fixture *f, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        fixture_input(f, &(struct zab_input){.type = ZAB_IN_TICK});
    }
}

void fixture_serve(struct fixture *f)
{
    fixture_create(f);
    fixture_tick(f, 1);
    fixture_settle(f);
    cr_assert(zab_can_propose(f->zab));
}

void fixture_link(struct fixture *f, enum peer_link link, uint64_t id, bool up)
{
    fixture_input(
        f, &(struct zab_input){.type = up ? ZAB_IN_PEER_UP : ZAB_IN_PEER_DOWN,
                               .link = link,
                               .peer_id = id});
}

void fixture_receive(struct fixture *f, enum peer_link link, uint64_t id,
                     const struct peer_msg *msg)
{
    fixture_input(f, &(struct zab_input){.type = ZAB_IN_MESSAGE,
                                         .link = link,
                                         .peer_id = id,
                                         .message = msg});
}

zxid_t fixture_propose_blob(struct fixture *f, struct blob *payload)
{
    fixture_input(
        f, &(struct zab_input){.type = ZAB_IN_PROPOSE, .proposal = payload});
    blob_unref(payload);
    return zab_last_logged_zxid(f->zab);
}

zxid_t fixture_propose(struct fixture *f, size_t size)
{
    zxid_t zxid = zab_next_zxid(f->zab);
    zxid_t logged = fixture_propose_blob(f, fixture_payload(zxid, size));

    cr_assert_eq(logged, zxid);
    return zxid;
}

void fixture_barrier(struct fixture *f, uint64_t number)
{
    fixture_input(
        f, &(struct zab_input){.type = ZAB_IN_BARRIER, .barrier = number});
}

size_t fixture_find(const struct fixture *f, enum zab_effect_type type,
                    size_t from)
{
    for (size_t i = from; i < f->events_count; i++) {
        if (f->events[i].type == type) {
            return i;
        }
    }
    return SIZE_MAX;
}

static bool is_sent(const struct fixture_event *event, enum peer_msg_type type,
                    uint64_t id)
{
    return event->type == ZAB_SEND && event->msg.type == type &&
           (id == 0 || (event->peers & BIT(id - 1)) != 0);
}

size_t fixture_find_sent(const struct fixture *f, enum peer_msg_type type,
                         uint64_t id, size_t from)
{
    for (size_t i = from; i < f->events_count; i++) {
        if (is_sent(&f->events[i], type, id)) {
            return i;
        }
    }
    return SIZE_MAX;
}

const struct fixture_event *fixture_last(const struct fixture *f,
                                         enum zab_effect_type type)
{
    for (size_t i = f->events_count; i > 0; i--) {
        if (f->events[i - 1].type == type) {
            return &f->events[i - 1];
        }
    }
    return NULL;
}

const struct fixture_event *fixture_sent(const struct fixture *f,
                                         enum peer_msg_type type, uint64_t id)
{
    for (size_t i = f->events_count; i > 0; i--) {
        if (is_sent(&f->events[i - 1], type, id)) {
            return &f->events[i - 1];
        }
    }
    return NULL;
}

const struct store_op *fixture_op(const struct fixture *f,
                                  enum store_op_type type)
{
    for (size_t i = f->events_count; i > 0; i--) {
        if (f->events[i - 1].op.type == type) {
            return &f->events[i - 1].op;
        }
    }
    return NULL;
}

size_t fixture_count(const struct fixture *f, enum zab_effect_type type)
{
    size_t count = 0;

    for (size_t i = 0; i < f->events_count; i++) {
        count += f->events[i].type == type;
    }
    return count;
}

size_t fixture_sent_count(const struct fixture *f, enum peer_msg_type type,
                          uint64_t id)
{
    size_t count = 0;

    for (size_t i = 0; i < f->events_count; i++) {
        count += is_sent(&f->events[i], type, id);
    }
    return count;
}

size_t fixture_op_count(const struct fixture *f, enum store_op_type type)
{
    size_t count = 0;

    for (size_t i = 0; i < f->events_count; i++) {
        count += f->events[i].op.type == type;
    }
    return count;
}

size_t fixture_completions(const struct fixture *f)
{
    return fixture_count(f, ZAB_DELIVER) + fixture_count(f, ZAB_BARRIER_DONE);
}

const struct fixture_event *fixture_completion(const struct fixture *f,
                                               size_t n)
{
    cr_assert(n < fixture_completions(f));
    for (const struct fixture_event *event = f->events;; event++) {
        if ((event->type == ZAB_DELIVER || event->type == ZAB_BARRIER_DONE) &&
            n-- == 0) {
            return event;
        }
    }
}

void fixture_expect_trace(struct fixture *f, const char *expected)
{
    struct slice trace = buf_bytes(&f->trace);

    cr_assert(slice_equal_text(trace, expected), "the trace is\n%.*s",
              (int)trace.len, trace.ptr);
    buf_clear(&f->trace);
}
