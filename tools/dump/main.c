/* corral-dump, which prints a data directory as text or verifies it.
 *
 * It never modifies the directory, and never prints session passwords or the
 * digests and addresses in ACLs. */
#include "config.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "proto/record.h"
#include "proto/text.h"
#include "store/store.h"
#include "store/verify.h"

enum { EXIT_DAMAGED = 1, EXIT_FAILED = 2, CHUNK = 1 << 20 };

enum option_id {
    OPTION_LOG_DIR = 256,
    OPTION_VERIFY,
    OPTION_ONLY,
    OPTION_FROM,
    OPTION_TO,
    OPTION_PATH,
    OPTION_NO_DATA,
    OPTION_HELP,
    OPTION_VERSION,
};

struct dump {
    const char *dir, *log_dir;
    const char *path; /* the --path prefix that filters znodes, or NULL */
    zxid_t from, to;
    bool verify, state, checkpoint, log, no_data;
    struct store *store;
    struct buf line;
    struct arena *arena;
};

static const char usage_text[] =
    "Usage: corral-dump [options] DIR\n"
    "Prints the contents of a Corral data directory, one record per line.\n"
    "The directory must not be in use by a server.\n"
    "      --log-dir DIR      transaction log directory, as set by dataLogDir\n"
    "                         (default: the data directory)\n"
    "      --verify           check for corruption instead of printing "
    "records\n"
    "      --only WHAT        print only state, checkpoint or log; may be "
    "repeated\n"
    "      --from ZXID        first log record to print (0x... or decimal)\n"
    "      --to ZXID          last log record to print\n"
    "      --path PREFIX      print only checkpoint znodes with this path "
    "prefix\n"
    "      --no-data          print the size of znode data, but not the data\n"
    "      --help, --version\n"
    "Exit status: 0 if the data is intact, 1 if it is corrupt, 2 if it cannot "
    "be\n"
    "read or is in use.\n";

static int parse_only_option(struct dump *dump, const char *name)
{
    bool *part = strcmp(name, "state") == 0        ? &dump->state
                 : strcmp(name, "checkpoint") == 0 ? &dump->checkpoint
                 : strcmp(name, "log") == 0        ? &dump->log
                                                   : NULL;

    if (part == NULL) {
        (void)fprintf(stderr,
                      "corral-dump: invalid --only value \"%s\": expected "
                      "state, checkpoint or log\n",
                      name);
        return EXIT_FAILED;
    }
    *part = true;
    return -1;
}

static int parse_zxid(const char *text, zxid_t *zxid)
{
    char *end;

    *zxid = strtoull(text, &end, 0);
    if (end == text || *end != '\0') {
        (void)fprintf(stderr,
                      "corral-dump: invalid zxid \"%s\": expected a decimal or "
                      "0x-prefixed number\n",
                      text);
        return EXIT_FAILED;
    }
    return -1;
}

static int parse_option(struct dump *dump, int option)
{
    switch (option) {
        case OPTION_LOG_DIR:
            dump->log_dir = optarg;
            return -1;
        case OPTION_VERIFY:
            dump->verify = true;
            return -1;
        case OPTION_ONLY:
            return parse_only_option(dump, optarg);
        case OPTION_FROM:
            return parse_zxid(optarg, &dump->from);
        case OPTION_TO:
            return parse_zxid(optarg, &dump->to);
        case OPTION_PATH:
            dump->path = optarg;
            if (*optarg != '/' && *optarg != '\0') {
                (void)fprintf(stderr,
                              "corral-dump: invalid --path value \"%s\": must "
                              "start with /\n",
                              optarg);
                return EXIT_FAILED;
            }
            return -1;
        case OPTION_NO_DATA:
            dump->no_data = true;
            return -1;
        case OPTION_HELP:
            (void)fputs(usage_text, stdout);
            return 0;
        case OPTION_VERSION:
            (void)puts("corral-dump " PACKAGE_VERSION);
            return 0;
        default:
            (void)fputs(usage_text, stderr);
            return EXIT_FAILED;
    }
}

