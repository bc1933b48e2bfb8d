/* Implements corrald --export, which writes a stopped server's data as a
 * ZooKeeper snapshot, with one data directory for each voter. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "proto/apache/session.h"
#include "proto/apache/snapshot.h"
#include "proto/recovery.h"
#include "server/import/as_owner.h"
#include "server/import/corral_data.h"
#include "server/import/fences.h"
#include "server/import/import.h"
#include "server/import/progress.h"
#include "znode/fence.h"

#define WRITE_SIZE ((size_t)1024 * 1024)
/* The largest znode that ZooKeeper accepts with the default jute.maxbuffer. */
#define DATA_MAX 1048575
/* Covers the elections and even the recoveries that the exported server may
 * have missed. The epochs suffice for more than 30,000 exports. */
#define SKIPPED_EPOCHS ((size_t)16 * RECOVERY_SKIPPED_EPOCHS)

struct export_state {
    const struct export_options *options;
    struct loaded_data loaded;
    struct apache_writer *writer;
    struct buf out;
    struct progress progress;
    struct buf created; /* the paths created so far, each NUL-terminated */
    /* number of TTL znodes, and size of the largest znode */
    size_t ttls, largest;
    char text[APACHE_TEXT_SIZE];
};

static int report_io_error(struct export_state *state, const char *path)
{
    (void)snprintf(state->text, sizeof(state->text), "%s: %s", path,
                   errno_text(errno));
    return ERR_IO;
}

/* Returns the zxid for the snapshot's name, from which ZooKeeper derives its
 * last zxid and its epochs. ZooKeeper refuses a client that has seen a later
 * zxid, possibly on another Corral server. An acceptedEpoch file would not be
 * enough, because a standalone server ignores that file, and a follower keeps
 * the snapshot's zxid until the next write.
 *
 * Normally adds a constant, so that ZooKeeper can still tell which of the
 * exports of two servers is newer. */
static zxid_t snapshot_zxid(const struct loaded_data *loaded)
{
    uint64_t epoch = zxid_epoch(loaded->zxid);

    if (loaded->epoch_accepted > epoch + SKIPPED_EPOCHS / 2) {
        epoch = loaded->epoch_accepted;
    }
    /* Zxids are signed, so halve the remaining epochs at most. */
    if (epoch < INT32_MAX) {
        epoch += min_size(SKIPPED_EPOCHS, (INT32_MAX - epoch) / 2);
    }
    return zxid_make((uint32_t)epoch, zxid_counter(loaded->zxid));
}

/* Records a newly created file or directory, so that it can be removed if the
 * export fails. */
static void record_created_path(struct export_state *state, const char *path)
{
    buf_append(&state->created, slice_make(path, strlen(path) + 1));
}

/* Encodes the start of the snapshot, because all ACLs and sessions must precede
 * the znodes. */
static void encode_snapshot_head(struct export_state *state)
{
    const struct loaded_data *loaded = &state->loaded;
    const struct znode *root = tree_find(loaded->tree, SLICE_LITERAL("/"));
    size_t count = session_count(loaded->sessions);
    struct session_record *records = MEM_ARRAY(struct session_record, count);
    size_t i = 0;

    for (const struct znode *node = root; node != NULL;
         node = znode_walk_next(root, node)) {
        size_t acl_count;
        const struct zk_acl *acl =
            tree_acl(loaded->tree, znode_acl_id(node), &acl_count);

        apache_writer_add_acl(state->writer, acl, acl_count);
    }
    for (const struct session *session = session_next(loaded->sessions, NULL);
         session != NULL; session = session_next(loaded->sessions, session)) {
        records[i++] =
            (struct session_record){.id = session_id(session),
                                    .timeout_ms = session_timeout_ms(session)};
    }
    apache_writer_begin(state->writer, records, count, &state->out);
    mem_free(records);
}

