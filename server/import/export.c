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
#include "server/import/as_owner.h"
#include "server/import/corral_data.h"
#include "server/import/fences.h"
#include "server/import/import.h"
#include "server/import/progress.h"

#define WRITE_SIZE ((size_t)1024 * 1024)
/* The largest znode that ZooKeeper accepts with the default jute.maxbuffer. */
#define DATA_MAX 1048575

struct exporting {
    const struct export_options *options;
    struct loaded loaded;
    struct apache_writer *writer;
    struct buf out;
    struct progress progress;
    struct buf made; /* the paths created so far, each NUL-terminated */
    /* number of TTL znodes, and size of the largest znode */
    size_t ttls, largest;
    char text[APACHE_TEXT_SIZE];
};

static int fail(struct exporting *exporting, const char *path)
{
    (void)snprintf(exporting->text, sizeof(exporting->text), "%s: %s", path,
                   errno_text(errno));
    return ERR_IO;
}

/* Records a newly created file or directory, so that it can be removed if the
 * export fails. */
static void note_made(struct exporting *exporting, const char *path)
{
    buf_append(&exporting->made, slice_make(path, strlen(path) + 1));
}

/* Encodes the start of the snapshot, because all ACLs and sessions must precede
 * the znodes. */
static void put_head(struct exporting *exporting)
{
    const struct loaded *loaded = &exporting->loaded;
    const struct znode *root = tree_find(loaded->tree, SLICE_LITERAL("/"));
    size_t count = session_count(loaded->sessions);
    struct session_record *records = MEM_ARRAY(struct session_record, count);
    size_t i = 0;

    for (const struct znode *node = root; node != NULL;
         node = znode_walk_next(root, node)) {
        size_t acl_count;
        const struct zk_acl *acl =
            tree_acl(loaded->tree, znode_acl_id(node), &acl_count);

        apache_writer_acl(exporting->writer, acl, acl_count);
    }
    for (const struct session *session = session_next(loaded->sessions, NULL);
         session != NULL; session = session_next(loaded->sessions, session)) {
        records[i++] =
            (struct session_record){.id = session_id(session),
                                    .timeout_ms = session_timeout_ms(session)};
    }
    apache_writer_begin(exporting->writer, records, count, &exporting->out);
    mem_free(records);
}

static int write_nodes(struct exporting *exporting, FILE *file)
{
    const struct tree *tree = exporting->loaded.tree;
    const struct znode *root = tree_find(tree, SLICE_LITERAL("/"));
    struct buf *out = &exporting->out;
    struct buf path = {0};
    size_t count = 0;
    int err = 0;

    exporting->ttls = 0;
    for (const struct znode *node = root; node != NULL && err == 0;
         node = znode_walk_next(root, node)) {
        struct znode_record record;

        tree_record(tree, node, &path, &record);
        apache_writer_node(exporting->writer, &record, out);
        if (zk_owner_kind(record.ephemeral_owner) == ZK_NODE_TTL) {
            exporting->ttls++;
        }
        if (record.data.len > exporting->largest) {
            exporting->largest = record.data.len;
        }
        if (out->len >= WRITE_SIZE) {
            err = fwrite(out->data, 1, out->len, file) == out->len ? 0 : -1;
            buf_clear(out);
            progress_show(&exporting->progress, exporting->options->to,
                          (unsigned)(count * 1000 / tree_count(tree)), count,
                          "znodes");
        }
        count++;
    }
    buf_finish(&path);
    return err;
}

/* Writes and syncs the entire snapshot. Returns 0, or -1 with errno set. */
static int write_file(struct exporting *exporting, FILE *file)
{
    int err;

    buf_clear(&exporting->out);
    put_head(exporting);
    err = write_nodes(exporting, file);
    if (err == 0) {
        apache_writer_end(exporting->writer, &exporting->out);
        if (fwrite(exporting->out.data, 1, exporting->out.len, file) !=
                exporting->out.len ||
            fflush(file) != 0 || fsync(fileno(file)) != 0) {
            err = -1;
        }
    }
    return err;
}

