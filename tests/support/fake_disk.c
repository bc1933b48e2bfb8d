/* An in-memory disk that performs operations only when the test requests it. */
#include "tests/support/fake_disk.h"

#include "base/check.h"
#include "base/mem.h"
#include "tests/support/lanes.h"

struct fake_disk {
    struct disk_model *model;
    struct lanes lanes;
    uint64_t checkpoints;
    int fail_next;
};

struct fake_disk *fake_disk_create(void)
{
    struct fake_disk *disk = MEM_NEW(struct fake_disk);

    disk->model = disk_model_create(1);
    lanes_init(&disk->lanes);
    return disk;
}

void fake_disk_destroy(struct fake_disk *disk)
{
    if (disk == NULL) {
        return;
    }
    lanes_finish(&disk->lanes);
    disk_model_destroy(disk->model);
    mem_free(disk);
}

struct disk_model *fake_disk_model(struct fake_disk *disk)
{
    return disk->model;
}

const struct durable_state *fake_disk_durable(struct fake_disk *disk)
{
    return disk_model_durable(disk->model);
}

void fake_disk_submit(struct fake_disk *disk, const struct store_op *op)
{
    lanes_push(&disk->lanes, op, 0);
}

/* Performs the next operation. */
static void carry_out(struct fake_disk *disk, struct store_result *result)
{
    int lane = lanes_next(&disk->lanes, true);
    const struct waiting *next = ring_at(&disk->lanes.lane[lane], 0);
    const struct store_op *op = &next->op;

    *result = (struct store_result){.type = op->type,
                                    .owner = op->owner,
                                    .seq = op->seq,
                                    .reader_id = op->reader_id};
    if (disk->fail_next != 0) {
        result->err = disk->fail_next;
        disk->fail_next = 0;
    } else {
        CHECK(disk_model_do(disk->model, op, result) == NULL);
        disk->checkpoints += op->type == STORE_CHECKPOINT && !op->more;
    }
    lanes_pop(&disk->lanes, lane);
}

bool fake_disk_next(struct fake_disk *disk, struct store_result *result)
{
    if (lanes_count(&disk->lanes) == 0) {
        return false;
    }
    carry_out(disk, result);
    return true;
}

size_t fake_disk_waiting(const struct fake_disk *disk)
{
    return lanes_count(&disk->lanes);
}

void fake_disk_crash(struct fake_disk *disk, size_t kept)
{
    struct store_result result;

    for (; kept > 0 && fake_disk_next(disk, &result); kept--) {
        store_result_release_blobs(&result);
    }
    lanes_clear(&disk->lanes);
    disk_model_process_ends(disk->model);
}

uint64_t fake_disk_checkpoints(const struct fake_disk *disk)
{
    return disk->checkpoints;
}

void fake_disk_fail_next(struct fake_disk *disk, int err)
{
    disk->fail_next = err;
}