static int write_znodes(struct export_state *state, FILE *file)
{
    const struct tree *tree = state->loaded.tree;
    const struct znode *root = tree_find(tree, SLICE_LITERAL("/"));
    struct buf *out = &state->out;
    struct buf path = {0};
    size_t count = 0;
    int err = 0;

    state->ttls = 0;
    for (const struct znode *node = root; node != NULL && err == 0;
         node = znode_walk_next(root, node)) {
        struct znode_record record;

        tree_fill_znode_record(tree, node, &path, &record);
        apache_writer_add_znode(state->writer, &record, out);
        if (zk_owner_kind(record.ephemeral_owner) == ZK_NODE_TTL) {
            state->ttls++;
        }
        if (record.data.len > state->largest) {
            state->largest = record.data.len;
        }
        if (out->len >= WRITE_SIZE) {
            err = fwrite(out->data, 1, out->len, file) == out->len ? 0 : -1;
            buf_clear(out);
            progress_show(&state->progress, state->options->to,
                          (unsigned)(count * 1000 / tree_count(tree)), count,
                          "znodes");
        }
        count++;
    }
    buf_deinit(&path);
    return err;
}

/* Writes and syncs the entire snapshot. Returns 0, or -1 with errno set. */
static int write_snapshot(struct export_state *state, FILE *file)
{
    int err;

    buf_clear(&state->out);
    encode_snapshot_head(state);
    err = write_znodes(state, file);
    if (err == 0) {
        apache_writer_end(state->writer, &state->out);
        if (fwrite(state->out.data, 1, state->out.len, file) !=
                state->out.len ||
            fflush(file) != 0 || fsync(fileno(file)) != 0) {
            err = -1;
        }
    }
    return err;
}

/* Creates a snapshot at path. If a complete snapshot has been written already,
 * tries a hard link to it first. */
static int make_snapshot(struct export_state *state, const char *path,
                         const char *complete_path)
{
    FILE *file;
    int err;
    int fd;

    record_created_path(state, path);
    if (complete_path != NULL && (remove(path) == 0 || errno == ENOENT) &&
        link(complete_path, path) == 0) {
        return 0;
    }
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    file = fd < 0 ? NULL : fdopen(fd, "w");
    err = file == NULL ? -1 : write_snapshot(state, file);
    if (file != NULL && fclose(file) != 0) {
        err = -1;
    }
    return err != 0 ? report_io_error(state, path) : 0;
}

/* Returns true if the myid file is not empty and contains anything other than
 * this server's ID. */
static bool has_other_myid(const char *path, uint32_t server)
{
    struct buf bytes = {0};
    char id[16];
    bool other;

    (void)snprintf(id, sizeof(id), "%" PRIu32, server);
    other = text_file_read_raw(path, 1024, &bytes) == 0 && bytes.len > 0 &&
            !slice_equal_text(slice_trim(buf_bytes(&bytes)), id);
    buf_deinit(&bytes);
    return other;
}

static int write_myid(struct export_state *state, const char *dir,
                      uint32_t server)
{
    char *path;
    FILE *file;
    int err = 0;

    if (server == 0) {
        return 0;
    }
    path = text_printf("%s/myid", dir);
    if (access(path, F_OK) != 0) {
        record_created_path(state, path);
    } else if (has_other_myid(path, server)) {
        (void)snprintf(
            state->text, sizeof(state->text),
            "cannot write %s: the file already contains another server's ID "
            "(remove the file, or export to a new directory)",
            path);
        mem_free(path);
        return ERR_IO;
    }
    file = fopen(path, "we");
    if (file == NULL || fprintf(file, "%" PRIu32 "\n", server) < 0 ||
        fflush(file) != 0 || fsync(fileno(file)) != 0) {
        err = report_io_error(state, path);
    }
    if (file != NULL) {
        (void)fclose(file); /* the file is synced, or an error was reported */
    }
    mem_free(path);
    return err;
}

static int make_dir(struct export_state *state, const char *dir)
{
    if (mkdir(dir, 0700) == 0) {
        record_created_path(state, dir);
        return 0;
    }
    return errno == EEXIST ? 0 : report_io_error(state, dir);
}