/* Creates a snapshot at path. If a complete snapshot has been written already,
 * tries a hard link to it first. */
static int make_snapshot(struct exporting *exporting, const char *path,
                         const char *whole)
{
    FILE *file;
    int err;
    int fd;

    note_made(exporting, path);
    if (whole != NULL && (remove(path) == 0 || errno == ENOENT) &&
        link(whole, path) == 0) {
        return 0;
    }
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    file = fd < 0 ? NULL : fdopen(fd, "w");
    err = file == NULL ? -1 : write_file(exporting, file);
    if (file != NULL && fclose(file) != 0) {
        err = -1;
    }
    return err != 0 ? fail(exporting, path) : 0;
}

/* Returns true if the myid file is not empty and contains anything other than
 * this server's ID. */
static bool has_other_id(const char *path, uint32_t server)
{
    struct buf bytes = {0};
    char id[16];
    bool other;

    (void)snprintf(id, sizeof(id), "%" PRIu32, server);
    other = text_file_bytes(path, 1024, &bytes) == 0 && bytes.len > 0 &&
            !slice_equal_text(slice_trim(buf_bytes(&bytes)), id);
    buf_finish(&bytes);
    return other;
}

static int write_id(struct exporting *exporting, const char *dir,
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
        note_made(exporting, path);
    } else if (has_other_id(path, server)) {
        (void)snprintf(exporting->text, sizeof(exporting->text),
                       "cannot write %s: it identifies another server (remove "
                       "it, or export to a new directory)",
                       path);
        mem_free(path);
        return ERR_IO;
    }
    file = fopen(path, "we");
    if (file == NULL || fprintf(file, "%" PRIu32 "\n", server) < 0 ||
        fflush(file) != 0 || fsync(fileno(file)) != 0) {
        err = fail(exporting, path);
    }
    if (file != NULL) {
        (void)fclose(file); /* the file is synced, or an error was reported */
    }
    mem_free(path);
    return err;
}

static int make_dir(struct exporting *exporting, const char *dir)
{
    if (mkdir(dir, 0700) == 0) {
        note_made(exporting, dir);
        return 0;
    }
    return errno == EEXIST ? 0 : fail(exporting, dir);
}

static int sync_dir(struct exporting *exporting, const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int err = fd < 0 || fsync(fd) != 0 ? fail(exporting, dir) : 0;

    if (fd >= 0) {
        (void)close(fd); /* it is synced, or an error was reported */
    }
    return err;
}

/* Writes the dataDir of one ZooKeeper server. Refuses an existing version-2
 * directory, because ZooKeeper could continue from the different history in it.
 * Creates version-2 only after the snapshot is complete, so that a killed
 * export can be repeated. */
