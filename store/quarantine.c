/* Sets damaged data aside, so that a copy from another server can replace them:
 * renames them to DIR/damaged.N, where no server reads them.
 *
 * The state files are marked first. If a crash interrupts the renames, the next
 * start goes on with them: half of the files could look like a whole, shorter
 * history. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "store/owner.h"
#include "store/store_internal.h"

#define PREFIX "damaged."
enum { KEPT_MAX = 3 };

/* Only files of store/: the directory may hold myid and others. */
static bool belongs_aside(const char *name)
{
    uint32_t generation;
    zxid_t first;

    return checkpoint_is_name(name) ||
           log_parse_name(name, &generation, &first);
}

static void kept_path(const char *dir, uint64_t number, char *path)
{
    char name[32];

    (void)snprintf(name, sizeof(name), PREFIX "%" PRIu64, number);
    volume_path(path, dir, name);
}

static bool keeps_data(const char *dir, uint64_t number)
{
    char path[VOLUME_PATH_SIZE];
    const char *name;
    bool found = false;
    DIR *listing;

    kept_path(dir, number, path);
    listing = opendir(path);
    while ((name = file_next(&listing)) != NULL) {
        found = found || belongs_aside(name);
    }
    return found;
}

/* 0: another kind of name. */
static uint64_t kept_number(const char *name)
{
    size_t len = strlen(PREFIX);
    char *end;
    uint64_t number;

    if (strncmp(name, PREFIX, len) != 0 || name[len] < '1' || name[len] > '9') {
        return 0;
    }
    number = strtoull(name + len, &end, 10);
    return *end == '\0' ? number : 0;
}

static uint64_t highest(const char *dir)
{
    const char *name;
    uint64_t max = 0;
    DIR *listing = opendir(dir);

    while ((name = file_next(&listing)) != NULL) {
        uint64_t number = kept_number(name);

        max = number > max ? number : max;
    }
    return max;
}

uint64_t store_kept_aside(const struct store *store)
{
    const struct volume *volume = &store->volume;
    uint64_t data = highest(volume->data_dir), log = highest(volume->log_dir);

    data = data > log ? data : log;
    return data != 0 && (keeps_data(volume->data_dir, data) ||
                         keeps_data(volume->log_dir, data))
               ? data
               : 0;
}

/* Reuse an empty `damaged.N`, so that failed starts do not push out saved data.
 */
static uint64_t next_number(const struct volume *volume)
{
    uint64_t number = highest(volume->data_dir);

    if (highest(volume->log_dir) > number) {
        number = highest(volume->log_dir);
    }
    return number == 0 || keeps_data(volume->data_dir, number) ||
                   keeps_data(volume->log_dir, number)
               ? number + 1
               : number;
}

/* Keeps the promised epoch, and drops the current one. */
static int mark(struct store *store)
{
    struct volume *volume = &store->volume;
    struct state *state = &store->state;
    int err = 0;

    if ((state->flags & STATE_SETTING_ASIDE) != 0) {
        return 0; /* a crash had interrupted it */
    }
    if (state->generation == 0) {
        err = state_new(volume, state); /* neither copy is readable */
    }
    if (state->epoch_accepted < state->epoch_current) {
        state->epoch_accepted = state->epoch_current;
    }
    state->epoch_current = 0;
    state->flags |= STATE_RECOVERING | STATE_SETTING_ASIDE;
    if (err == 0) {
        err = state_write(volume, state);
    }
    return err != 0 ? err : file_sync_dir(volume, volume->data_dir);
}

/* Copies the state for people who inspect or restore the set-aside data. A copy
 * from before the mark is better, so it is not replaced. */
static void copy_state(struct store *store, const char *to)
{
    static const char *const names[STATE_SLOTS] = {"state.0", "state.1"};
    int how =
        (store->state.flags & STATE_SETTING_ASIDE) != 0 ? O_EXCL : O_TRUNC;

    for (int i = 0; i < STATE_SLOTS; i++) {
        char path[VOLUME_PATH_SIZE];
        uint8_t bytes[STATE_SIZE];
        ssize_t len;
        int in;
        int out;

        volume_path(path, store->volume.data_dir, names[i]);
        in = open(path, O_RDONLY | O_CLOEXEC);
        if (in < 0) {
            continue;
        }
        volume_path(path, to, names[i]);
        len = read(in, bytes, sizeof(bytes));
        (void)close(in); /* only read */
        out = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | how, 0600);
        if (out >= 0) {
            owner_inherit(path);
            /* a full disk may have no room for the copy */
            (void)!write(out, bytes, len > 0 ? (size_t)len : 0);
            (void)close(out);
        }
    }
}