static int sync_dir(struct export_state *state, const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int err = fd < 0 || fsync(fd) != 0 ? report_io_error(state, dir) : 0;

    if (fd >= 0) {
        (void)close(fd); /* it is synced, or an error was reported */
    }
    return err;
}

/* Writes the dataDir of one ZooKeeper server. Refuses an existing version-2
 * directory, because ZooKeeper could continue from the different history in it.
 * Creates version-2 only after the snapshot is complete, so that a killed
 * export can be repeated. */
static int write_zookeeper_data_dir(struct export_state *state, const char *dir,
                                    uint32_t server, char **snapshot)
{
    char *unfinished = text_printf("%s/snapshot.unfinished", dir);
    char *below = text_printf("%s/version-2", dir);
    char name[32];
    char *path;
    int err = 0;

    (void)snprintf(name, sizeof(name), "snapshot.%" PRIx64,
                   snapshot_zxid(&state->loaded));
    path = text_printf("%s/%s", below, name);
    if (access(below, F_OK) == 0) {
        (void)snprintf(state->text, sizeof(state->text),
                       "%s already exists, and an export never overwrites data "
                       "(export to a new directory)",
                       below);
        err = ERR_IO;
    }
    if (err == 0) {
        err = make_snapshot(state, unfinished, *snapshot);
    }
    if (err == 0) {
        err = make_dir(state, below);
    }
    if (err == 0) {
        record_created_path(state, path);
        err = rename(unfinished, path) != 0 ? report_io_error(state, path) : 0;
    }
    if (err == 0) {
        err = write_myid(state, dir, server);
    }
    if (err == 0) {
        err = sync_dir(state, below);
    }
    if (err == 0) {
        err = sync_dir(state, dir);
    }
    if (err == 0 && *snapshot == NULL) {
        *snapshot = path;
        path = NULL;
    }
    mem_free(path);
    mem_free(below);
    mem_free(unfinished);
    return err;
}

static int write_all_data_dirs(struct export_state *state)
{
    const struct export_options *options = state->options;
    /* the first snapshot, to which the later ones link */
    char *snapshot = NULL;
    int err = make_dir(state, options->to);

    if (err == 0 && options->voters_count == 0) {
        err = write_zookeeper_data_dir(state, options->to, 0, &snapshot);
    }
    for (size_t i = 0; i < options->voters_count && err == 0; i++) {
        char number[16];
        char *dir;

        (void)snprintf(number, sizeof(number), "%" PRIu32, options->voters[i]);
        dir = text_printf("%s/%s", options->to, number);
        err = make_dir(state, dir);
        if (err == 0) {
            err = write_zookeeper_data_dir(state, dir, options->voters[i],
                                           &snapshot);
        }
        mem_free(dir);
    }
    mem_free(snapshot);
    return err != 0 ? err : sync_dir(state, options->to);
}

/* Removes everything that the export created. Works in reverse order, so that
 * each directory is empty when it is removed. */
static void remove_created_paths(struct export_state *state)
{
    struct buf *created = &state->created;

    while (created->len > 0) {
        const char *path;

        created->len--; /* skip the path's terminating NUL */
        while (created->len > 0 && created->data[created->len - 1] != '\0') {
            created->len--;
        }
        path = (const char *)created->data + created->len;
        if (remove(path) != 0 && errno != ENOENT) {
            (void)fprintf(stderr, "corrald: cannot remove %s: %s\n", path,
                          errno_text(errno));
        }
    }
}

/* Counts the sessions that ZooKeeper cannot resume. ZooKeeper derives a
 * session's password from its id, so it rejects any other password. */
static size_t count_unresumable_sessions(const struct loaded_data *loaded)
{
    size_t count = 0;

    for (const struct session *session = session_next(loaded->sessions, NULL);
         session != NULL; session = session_next(loaded->sessions, session)) {
        uint8_t theirs[16];

        apache_session_password(session_id(session), theirs);
        count += !session_password_equal(session, slice_make(theirs, 16));
    }
    return count;
}