static int write_place(struct exporting *exporting, const char *dir,
                       uint32_t server, char **snapshot)
{
    char *unfinished = text_printf("%s/snapshot.unfinished", dir);
    char *below = text_printf("%s/version-2", dir);
    char name[32];
    char *path;
    int err = 0;

    (void)snprintf(name, sizeof(name), "snapshot.%" PRIx64,
                   exporting->loaded.zxid);
    path = text_printf("%s/%s", below, name);
    if (access(below, F_OK) == 0) {
        (void)snprintf(exporting->text, sizeof(exporting->text),
                       "%s is there already: an export replaces no data",
                       below);
        err = ERR_IO;
    }
    if (err == 0) {
        err = make_snapshot(exporting, unfinished, *snapshot);
    }
    if (err == 0) {
        err = make_dir(exporting, below);
    }
    if (err == 0) {
        note_made(exporting, path);
        err = rename(unfinished, path) != 0 ? fail(exporting, path) : 0;
    }
    if (err == 0) {
        err = write_id(exporting, dir, server);
    }
    if (err == 0) {
        err = sync_dir(exporting, below);
    }
    if (err == 0) {
        err = sync_dir(exporting, dir);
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

static int write_all(struct exporting *exporting)
{
    const struct export_options *options = exporting->options;
    /* the first snapshot, to which the later ones link */
    char *snapshot = NULL;
    int err = make_dir(exporting, options->to);

    if (err == 0 && options->voters_count == 0) {
        err = write_place(exporting, options->to, 0, &snapshot);
    }
    for (size_t i = 0; i < options->voters_count && err == 0; i++) {
        char number[16];
        char *dir;

        (void)snprintf(number, sizeof(number), "%" PRIu32, options->voters[i]);
        dir = text_printf("%s/%s", options->to, number);
        err = make_dir(exporting, dir);
        if (err == 0) {
            err = write_place(exporting, dir, options->voters[i], &snapshot);
        }
        mem_free(dir);
    }
    mem_free(snapshot);
    return err != 0 ? err : sync_dir(exporting, options->to);
}

/* Removes everything that the export created. Works in reverse order, so that
 * each directory is empty when it is removed. */
static void remove_made(struct exporting *exporting)
{
    struct buf *made = &exporting->made;

    while (made->len > 0) {
        const char *path;

        made->len--; /* skip the path's terminating NUL */
        while (made->len > 0 && made->data[made->len - 1] != '\0') {
            made->len--;
        }
        path = (const char *)made->data + made->len;
        if (remove(path) != 0 && errno != ENOENT) {
            (void)fprintf(stderr, "corrald: %s stays: %s\n", path,
                          errno_text(errno));
        }
    }
}

/* Counts the sessions that ZooKeeper cannot resume. ZooKeeper derives a
 * session's password from its id, so it rejects any other password. */
static size_t foreign_sessions(const struct loaded *loaded)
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

static void print_exported(const struct exporting *exporting)
{
    const struct loaded *loaded = &exporting->loaded;
    size_t foreign = foreign_sessions(loaded);

    (void)printf("Exported %zu znodes and %zu sessions, up to zxid 0x%" PRIx64
                 ", to %s.\n",
                 tree_count(loaded->tree) - 1, session_count(loaded->sessions),
                 loaded->zxid, exporting->options->to);
    if (exporting->options->voters_count > 0) {
        (void)puts("Each voter needs its own directory of it as dataDir before "
                   "any of them starts.");
    }
    if (exporting->ttls > 0) {
        (void)printf("%zu znodes have a time to live: without "
                     "-Dzookeeper.extendedTypesEnabled=true\nZooKeeper deletes "
                     "them when it starts.\n",
                     exporting->ttls);
    }
    if (foreign > 0) {
        (void)printf(
            "%zu sessions began with Corral: ZooKeeper does not know "
            "their passwords, and\nends them after their time-out, with "
            "their ephemeral znodes.\n",
            foreign);
    }
    if (exporting->largest > DATA_MAX) {
        (void)printf("The largest znode has %zu bytes: ZooKeeper needs "
                     "-Djute.maxbuffer of more.\n",
                     exporting->largest);
    }
    import_print_fences(loaded->tree, "ZooKeeper");
}

int export_run(const struct export_options *options)
{
    struct exporting exporting = {.options = options};
    int err;

    as_owner_begin(options->from.data_dir);
    err = load_corral_data(&options->from, &exporting.loaded, exporting.text);
    as_owner_end();
    if (err == 0) {
        exporting.writer = apache_writer_create();
        err = write_all(&exporting);
        apache_writer_destroy(exporting.writer);
    }
    if (err == 0) {
        print_exported(&exporting);
    } else {
        remove_made(&exporting);
        (void)fprintf(stderr, "corrald: %s\n", exporting.text);
    }
    buf_finish(&exporting.made);
    buf_finish(&exporting.out);
    load_finish(&exporting.loaded);
    return err == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