/* Parses the command line. Returns an exit status, or -1 to continue. */
static int parse_command_line(struct dump *dump, int argc, char **argv)
{
    static const struct option options[] = {
        {"log-dir", required_argument, NULL, OPTION_LOG_DIR},
        {"verify", no_argument, NULL, OPTION_VERIFY},
        {"only", required_argument, NULL, OPTION_ONLY},
        {"from", required_argument, NULL, OPTION_FROM},
        {"to", required_argument, NULL, OPTION_TO},
        {"path", required_argument, NULL, OPTION_PATH},
        {"no-data", no_argument, NULL, OPTION_NO_DATA},
        {"help", no_argument, NULL, OPTION_HELP},
        {"version", no_argument, NULL, OPTION_VERSION},
        {0},
    };
    int option;

    // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread
    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        int status = parse_option(dump, option);

        if (status >= 0) {
            return status;
        }
    }
    if (optind + 1 != argc) {
        (void)fputs(usage_text, stderr);
        return EXIT_FAILED;
    }
    dump->dir = argv[optind];
    dump->log_dir = dump->log_dir == NULL ? dump->dir : dump->log_dir;
    if (!dump->state && !dump->checkpoint && !dump->log) {
        dump->state = dump->checkpoint = dump->log = true;
    }
    return -1;
}

static struct store_options make_store_options(const struct dump *dump)
{
    return (struct store_options){
        .data_dir = dump->dir,
        .log_dir = dump->log_dir,
        .read_only = true,
    };
}

static void print_finding(void *arg, enum store_finding kind, const char *file,
                          uint64_t offset, const char *what)
{
    (void)arg;
    (void)printf("%s file=%s offset=%" PRIu64 " what=\"%s\"\n",
                 kind == STORE_DAMAGE ? "damage" : "note", file, offset, what);
}

static int report_error(int err, const char *error)
{
    (void)fprintf(stderr, "corral-dump: %s\n", error);
    return err == ERR_CORRUPT ? EXIT_DAMAGED : EXIT_FAILED;
}

static int verify(const struct dump *dump)
{
    struct store_options options = make_store_options(dump);
    char error[512];
    int err = store_verify(&options, print_finding, NULL, error, sizeof(error));

    if (err != 0) {
        return report_error(err, error);
    }
    (void)puts("ok");
    return 0;
}

static void flush_line(struct dump *dump)
{
    buf_append_text(&dump->line, "\n");
    /* Ignore write errors here, because main() checks for them. */
    (void)fwrite(dump->line.data, 1, dump->line.len, stdout);
    buf_clear(&dump->line);
}

static void print_state(struct dump *dump)
{
    const struct durable_state *durable = store_durable_state(dump->store);

    buf_printf(&dump->line,
               "state epoch_accepted=%" PRIu32 " epoch_current=%" PRIu32
               " cluster=",
               durable->epoch_accepted, durable->epoch_current);
    for (size_t i = 0; i < sizeof(durable->cluster_id); i++) {
        buf_printf(&dump->line, "%02x", durable->cluster_id[i]);
    }
    buf_printf(&dump->line,
               " checkpoint=0x%" PRIx64 " log_first=0x%" PRIx64
               " log_last=0x%" PRIx64 " committed=0x%" PRIx64 "%s%s",
               durable->zxid_checkpoint, durable->zxid_first,
               durable->zxid_last, durable->zxid_committed,
               durable->recovering ? " recovering" : "",
               durable->import_stamp != 0 ? " fresh_import" : "");
    flush_line(dump);
}

/* Appends the scheme and permissions of each ACL entry. IDs are hidden, except
 * for the world scheme. */