/* Names the znodes whose sequence counters do not fit into the signed 32-bit
 * field of a ZooKeeper snapshot. */
static void print_truncated_counters(const struct tree *tree)
{
    const struct znode *root = tree_find(tree, SLICE_LITERAL("/"));
    struct buf path = {0};

    for (const struct znode *node = root; node != NULL;
         node = znode_walk_next(root, node)) {
        struct znode_record record;

        if (znode_sequence(node) > INT32_MAX) {
            tree_fill_znode_record(tree, node, &path, &record);
            (void)printf(
                "The sequence counter of %.*s was truncated from %" PRIu64
                " to %" PRId32 ".\nRe-create that znode before clients add "
                "sequential children to it.\n",
                (int)record.path.len, (const char *)record.path.ptr,
                record.sequence, (int32_t)record.sequence);
        }
    }
    buf_deinit(&path);
}

static void print_export_summary(const struct export_state *state)
{
    const struct loaded_data *loaded = &state->loaded;
    size_t foreign = count_unresumable_sessions(loaded);

    (void)printf("Exported %zu znodes and %zu sessions, up to zxid 0x%" PRIx64
                 ", to %s.\n",
                 tree_count(loaded->tree) - 1, session_count(loaded->sessions),
                 loaded->zxid, state->options->to);
    (void)printf("ZooKeeper will continue after zxid 0x%" PRIx64 ".\n",
                 snapshot_zxid(loaded));
    if (state->options->voters_count > 0) {
        (void)printf("Before you start any voter, copy the contents of %s/ID "
                     "into the empty\ndataDir of each voter, where ID is the "
                     "voter's server ID.\n",
                     state->options->to);
    }
    if (state->ttls > 0) {
        (void)printf("%zu znodes have a TTL. Start ZooKeeper with "
                     "-Dzookeeper.extendedTypesEnabled=true,\nor it will "
                     "delete them at startup.\n",
                     state->ttls);
    }
    if (foreign > 0) {
        (void)printf("%zu sessions were created by Corral. ZooKeeper does not "
                     "know their passwords, so\nthey will expire and their "
                     "ephemeral znodes will be deleted.\n",
                     foreign);
    }
    if (state->largest > DATA_MAX) {
        (void)printf("The largest znode has %zu bytes. Start ZooKeeper with a "
                     "larger -Djute.maxbuffer.\n",
                     state->largest);
    }
    print_truncated_counters(loaded->tree);
    import_warn_subtree_acls(loaded->tree, stdout);
    if (tree_fences(loaded->tree)->enforced > 0) {
        (void)puts("The subtree ACLs remain stored in " FENCES_PATH
                   " and take effect again if you return to this release.");
    }
}

/* Refuses to expose protected subtrees without the operator's consent. */
static int check_subtree_acls(struct export_state *state)
{
    if (state->options->without_subtree_acls ||
        tree_fences(state->loaded.tree)->enforced == 0) {
        return 0;
    }
    import_warn_subtree_acls(state->loaded.tree, stderr);
    (void)snprintf(
        state->text, sizeof(state->text),
        "cannot export: ZooKeeper would not enforce the subtree ACLs "
        "(set ACLs on the znodes that must stay private, and then add "
        "--without-subtree-acls)");
    return ERR_INVALID;
}

int export_run(const struct export_options *options)
{
    struct export_state state = {.options = options};
    int err;

    as_owner_begin(options->from.data_dir);
    err = load_corral_data(&options->from, &state.loaded, state.text);
    as_owner_end();
    err = err == 0 ? check_subtree_acls(&state) : err;
    if (err == 0) {
        state.writer = apache_writer_create();
        err = write_all_data_dirs(&state);
        apache_writer_destroy(state.writer);
    }
    if (err == 0) {
        print_export_summary(&state);
    } else {
        remove_created_paths(&state);
        (void)fprintf(stderr, "corrald: %s\n", state.text);
    }
    buf_deinit(&state.created);
    buf_deinit(&state.out);
    loaded_data_deinit(&state.loaded);
    return err == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
