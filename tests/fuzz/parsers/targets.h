/* Declares the fuzz targets that share the program fuzz-parsers, and their
 * helper functions. To add a target, define its struct and list it in
 * targets.def. */
#ifndef CORRAL_TESTS_FUZZ_PARSERS_TARGETS_H
#define CORRAL_TESTS_FUZZ_PARSERS_TARGETS_H

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "tests/fuzz/fuzz.h"

/* A target sets either run or run_text, and either seeds or texts. */
struct fuzz_target {
    void (*run)(struct slice input);
    /* Receives the input up to its first NUL, and may modify it. */
    void (*run_text)(char *text);
    void (*seeds)(fuzz_seed_fn *give, void *arg);
    const char *const *texts; /* The seeds, written with FUZZ_TEXTS(). */
};
#define FUZZ_TEXTS(...) ((const char *const[]){__VA_ARGS__, NULL})

#define TARGET(name) extern const struct fuzz_target fuzz_##name;
#include "tests/fuzz/parsers/targets.def"
#undef TARGET

/* Removes the first byte from *input and returns it, or returns 0 if the input
 * is empty. */
uint8_t fuzz_take_byte(struct slice *input);
/* Terminates text at its first "|" and returns the text after that character,
 * which is empty if there is no "|". */
char *fuzz_split(char *text);

/* Returns a private directory, which is removed when the program exits. */
const char *fuzz_dir(void);
/* Replaces the contents of a file in fuzz_dir(). Returns the file's path, which
 * is valid until the next call. */
const char *fuzz_write_file(const char *name, struct slice bytes);

#endif
