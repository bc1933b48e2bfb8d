/* The interface of a fuzz target, which defines the two functions below.
 *
 * Each target is linked into two programs. tests/fuzz-NAME uses libFuzzer
 * (--enable-fuzz), and fills an empty corpus directory with the seeds.
 * tests/unit-fuzz-NAME is part of make check, and runs the seeds and a fixed
 * set of mutations of them. The README explains how to add a target. */
#ifndef CORRAL_TESTS_FUZZ_FUZZ_H
#define CORRAL_TESTS_FUZZ_FUZZ_H

#include "base/slice.h"

/* Runs one input, which is not NUL-terminated, and returns 0. A violated
 * property must fail a CHECK. libFuzzer requires this name. */
int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

/* Calls `give` with each seed, which is a valid input to start fuzzing from.
 * The input is valid only during that call. */
typedef void fuzz_seed_fn(void *arg, struct slice input);
void fuzz_seeds(fuzz_seed_fn *give, void *arg);

#endif