static void append_acl(struct dump *dump, const struct znode_record *znode)
{
    static const char letters[] = "rwcda";

    buf_append_text(&dump->line, " acl=");
    for (size_t i = 0; i < znode->acl_count; i++) {
        const struct zk_acl *acl = &znode->acl[i];
        bool open = slice_equal_text(acl->id.scheme, "world");

        if (i > 0) {
            buf_append_text(&dump->line, ",");
        }
        text_append_quoted(&dump->line, acl->id.scheme);
        buf_append_text(&dump->line, open ? ":anyone:" : ":*:");
        for (unsigned bit = 0; bit < sizeof(letters) - 1; bit++) {
            if ((acl->perms >> bit & 1) != 0) {
                buf_append(&dump->line, slice_make(&letters[bit], 1));
            }
        }
    }
}

static int print_znode(struct dump *dump, const struct record_entry *entry)
{
    struct znode_record znode;

    arena_reset(dump->arena);
    if (record_get_znode(entry, dump->arena, &znode) != 0) {
        return ERR_CORRUPT;
    }
    if (dump->path != NULL &&
        !slice_starts_with(znode.path, slice_from_text(dump->path))) {
        return 0;
    }
    buf_append_text(&dump->line, "znode path=");
    text_append_quoted(&dump->line, znode.path);
    buf_printf(&dump->line,
               " czxid=0x%" PRIx64 " mzxid=0x%" PRIx64 " pzxid=0x%" PRIx64
               " ctime_ms=%" PRId64 " mtime_ms=%" PRId64 " version=%" PRId32
               " aversion=%" PRId32 " sequence=%" PRIu64 " owner=0x%" PRIx64,
               znode.czxid, znode.mzxid, znode.pzxid, znode.ctime_ms,
               znode.mtime_ms, znode.version, znode.aversion, znode.sequence,
               znode.ephemeral_owner);
    append_acl(dump, &znode);
    buf_printf(&dump->line, " size=%zu", znode.data.len);
    if (!dump->no_data) {
        buf_append_text(&dump->line, " data=");
        text_append_quoted(&dump->line, znode.data);
    }
    flush_line(dump);
    return 0;
}

static int print_entry(struct dump *dump, const struct record_entry *entry)
{
    struct session_record session;
    struct marker_record marker;
    struct kept_members kept;

    if (entry->key.ptr[0] == 'n') {
        return print_znode(dump, entry);
    }
    if (entry->key.ptr[0] == 'c') {
        arena_reset(dump->arena);
        if (record_get_members(entry, dump->arena, &kept) != 0) {
            return ERR_CORRUPT;
        }
        buf_printf(&dump->line, "members zxid=0x%" PRIx64, kept.zxid);
        flush_line(dump);
        return 0;
    }
    if (entry->key.ptr[0] == 's') {
        if (record_get_session(entry, &session) != 0) {
            return ERR_CORRUPT;
        }
        buf_printf(&dump->line,
                   "session id=0x%" PRIx64 " timeout_ms=%" PRId32
                   " zxid=0x%" PRIx64,
                   session.id, session.timeout_ms, session.zxid);
        flush_line(dump);
        return 0;
    }
    if (record_get_marker(entry, &marker) != 0) {
        return ERR_CORRUPT;
    }
    buf_printf(&dump->line,
               "marker zxid=0x%" PRIx64 " tree_digest=0x%" PRIx64
               " session_digest=0x%" PRIx64 " znodes=%" PRIu64
               " sessions=%" PRIu64,
               marker.zxid, marker.tree_digest, marker.session_digest,
               marker.znode_count, marker.session_count);
    flush_line(dump);
    return 0;
}

static int print_checkpoint(struct dump *dump)
{
    struct store_op op = {.type = STORE_READ_SNAP, .size_max = CHUNK};
    struct store_result result = {0};
    int err = 0;

    while (err == 0 && !result.last) {
        struct record_entry entry;
        struct slice list;

        store_run(dump->store, &op, 1, &result);
        if (result.err != 0) {
            return result.err;
        }
        list = blob_bytes(result.payload);
        while (err == 0 && (err = record_next(&list, &entry)) == 0) {
            err = print_entry(dump, &entry);
        }
        err = err == ERR_NOT_FOUND ? 0 : err;
        blob_unref(result.payload);
    }
    return err;
}

