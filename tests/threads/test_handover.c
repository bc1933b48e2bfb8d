/* Tests the passing of messages between threads. This is a plain program,
 * because Criterion cannot run under TSan.
 *
 * A channel delivers messages exactly once, in order and with their bytes. The
 * bytes stay unchanged until the batch is returned, and are then reused.
 * channel_full() stops a sender that has too many bytes in flight, and the
 * sender wakes up when some of them are returned.
 *
 * A mailbox delivers the messages of each sender exactly once and in order, and
 * the receiver sleeps only while the mailbox is empty. */
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "io/mailbox.h"
#include "server/clients/channel.h"

#define NOTES 300000
#define AWAY_MAX ((size_t)64 * 1024)

static struct channel channel;
static int to_receiver, to_sender;

static void sleep_until_woken(int fd)
{
    struct pollfd woken = {.fd = fd, .events = POLLIN};
    uint64_t times;

    CHECK(poll(&woken, 1, 60000) == 1); /* A timeout means a lost wake-up. */
    CHECK(read(fd, &times, sizeof(times)) == sizeof(times));
}

/* Returns the size of the message with this number. */
static size_t size_of(unsigned number)
{
    return 1 + number * 7 % 300;
}

static void check(const struct message *message, unsigned number)
{
    CHECK(message->type == CONN_FRAMES);
    CHECK(message->bytes.len == size_of(number));
    for (size_t i = 0; i < message->bytes.len; i++) {
        CHECK(message->bytes.ptr[i] == (uint8_t)number);
    }
}

static void *receive(void *arg)
{
    unsigned number = 0;

    (void)arg;
    while (number < NOTES) {
        struct batch *batch;

        sleep_until_woken(to_receiver);
        batch = channel_receive(&channel);
        while (batch != NULL) {
            struct batch *next = batch->next;

            for (size_t i = 0; i < batch->count; i++) {
                check(&batch->messages[i], number++);
            }
            channel_return_batch(&channel, batch);
            batch = next;
        }
    }
    return NULL;
}

static void add(struct message_block *block, unsigned number)
{
    size_t size = size_of(number);
    uint8_t *bytes = arena_alloc(block->bytes, size, 1);

    memset(bytes, (int)(uint8_t)number, size);
    *channel_add(&channel, size) =
        (struct message){.type = CONN_FRAMES, .bytes = slice_make(bytes, size)};
}

#define SENDERS 3
#define LETTERS 100000 /* of each sender */

static struct mailbox box;

struct letter {
    struct list link;
    unsigned sender, number;
};

static void *send_letters(void *arg)
{
    const unsigned *sender = arg;

    for (unsigned i = 0; i < LETTERS; i++) {
        struct letter *letter = MEM_NEW(struct letter);

        letter->sender = *sender;
        letter->number = i;
        mailbox_put(&box, &letter->link);
    }
    return NULL;
}

static void check_mailbox(void)
{
    unsigned senders[SENDERS], next[SENDERS] = {0};
    pthread_t threads[SENDERS];

    mailbox_init(&box);
    CHECK(mailbox_take(&box) == NULL);
    for (unsigned i = 0; i < SENDERS; i++) {
        senders[i] = i;
        CHECK(pthread_create(&threads[i], NULL, send_letters, &senders[i]) ==
              0);
    }
    for (unsigned i = 0; i < SENDERS * LETTERS; i++) {
        struct letter *letter =
            LIST_ENTRY(mailbox_wait(&box), struct letter, link);

        CHECK(letter->number == next[letter->sender]++);
        mem_free(letter);
    }
    for (unsigned i = 0; i < SENDERS; i++) {
        CHECK(pthread_join(threads[i], NULL) == 0);
    }
    CHECK(mailbox_take(&box) == NULL);
    CHECK(poll(&(struct pollfd){.fd = box.fd, .events = POLLIN}, 1, 0) == 0);
    mailbox_deinit(&box);
}

int main(void)
{
    struct message_block *free_list = NULL;
    unsigned waits = 0, free_blocks = 0;
    pthread_t receiver;

    to_receiver = eventfd(0, EFD_CLOEXEC);
    to_sender = eventfd(0, EFD_CLOEXEC);
    CHECK(to_receiver >= 0 && to_sender >= 0);
    channel_init(&channel, to_sender, to_receiver, AWAY_MAX);
    CHECK(pthread_create(&receiver, NULL, receive, NULL) == 0);
    for (unsigned number = 0; number < NOTES;) {
        struct message_block *block;

        while (channel_full(&channel)) {
            waits++;
            sleep_until_woken(to_sender);
        }
        free_blocks += free_list == NULL;
        block = message_block_take(&free_list);
        for (unsigned end = number + 1 + number % 90;
             number < end && number < NOTES; number++) {
            add(block, number);
        }
        channel_send(&channel, block);
    }
    CHECK(pthread_join(receiver, NULL) == 0);
    channel_reclaim(&channel);
    CHECK(channel.in_flight == 0);
    CHECK(free_blocks < 1000); /* About 6,000 blocks were filled. */
    channel_deinit(&channel);
    message_blocks_free(&free_list);
    (void)close(to_receiver);
    (void)close(to_sender);
    check_mailbox();
    (void)printf("handover: ok, %u waits, %u blocks\n", waits, free_blocks);
    return 0;
}
