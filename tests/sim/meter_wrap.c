/* The functions that the linker's --wrap option substitutes for those in
 * meter_ldflags (local.mk). Each reports to the running meter, and calls the
 * original function. */
#include "base/slice.h"
#include "tests/sim/meter.h"

/* Low estimates, so that correct code is never measured above its real cost. */
#define COMPARISON_TICKS 4   /* 0.5 ns */
#define CALL_TICKS 64        /* 8 ns */
#define ALLOCATION_TICKS 256 /* 30 ns */
/* A comparison usually ends within the first few bytes, so only a fraction of
 * the compared length is charged. */
#define COMPARED_BYTES_PER_TICK 4

/* The runtimes of the sanitizers copy memory before they are initialized. */
#ifdef __clang__
#define UNINSTRUMENTED \
    __attribute__((no_sanitize("address", "undefined", "coverage")))
#else
#define UNINSTRUMENTED __attribute__((no_sanitize("address", "undefined")))
#endif

/* Declares the original function, and begins the definition of its wrapper. */
#define WRAP(type, name, ...)        \
    type __real_##name(__VA_ARGS__); \
    type __wrap_##name(__VA_ARGS__); \
    UNINSTRUMENTED type __wrap_##name(__VA_ARGS__)

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

UNINSTRUMENTED static inline void count_work(uint64_t ticks)
{
    if (meter_running != NULL) {
        meter_running->ticks += ticks;
    }
}

UNINSTRUMENTED static void *count_block(struct meter *meter, void *block,
                                        size_t size)
{
    count_work(ALLOCATION_TICKS);
    if (meter != NULL) {
        meter_add_block(meter, block, size);
    }
    return block;
}

WRAP(int, memcmp, const void *a, const void *b, size_t size)
{
    count_work(CALL_TICKS + size / COMPARED_BYTES_PER_TICK);
    return __real_memcmp(a, b, size);
}

WRAP(void *, memcpy, void *to, const void *from, size_t size)
{
    count_work(CALL_TICKS + size);
    return __real_memcpy(to, from, size);
}

WRAP(void *, memmove, void *to, const void *from, size_t size)
{
    count_work(CALL_TICKS + size);
    return __real_memmove(to, from, size);
}

WRAP(uint64_t, hash_bytes, uint64_t seed, struct slice bytes)
{
    count_work(CALL_TICKS + bytes.len);
    return __real_hash_bytes(seed, bytes);
}

WRAP(void *, mem_alloc, size_t size)
{
    return count_block(meter_running, __real_mem_alloc(size), size);
}

WRAP(void *, mem_zalloc, size_t size)
{
    return count_block(meter_running, __real_mem_zalloc(size), size);
}

WRAP(void *, mem_realloc, void *block, size_t size)
{
    struct meter *owner = meter_remove_block(block);

    return count_block(owner != NULL ? owner : meter_running,
                       __real_mem_realloc(block, size), size);
}

WRAP(void, mem_free, void *block)
{
    (void)meter_remove_block(block);
    __real_mem_free(block);
}

/* In the fuzz build, the compiler reports every comparison of two integers.
 * Counting them also measures loops that call no function. libFuzzer does not
 * need them, because the input consists of choices instead of values. */
#define WRAP_COMPARISONS(size, type)                                  \
    WRAP(void, __sanitizer_cov_trace_cmp##size, type a, type b)       \
    {                                                                 \
        (void)a, (void)b;                                             \
        count_work(COMPARISON_TICKS);                                 \
    }                                                                 \
    WRAP(void, __sanitizer_cov_trace_const_cmp##size, type a, type b) \
    {                                                                 \
        (void)a, (void)b;                                             \
        count_work(COMPARISON_TICKS);                                 \
    }
WRAP_COMPARISONS(1, uint8_t)
WRAP_COMPARISONS(2, uint16_t)
WRAP_COMPARISONS(4, uint32_t)
WRAP_COMPARISONS(8, uint64_t)

// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)
