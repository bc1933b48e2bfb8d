/* Tests of the queue that keeps replies in request order. */
#include <criterion/criterion.h>

#include "base/prng.h"
#include "session/reply_queue.h"

static size_t total; /* bytes that the queues reference */

static struct blob *blob(const char *text)
{
    return blob_copy(slice_from_text(text));
}

static bool head_is(const struct reply_queue *order, enum reply_queue_type type,
                    const char *text)
{
    struct reply_queue_head head;

    return reply_queue_head(order, &head) && head.type == type &&
           slice_equal(blob_bytes(head.bytes), slice_from_text(text));
}

Test(session_order, an_empty_queue_has_no_head)
{
    struct reply_queue *order = reply_queue_create(&total);
    struct reply_queue_head head;

    cr_assert(reply_queue_empty(order));
    cr_assert_eq(reply_queue_count(order), 0);
    cr_assert_not(reply_queue_head(order, &head));
    cr_assert_not(reply_queue_set_reply(order, 1, blob("nobody waits")));
    reply_queue_destroy(order);
    reply_queue_destroy(NULL);
}

Test(session_order, replies_are_dequeued_in_request_order)
{
    struct reply_queue *order = reply_queue_create(&total);
    struct reply_queue_head head;

    reply_queue_push_placeholder(order, 10);
    reply_queue_push_frame(order, blob("read"));
    reply_queue_push_placeholder(order, 11);
    reply_queue_push_reply(order, blob("refused"));
    cr_assert_eq(reply_queue_count(order), 4);
    cr_assert_eq(reply_queue_read_count(order), 1);
    cr_assert(reply_queue_set_reply(order, 11, blob("second")));
    cr_assert(reply_queue_head(order, &head));
    cr_assert_eq(head.type, REPLY_QUEUE_WAITING);
    cr_assert_eq(head.origin_request, 10);
    cr_assert_null(head.bytes);
    cr_assert(reply_queue_set_reply(order, 10, blob("first")));
    cr_assert_not(reply_queue_set_reply(order, 10, blob("twice")));
    cr_assert(head_is(order, REPLY_QUEUE_REPLY, "first"));
    reply_queue_pop(order);
    cr_assert(head_is(order, REPLY_QUEUE_FRAME, "read"));
    reply_queue_pop(order);
    cr_assert_eq(reply_queue_read_count(order), 0);
    cr_assert(head_is(order, REPLY_QUEUE_REPLY, "second"));
    reply_queue_pop(order);
    cr_assert(head_is(order, REPLY_QUEUE_REPLY, "refused"));
    cr_assert_eq(reply_queue_bytes(order), 7);
    cr_assert_eq(total, 7);
    reply_queue_pop(order);
    cr_assert_eq(reply_queue_bytes(order), 0);
    cr_assert_eq(total, 0);
    cr_assert(reply_queue_empty(order));
    reply_queue_destroy(order);
}

Test(session_order, destroying_the_queue_frees_its_entries)
{
    struct reply_queue *order = reply_queue_create(&total);

    for (uint64_t i = 0; i < 20; i++) {
        reply_queue_push_placeholder(order, i);
        reply_queue_push_frame(order, blob("read"));
        reply_queue_push_reply(order, blob("reply"));
    }
    reply_queue_destroy(order); /* the leak checker verifies this */
}

Test(session_order, random_operations_match_a_reference_array)
{
    enum { ITEMS = 40000 };
    static enum reply_queue_type types[ITEMS];
    static bool answered[ITEMS];
    struct reply_queue *order = reply_queue_create(&total);
    struct prng prng;
    size_t first = 0, end = 0;

    prng_init(&prng, 9);
    while (end < ITEMS) {
        uint64_t kind = prng_below(&prng, 100);

        if (kind < 40) {
            types[end] = REPLY_QUEUE_WAITING;
            reply_queue_push_placeholder(order, end++);
        } else if (kind < 50) {
            types[end++] = REPLY_QUEUE_FRAME;
            reply_queue_push_frame(order, blob("f"));
        } else if (kind < 75 && end > first) {
            size_t which = first + prng_below(&prng, end - first);
            bool waits =
                types[which] == REPLY_QUEUE_WAITING && !answered[which];

            cr_assert_eq(reply_queue_set_reply(order, which, blob("r")), waits);
            answered[which] = true;
        } else if (end > first) {
            struct reply_queue_head head;

            cr_assert(reply_queue_head(order, &head));
            if (types[first] == REPLY_QUEUE_FRAME) {
                cr_assert_eq(head.type, REPLY_QUEUE_FRAME);
            } else {
                cr_assert_eq(head.type, answered[first] ? REPLY_QUEUE_REPLY
                                                        : REPLY_QUEUE_WAITING);
            }
            reply_queue_pop(order);
            first++;
        }
        cr_assert_eq(reply_queue_count(order), end - first);
    }
    reply_queue_destroy(order);
}
