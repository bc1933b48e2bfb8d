/* Implements fuzz.h for a table of targets. The environment variable
 * CORRAL_FUZZ_TARGET selects one target. If it is not set, the first byte of
 * each input selects the target, so that one run covers all of them. */
#include "tests/fuzz/parsers/targets.h"

#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/array_size.h"

static const struct {
    const char *name;
    const struct fuzz_target *target;
} targets[] = {
#define TARGET(name) {#name, &fuzz_##name},
#include "tests/fuzz/parsers/targets.def"
#undef TARGET
};

static char directory[PATH_MAX / 2];

uint8_t fuzz_take_byte(struct slice *input)
{
    uint8_t byte = input->len > 0 ? input->ptr[0] : 0;

    *input = slice_after(*input, min_size(input->len, 1));
    return byte;
}

char *fuzz_split(char *text)
{
    char *end = text + strcspn(text, "|");

    if (*end != '\0') {
        *end++ = '\0';
    }
    return end;
}

static int remove_entry(const char *path, const struct stat *info, int type,
                        struct FTW *position)
{
    (void)info;
    (void)type;
    (void)position;
    return remove(path);
}

static void remove_directory(void)
{
    CHECK(nftw(directory, remove_entry, 4, FTW_DEPTH | FTW_PHYS) == 0);
}

const char *fuzz_dir(void)
{
    if (directory[0] == '\0') {
        const char *parent = getenv("TMPDIR");

        (void)snprintf(directory, sizeof(directory), "%s/corral-fuzz-XXXXXX",
                       parent != NULL && *parent != '\0' ? parent : "/tmp");
        CHECK(mkdtemp(directory) != NULL);
        CHECK(atexit(remove_directory) == 0);
    }
    return directory;
}

const char *fuzz_write_file(const char *name, struct slice bytes)
{
    static char path[PATH_MAX];
    int fd;

    (void)snprintf(path, sizeof(path), "%s/%s", fuzz_dir(), name);
    /* Avoid O_TRUNC, after which ext4 writes the file to disk on close(). */
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    CHECK(fd >= 0);
    CHECK(bytes.len == 0 ||
          write(fd, bytes.ptr, bytes.len) == (ssize_t)bytes.len);
    CHECK(ftruncate(fd, (off_t)bytes.len) == 0);
    CHECK(close(fd) == 0);
    return path;
}

/* Returns the target that CORRAL_FUZZ_TARGET names, or NULL if it is unset. */
static const struct fuzz_target *selected_target(void)
{
    const char *name = getenv("CORRAL_FUZZ_TARGET");

    if (name == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
        if (strcmp(name, targets[i].name) == 0) {
            return targets[i].target;
        }
    }
    (void)fprintf(stderr,
                  "unknown CORRAL_FUZZ_TARGET \"%s\" (see "
                  "tests/fuzz/parsers/targets.def)\n",
                  name);
    _Exit(2);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    const struct fuzz_target *target = selected_target();
    struct slice input = slice_make(bytes, len);

    if (target == NULL) {
        target = targets[fuzz_take_byte(&input) % ARRAY_SIZE(targets)].target;
    }
    if (target->run != NULL) {
        target->run(input);
    } else {
        /* Allocate the exact size, so that ASan detects reads past the NUL. */
        char *text = strndup((const char *)input.ptr, input.len);

        CHECK(text != NULL);
        target->run_text(text);
        free(text);
    }
    return 0;
}

static void give_seeds(const struct fuzz_target *target, fuzz_seed_fn *give,
                       void *arg)
{
    if (target->seeds != NULL) {
        target->seeds(give, arg);
        return;
    }
    for (const char *const *text = target->texts; *text != NULL; text++) {
        give(arg, slice_from_text(*text));
    }
}

struct prefixed_seeds {
    fuzz_seed_fn *give;
    void *arg;
    uint8_t index;
};

static void give_with_prefix(void *arg, struct slice seed)
{
    const struct prefixed_seeds *seeds = arg;
    struct buf input = {0};

    *buf_extend(&input, 1) = seeds->index;
    buf_append(&input, seed);
    seeds->give(seeds->arg, buf_bytes(&input));
    buf_deinit(&input);
}

void fuzz_seeds(fuzz_seed_fn *give, void *arg)
{
    if (selected_target() != NULL) {
        give_seeds(selected_target(), give, arg);
        return;
    }
    for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
        give_seeds(targets[i].target, give_with_prefix,
                   &(struct prefixed_seeds){give, arg, (uint8_t)i});
    }
}