static int print_record(struct dump *dump, zxid_t zxid, struct slice payload)
{
    struct txn txn;

    arena_reset(dump->arena);
    buf_printf(&dump->line, "log zxid=0x%" PRIx64 " ", zxid);
    if (txn_decode(payload, dump->arena, &txn) == 0) {
        txn_format(&txn, &dump->line);
        buf_printf(&dump->line, " time_ms=%" PRId64, txn.time_ms);
    } else {
        /* The checksum is valid, but the record type is unknown. */
        buf_printf(&dump->line, "unknown size=%zu", payload.len);
    }
    flush_line(dump);
    return 0;
}

static int print_log(struct dump *dump)
{
    zxid_t first = store_log_first(dump->store);
    struct store_op op = {.type = STORE_READ_LOG, .size_max = CHUNK};
    struct store_result result = {0};
    int err = 0;

    if (first == 0) {
        return 0;
    }
    op.zxid = dump->from > first ? dump->from - 1 : first - 1;
    while (err == 0 && !result.last && op.zxid < dump->to) {
        struct slice list;
        struct slice payload;
        zxid_t zxid;

        store_run(dump->store, &op, 1, &result);
        if (result.err != 0) {
            return result.err;
        }
        list = blob_bytes(result.payload);
        while (err == 0 &&
               (err = record_next_log(&list, &zxid, &payload)) == 0) {
            err = zxid <= dump->to ? print_record(dump, zxid, payload) : 0;
        }
        err = err == ERR_NOT_FOUND ? 0 : err;
        op.zxid = result.zxid;
        blob_unref(result.payload);
    }
    return err;
}

static int print_all(struct dump *dump)
{
    struct store_options options = make_store_options(dump);
    char error[512];
    int err = store_open(&options, &dump->store, error, sizeof(error));
    int status = err == 0 ? 0 : report_error(err, error);

    /* Print a log that does not match the other files too, because it may be
     * the only copy of its transactions. */
    if (err == ERR_CORRUPT) {
        options.accept_outdated_log = true;
        err = store_open(&options, &dump->store, error, sizeof(error));
    }
    if (err != 0) {
        return status;
    }
    dump->arena = arena_create((size_t)64 * 1024);
    if (dump->state) {
        print_state(dump);
    }
    if (dump->checkpoint) {
        err = print_checkpoint(dump);
    }
    if (err == 0 && dump->log) {
        err = print_log(dump);
    }
    if (err != 0) {
        const char *failure = store_failure(dump->store);

        status =
            report_error(err, failure[0] == '\0' ? err_text(err) : failure);
    }
    arena_destroy(dump->arena);
    buf_deinit(&dump->line);
    store_close(dump->store);
    return status;
}

int main(int argc, char **argv)
{
    struct dump dump = {.to = UINT64_MAX};
    char error[512];
    int status = parse_command_line(&dump, argc, argv);

    if (status >= 0) {
        return status;
    }
    if (store_dir_is_unreadable(dump.dir, error, sizeof(error))) {
        (void)fprintf(stderr, "corral-dump: %s\n", error);
        return EXIT_FAILED;
    }
    if (access(dump.dir, F_OK) == 0 && !store_exists_in_dir(dump.dir)) {
        (void)fprintf(stderr,
                      "corral-dump: %s is not a Corral data directory\n",
                      dump.dir);
        return EXIT_FAILED;
    }
    status = dump.verify ? verify(&dump) : print_all(&dump);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        (void)fputs("corral-dump: cannot write the output\n", stderr);
        return EXIT_FAILED;
    }
    return status;
}