int store_move_files(struct store *store, const char *dir, const char *kept)
{
    struct volume *volume = &store->volume;
    const char *name;
    int err = file_make_dir(volume, kept);
    DIR *listing;

    if (err != 0) {
        return err;
    }
    listing = opendir(dir);
    if (listing == NULL) {
        return volume_fail(volume, "open", dir);
    }
    while ((name = file_next(&listing)) != NULL) {
        char from[VOLUME_PATH_SIZE];
        char to[VOLUME_PATH_SIZE];

        if (err != 0 || !belongs_aside(name)) {
            continue;
        }
        volume_path(from, dir, name);
        volume_path(to, kept, name);
        if (rename(from, to) != 0) {
            err = volume_fail(volume, "rename", from);
        }
    }
    err = err != 0 ? err : file_sync_dir(volume, kept);
    return err != 0 ? err : file_sync_dir(volume, dir);
}

static int begin_anew(struct store *store)
{
    struct volume *volume = &store->volume;
    struct state *state = &store->state;
    struct state next;
    int err = state_new(volume, &next);

    if (err != 0) {
        return err;
    }
    next.sequence = state->sequence;
    next.epoch_accepted = state->epoch_accepted;
    next.server_id = store->options.server_id;
    memcpy(next.cluster_id, state->cluster_id, sizeof(next.cluster_id));
    next.data_id = state->data_id; /* its promises are still there */
    /* If a crash brings back old files, they belong to an old generation. */
    next.generation = state->generation + 1;
    next.flags = STATE_RECOVERING;
    err = state_write(volume, &next);
    *state = next;
    return err != 0 ? err : file_sync_dir(volume, volume->data_dir);
}

void store_remove_kept(const char *path)
{
    const char *name;
    DIR *listing = opendir(path);

    while ((name = file_next(&listing)) != NULL) {
        char below[VOLUME_PATH_SIZE];

        if (checkpoint_is_name(name)) {
            volume_path(below, path, name);
            file_remove_dir(below);
        }
    }
    file_remove_dir(path); /* first its files, then the directory */
}

/* Best effort: a failure only costs disk space. */
static void remove_oldest(const char *dir, uint64_t newest)
{
    const char *name;
    DIR *listing = opendir(dir);

    while ((name = file_next(&listing)) != NULL) {
        uint64_t number = kept_number(name);
        char path[VOLUME_PATH_SIZE];

        if (number != 0 && number + KEPT_MAX <= newest) {
            volume_path(path, dir, name);
            store_remove_kept(path);
        }
    }
}

int store_set_aside(struct store *store)
{
    struct volume *volume = &store->volume;
    uint64_t number = next_number(volume);
    char path[VOLUME_PATH_SIZE];
    struct log_line line;
    int err;

    kept_path(volume->data_dir, number, path);
    log_begin(&line, LOG_WARN, "damage_set_aside");
    log_text(&line, "reason", volume->failure);
    log_text(&line, "kept", path);
    log_end(&line);
    volume->err = 0;
    volume->failure[0] = '\0';

    err = file_make_dir(volume, path);
    if (err == 0) {
        copy_state(store, path);
        err = mark(store);
    }
    for (size_t i = 0; i < store->dirs_count && err == 0; i++) {
        const char *dir = i == 0 ? volume->data_dir : volume->log_dir;

        kept_path(dir, number, path);
        err = store_move_files(store, dir, path);
    }
    if (err == 0) {
        err = begin_anew(store);
    }
    for (size_t i = 0; i < store->dirs_count && err == 0; i++) {
        remove_oldest(i == 0 ? volume->data_dir : volume->log_dir, number);
    }
    return err;
}

/* Saves the state files as they are; the next start moves the rest to the same
 * place. */
int store_mark_damaged(struct store *store)
{
    const struct volume *volume = &store->volume;
    char path[VOLUME_PATH_SIZE];

    if (!store->options.set_aside) {
        return 0;
    }
    kept_path(volume->data_dir, next_number(volume), path);
    if ((store->state.flags & STATE_SETTING_ASIDE) == 0 &&
        (mkdir(path, 0700) == 0 || errno == EEXIST)) {
        owner_inherit(path);
        copy_state(store, path);
    }
    return mark(store);
}
