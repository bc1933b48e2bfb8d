/* Passes batches of messages from one thread to another, and returns them to
 * the sender for reuse once they are handled. */
#include "server/clients/channel.h"

#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"

#define BLOCK_CHUNK ((size_t)64 * 1024)
/* The maximum number of unused message blocks kept for reuse. Each block may
 * hold about 300 kB. */
#define BLOCKS_KEPT 8
/* When a batch is recycled, its message array is freed if it has space for more
 * messages than this. */
#define MESSAGES_KEPT 4096

void channel_init(struct channel *channel, int sender_fd, int receiver_fd,
                  size_t in_flight_max)
{
    *channel = (struct channel){.sender_fd = sender_fd,
                                .receiver_fd = receiver_fd,
                                .in_flight_max = in_flight_max};
    CHECK(pthread_mutex_init(&channel->mutex, NULL) == 0);
}

static bool free_list_is_full(const struct message_block *free)
{
    int count = 0;

    for (; free != NULL && count < BLOCKS_KEPT; free = free->next) {
        count++;
    }
    return count == BLOCKS_KEPT;
}

static void message_block_return(struct message_block *block)
{
    if (block == NULL || --block->batches > 0) {
        return;
    }
    if (free_list_is_full(*block->free_list)) {
        arena_destroy(block->bytes);
        mem_free(block);
    } else {
        arena_reset(block->bytes);
        block->next = *block->free_list;
        *block->free_list = block;
    }
}

static void free_batches(struct batch *batch)
{
    while (batch != NULL) {
        struct batch *next = batch->next;

        message_block_return(batch->block);
        mem_free(batch->messages);
        mem_free(batch);
        batch = next;
    }
}

void channel_deinit(struct channel *channel)
{
    free_batches(channel->sent);
    free_batches(channel->returned);
    free_batches(channel->free);
    free_batches(channel->filling);
    CHECK(pthread_mutex_destroy(&channel->mutex) == 0);
}

void channel_wake(int fd)
{
    uint64_t one = 1;

    CHECK(write(fd, &one, sizeof(one)) == sizeof(one));
}

/* ---- Sender functions ---- */

static void add_batch(struct channel *channel)
{
    if (channel->free == NULL) {
        channel->filling = MEM_NEW(struct batch);
        return;
    }
    channel->filling = channel->free;
    channel->free = channel->free->next;
    channel->filling->next = NULL;
}

struct message *channel_add(struct channel *channel, size_t size)
{
    struct batch *batch;

    if (channel->filling == NULL) {
        add_batch(channel);
    }
    batch = channel->filling;
    if (batch->count == 0) {
        size += BATCH_SIZE_MIN;
    }
    if (batch->count == batch->capacity) {
        batch->messages = mem_grow(batch->messages, &batch->capacity,
                                   batch->count + 1, sizeof(*batch->messages));
    }
    batch->size += size;
    channel->in_flight += size;
    return &batch->messages[batch->count++];
}

static void recycle_batches(struct channel *channel, struct batch *back)
{
    while (back != NULL) {
        struct batch *next = back->next;

        CHECK(channel->in_flight >= back->size);
        channel->in_flight -= back->size;
        message_block_return(back->block);
        if (back->capacity > MESSAGES_KEPT) {
            mem_free(back->messages);
            back->messages = NULL;
            back->capacity = 0;
        }
        *back = (struct batch){.next = channel->free,
                               .messages = back->messages,
                               .capacity = back->capacity};
        channel->free = back;
        back = next;
    }
}

struct message *channel_sole_message(struct channel *channel)
{
    bool taken;

    if (!channel_is_filling(channel) || channel->filling->count != 1) {
        return NULL;
    }
    CHECK(pthread_mutex_lock(&channel->mutex) == 0);
    taken = channel->sent == NULL;
    CHECK(pthread_mutex_unlock(&channel->mutex) == 0);
    return taken ? &channel->filling->messages[0] : NULL;
}

void channel_drop_message(struct channel *channel)
{
    CHECK(channel->filling->count == 1);
    channel->in_flight -= channel->filling->size;
    channel->filling->size = 0;
    channel->filling->count = 0;
}

struct batch *channel_end_batch(struct channel *channel,
                                struct message_block *block)
{
    struct batch *batch = channel->filling;

    if (!channel_is_filling(channel)) {
        return NULL;
    }
    batch->block = block;
    if (block != NULL) {
        block->batches++;
    }
    channel->filling = NULL;
    return batch;
}

void channel_send(struct channel *channel, struct message_block *block)
{
    struct batch *batch = channel_end_batch(channel, block);
    struct batch *back;
    bool was_empty;

    if (batch == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&channel->mutex) == 0);
    was_empty = channel->sent == NULL;
    if (was_empty) {
        channel->sent = batch;
    } else {
        channel->sent_last->next = batch;
    }
    channel->sent_last = batch;
    back = channel->returned;
    channel->returned = NULL;
    CHECK(pthread_mutex_unlock(&channel->mutex) == 0);
    if (was_empty) {
        channel_wake(channel->receiver_fd);
    }
    recycle_batches(channel, back);
}

void channel_reclaim(struct channel *channel)
{
    struct batch *back;

    CHECK(pthread_mutex_lock(&channel->mutex) == 0);
    back = channel->returned;
    channel->returned = NULL;
    CHECK(pthread_mutex_unlock(&channel->mutex) == 0);
    recycle_batches(channel, back);
}

bool channel_full(struct channel *channel)
{
    while (channel->in_flight > channel->in_flight_max) {
        struct batch *back;

        CHECK(pthread_mutex_lock(&channel->mutex) == 0);
        back = channel->returned;
        channel->returned = NULL;
        channel->blocked = back == NULL;
        CHECK(pthread_mutex_unlock(&channel->mutex) == 0);
        if (back == NULL) {
            return true;
        }
        recycle_batches(channel, back);
    }
    return false;
}

struct message_block *message_block_take(struct message_block **free_list)
{
    struct message_block *block = *free_list;

    if (block == NULL) {
        block = MEM_NEW(struct message_block);
        block->bytes = arena_create(BLOCK_CHUNK);
        block->free_list = free_list;
        return block;
    }
    *free_list = block->next;
    block->next = NULL;
    return block;
}

void message_blocks_free(struct message_block **free_list)
{
    while (*free_list != NULL) {
        struct message_block *block = *free_list;

        *free_list = block->next;
        arena_destroy(block->bytes);
        mem_free(block);
    }
}

/* ---- Receiver functions ---- */

struct batch *channel_receive(struct channel *channel)
{
    struct batch *batches;

    CHECK(pthread_mutex_lock(&channel->mutex) == 0);
    batches = channel->sent;
    channel->sent = NULL;
    channel->sent_last = NULL;
    CHECK(pthread_mutex_unlock(&channel->mutex) == 0);
    return batches;
}

void channel_return_batch(struct channel *channel, struct batch *batch)
{
    bool blocked;

    CHECK(pthread_mutex_lock(&channel->mutex) == 0);
    batch->next = channel->returned;
    channel->returned = batch;
    blocked = channel->blocked;
    channel->blocked = false;
    CHECK(pthread_mutex_unlock(&channel->mutex) == 0);
    if (blocked) {
        channel_wake(channel->sender_fd);
    }
}
