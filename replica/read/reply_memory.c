/* Prepares the memory for a large multiRead reply while transactions continue
 * to be applied.
 *
 * A multiRead must see one state of the tree, so the job that builds the reply
 * blocks transactions. Most of the time for writing to new memory is spent on
 * page faults, not on copying. If a reply exceeds reply_size_max, the job
 * therefore only measures the reply and stops. This file then allocates the
 * memory and touches every page, and a second job runs the whole request again.
 *
 * Only one connection at a time holds such memory, so that a burst of large
 * reads does not exceed clientMemoryMax before any reply has been sent. */
#include "base/mem.h"
#include "replica/replica_internal.h"

/* The cost of writing to new memory, as a multiple of the cost of copying. */
#define PAGE_FAULT_FACTOR 4
#define HUGE_PAGES_STEP_MIN ((size_t)256 * 1024)

bool reply_memory_wait(struct replica *r, struct conn *conn)
{
    struct reply_memory *memory = &r->conns.reply_memory;

    if (memory->holder == conn) {
        return reply_memory_has_work(memory);
    }
    if (conn->measured_reply > 0 && list_empty(&conn->reads.link)) {
        wait_for(r, &conn->reads, WAIT_MEMORY);
    }
    return conn->measured_reply > 0;
}

/* The spare capacity allows for data that grows before the second job. If the
 * data grows even more, that job measures the reply again. */
void reply_memory_allocate(struct replica *r, struct conn *conn)
{
    struct reply_memory *memory = &r->conns.reply_memory;

    memory->holder = conn;
    memory->bytes.capacity =
        min_size((size_t)conn->measured_reply + r->config.reply_size_max,
                 multi_read_reply_max(r, conn));
    memory->bytes.data = mem_alloc(memory->bytes.capacity);
}

static void touch_pages(uint8_t *bytes, size_t size)
{
    /* Use huge pages if possible, because freeing a gigabyte of small pages
     * would stall the event loop. The kernel requires one touched page. */
    if (size >= HUGE_PAGES_STEP_MIN) {
        bytes[size - 1] = 0;
        mem_use_huge_pages(&bytes[size - 1], 1);
    }
    memset(bytes, 0, size);
}

void reply_memory_continue(struct replica *r)
{
    struct reply_memory *memory = &r->conns.reply_memory;
    size_t size = min_size(memory->holder->measured_reply - memory->bytes.len,
                           max_bytes_per_step(r) / PAGE_FAULT_FACTOR);

    touch_pages(buf_extend(&memory->bytes, size), size);
    budget_charge_bytes(&r->budget, size * PAGE_FAULT_FACTOR);
    if (!reply_memory_has_work(memory)) {
        wait_for(r, &memory->holder->reads, WAIT_JOB);
    }
}

struct buf reply_memory_take(struct replica *r, struct conn *conn)
{
    struct reply_memory *memory = &r->conns.reply_memory;
    struct buf bytes = {0};

    if (memory->holder == conn) {
        bytes = memory->bytes;
        memory->bytes = (struct buf){0};
        memory->holder = NULL;
    }
    conn->measured_reply = 0;
    return bytes;
}

void reply_memory_release(struct replica *r, struct conn *conn)
{
    struct buf bytes = reply_memory_take(r, conn);

    buf_deinit(&bytes);
}
