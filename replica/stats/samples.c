/* Keeps a bounded, evenly spaced sample of the requests in a period. */
#include "replica/stats/samples.h"

#include "base/mem.h"

static struct slice copy_and_advance(uint8_t **to, struct slice text)
{
    struct slice copy = slice_make(*to, text.len);

    if (text.len > 0) {
        memcpy(*to, text.ptr, text.len);
    }
    *to += text.len;
    return copy;
}

/* Copies a sample into a single allocation, with its strings after the struct.
 * The caller must free the result. */
static struct sample *sample_copy(const struct sample *sample)
{
    struct slice path = slice_make(sample->path.ptr,
                                   min_size(sample->path.len, SAMPLE_PATH_MAX));
    struct sample *copy = mem_alloc(sizeof(*copy) + path.len +
                                    sample->identity.len + sample->address.len);
    uint8_t *texts = (uint8_t *)(copy + 1);

    *copy = *sample;
    copy->path = copy_and_advance(&texts, path);
    copy->identity = copy_and_advance(&texts, sample->identity);
    copy->address = copy_and_advance(&texts, sample->address);
    return copy;
}

/* Halves the number of samples and the sampling rate. The first sample of each
 * pair then represents both. */
static void halve_samples(struct samples *samples)
{
    for (size_t i = 0; i < SAMPLES_MAX / 2; i++) {
        struct sample *second = samples->items[2 * i + 1];

        samples->items[i] = samples->items[2 * i];
        samples->items[i]->requests += second->requests;
        mem_free(second);
    }
    samples->count = SAMPLES_MAX / 2;
    samples->skip = 2 * samples->skip + 1;
}

void samples_deinit(struct samples *samples)
{
    for (size_t i = 0; i < samples->count; i++) {
        mem_free(samples->items[i]);
    }
    *samples = (struct samples){0};
}

bool samples_try_skip(struct samples *samples, uint64_t requests)
{
    if (samples->skipped >= samples->skip) {
        return false;
    }
    samples->skipped++;
    samples->items[samples->count - 1]->requests += requests;
    return true;
}

void samples_add(struct samples *samples, const struct sample *sample)
{
    if (samples->count == SAMPLES_MAX) {
        halve_samples(samples);
    }
    samples->items[samples->count++] = sample_copy(sample);
    samples->skipped = 0;
}
