/* Fuzzes the parsers of the arguments, files and script output that the
 * command-line tool processes. This file replaces the tool's output and global
 * options, so that the targets can check that each failure is reported exactly
 * once, and so that no input makes the tool open a file. */
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <zlib.h>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/parse.h"
#include "client-lib/net/hosts.h"
#include "tests/fuzz/parsers/targets.h"
#include "tests/support/apache_samples.h"
#include "tests/support/disk_samples.h"
#include "tools/corral/backup/backup_file.h"
#include "tools/corral/migrate/migrate.h"
#include "tools/corral/output.h"
#include "tools/corral/settings.h"
#include "tools/corral/text.h"
#include "znode/digest.h"

static unsigned errors_reported;

void cli_warn(const struct cli *cli, const char *text)
{
    (void)cli_error(cli, CLI_OK, "%s", text);
}

int cli_error(const struct cli *cli, int status, const char *format, ...)
{
    char text[1024];
    va_list args;

    (void)cli;
    va_start(args, format);
    CHECK(vsnprintf(text, sizeof(text), format, args) > 0);
    va_end(args);
    errors_reported++;
    return status;
}

int cli_error_about(const struct cli *cli, int status, const char *text,
                    const char *about)
{
    return cli_error(cli, status, "%s: %s", text, about);
}

void cli_notice(const struct cli *cli, const char *format, ...)
{
    (void)cli;
    CHECK(format[0] != '\0');
}

bool cli_wants_json(const struct cli *cli)
{
    return cli->json;
}

void cli_print_usage(const struct cli *cli, const struct cli_command *command,
                     FILE *file)
{
    CHECK(!cli->json && command != NULL && file == stderr);
}

void cli_help(const struct cli *cli, const struct cli_command *command)
{
    (void)cli;
    CHECK(command != NULL);
}

/* ---- Options and arguments must satisfy the command's definition. */

const struct cli_option cli_global_options[] = {
    {CLI_OPTION_GLOBAL + 'h', "help", .value = NULL},
    {CLI_OPTION_GLOBAL + 'j', "json", .value = NULL},
    {CLI_OPTION_GLOBAL + 's', "servers", .value = "HOSTS"},
    {0}};

int cli_apply_global_option(struct cli *cli, int id, char *value)
{
    CHECK((id == CLI_OPTION_GLOBAL + 's') == (value != NULL));
    cli->hosts = value != NULL ? value : cli->hosts;
    cli->json |= id == CLI_OPTION_GLOBAL + 'j';
    return CLI_OK;
}

static const struct cli_option sample_options[] = {
    CLI_CREATE_OPTIONS,
    CLI_VERSION_OPTION("znode"),
    CLI_WAIT_OPTION(""),
    CLI_AT_OPTION,
    {'l', "list", "A,B", .type = CLI_LIST},
    {'z', "size", "N", .type = CLI_SIZE_LIMIT},
    {'k', "kind", "KIND", CLI_CHOICE, .choices = FUZZ_TEXTS("a", "b")},
    {0}};

static void check_arguments(const struct cli_args *args)
{
    CHECK(args->count >= 1 && args->count <= 2);
    CHECK(args->command == NULL || args->command[0] != NULL);
    CHECK(!cli_has_opt(args, 'e') || !cli_has_opt(args, 't'));
    CHECK(cli_opt_number(args, 't', 1) >= 1);
    CHECK(cli_opt_number(args, 't', 1) <= CLI_TTL_MAX_MS);
    CHECK(cli_opt_number(args, 'v', 0) >= -1);
    CHECK(cli_opt_number(args, 'v', 0) <= INT_MAX);
    CHECK(cli_opt_number(args, 'k', 0) <= 1);
    CHECK(cli_opt_number(args, 'z', 0) >= 0 && args->wait_ms >= -1);
}

static void run_arguments(char *text)
{
    static const struct cli_command command = {.name = "sample",
                                               .options = sample_options,
                                               .words_min = 1,
                                               .words_max = 2,
                                               .flags = CLI_RUNS};
    struct cli cli = {0};
    struct cli_words words;
    struct cli_args args;
    const char *reason;
    int status, used;

    if (cli_words_split(text, &words, &reason) != 0) {
        return;
    }
    errors_reported = 0;
    status = cli_globals_parse(&cli, words.items, words.count, &used);
    if (status == CLI_OK) {
        status = cli_args_parse(&cli, &command, words.items + used,
                                words.count - used, &args);
    }
    CHECK(errors_reported == (status == CLI_USAGE));
    if (status == CLI_OK) {
        check_arguments(&args);
    }
    cli_words_deinit(&words);
}

const struct fuzz_target fuzz_arguments = {
    .run_text = run_arguments,
    .texts = FUZZ_TEXTS("-s h /a -est1s --json -v -1 -5 --wait=30d -- ls -l",
                        "/a --at 4294967297 -l a --size 1k -ka -z 0x1")};

/* ---- The per-user configuration file must yield usable settings. It is
 * applied without credentials, so that no other file is opened. */

bool cli_hosts_are_subset(const char *hosts, const char *all)
{
    return strcmp(hosts, all) == 0;
}

int cli_read_auth_file(struct cli *cli, const char *path)
{
    (void)cli;
    (void)path;
    UNREACHABLE();
}

int cli_parse_credentials(struct cli *cli, const char *text)
{
    (void)cli;
    (void)text;
    UNREACHABLE();
}

static void run_user_config(struct slice input)
{
    struct cli cli = {.hosts = CLI_DEFAULT_HOSTS, .timeout_ms = 1};
    const char *path = fuzz_write_file("config", input), *why;
    struct hosts *hosts;
    int status;

    CHECK(setenv("CORRAL_CONFIG", path, 1) == 0);
    errors_reported = 0;
    status = cli_settings_apply(&cli, CLI_SETTINGS_NO_CREDENTIALS);
    CHECK(errors_reported == (status != CLI_OK));
    CHECK(cli.timeout_ms > 0 && cli.error_prefix == NULL);
    CHECK(cli.access.options.tls_cert == NULL);
    CHECK(cli.access.options.sasl == NULL);
    CHECK(hosts_create(cli.hosts, &hosts, &why) == 0);
    hosts_destroy(hosts);
    cli_settings_free(&cli);
    security_options_deinit(&cli.access);
}

const struct fuzz_target fuzz_user_config = {
    .run = run_user_config,
    .texts = FUZZ_TEXTS("# c\nservers = a:1,b/x\r\ntimeout=1.5s\ntls = on\n"
                        "tls-ca = ~/ca\ntls-cert = c\nauth-file=/f\nsasl=u\n")};

/* ---- A backup that is accepted must be complete, and consist of exactly the
 * blocks that were returned. If the first byte of the input is odd, the
 * checksums are repaired. */

static void repair_records(uint8_t *bytes, size_t len)
{
    struct slice rest = slice_make(bytes, len);
    struct record_entry entry;

    while (record_next(&rest, &entry) == 0) {
        if (!slice_is_absent(entry.value)) {
            bytes_store32(bytes + (entry.value.ptr - bytes) + entry.value.len,
                          crc32c(crc32c(0, entry.key), entry.value));
        }
    }
}

static void repair_backup(struct buf *file)
{
    size_t at = BACKUP_HEAD_SIZE;
    uint32_t crc;

    if (file->len < at) {
        return;
    }
    crc = crc32c(0, slice_make(file->data, at - 4));
    bytes_store32(file->data + at - 4, crc);
    while (file->len - at >= BACKUP_BLOCK_HEAD_SIZE) {
        uint8_t *head = file->data + at;
        size_t len;

        at += BACKUP_BLOCK_HEAD_SIZE;
        len = min_size(bytes_load32(head), file->len - at);
        if (bytes_load32(file->data + 12) == BACKUP_TREE) {
            repair_records(file->data + at, len);
        }
        crc = crc32c(crc32c(crc, slice_make(head, 8)),
                     slice_make(file->data + at, len));
        bytes_store32(head + 8, crc);
        at += len;
    }
}

/* Reads a backup and appends its blocks to out. Returns true if it is valid. */
static bool copy_backup(struct slice bytes, struct buf *out)
{
    const struct cli cli = {0};
    struct backup_file file;
    struct backup_chain chain;
    struct slice records = bytes;
    int status;

    errors_reported = 0;
    status = backup_file_open(&cli, fuzz_write_file("backup", bytes), &file);
    chain = file.chain;
    while (status == CLI_OK && records.len > 0) {
        status = backup_file_next(&cli, &file, &records);
        if (status == CLI_OK) {
            backup_put_block(out, &chain, records);
        }
    }
    CHECK(errors_reported == (status != CLI_OK));
    CHECK(file.contents.ephemerals <= file.contents.znodes);
    backup_file_close(&file);
    return status == CLI_OK;
}

static void run_backup(struct slice input)
{
    bool repair = fuzz_take_byte(&input) % 2 == 1;
    struct buf file = {0}, blocks = {0};

    buf_append(&file, input);
    if (repair) {
        repair_backup(&file);
    }
    if (copy_backup(buf_bytes(&file), &blocks)) {
        CHECK(slice_equal(slice_after(buf_bytes(&file), BACKUP_HEAD_SIZE),
                          buf_bytes(&blocks)));
        file.len -= BACKUP_BLOCK_HEAD_SIZE;
        CHECK(!copy_backup(buf_bytes(&file), &blocks));
    }
    buf_deinit(&file);
    buf_deinit(&blocks);
}

static void give_backup(enum backup_kind kind, struct buf *records,
                        fuzz_seed_fn *give, void *arg)
{
    struct backup_chain chain = {0};
    struct buf input = {0};

    *buf_extend(&input, 1) = 1;
    backup_put_head(&input, &chain,
                    &(struct backup_head){.kind = kind, .zxid = 5});
    backup_put_block(&input, &chain, buf_bytes(records));
    backup_put_block(&input, &chain, (struct slice){0});
    give(arg, buf_bytes(&input));
    buf_deinit(&input);
    buf_deinit(records);
}

static void seed_backup(fuzz_seed_fn *give, void *arg)
{
    struct buf records = {0}, txn = {0};
    size_t count;
    const struct znode_record *znode = sample_znodes(&count);

    record_put_marker(&records, &(struct marker_record){
                                    .zxid = 5,
                                    .tree_digest = digest_of_record(znode),
                                    .znode_count = 1,
                                    .session_count = 1});
    record_put_session(&records,
                       &(struct session_record){.id = 7, .timeout_ms = 4000});
    record_put_znode(&records, znode);
    give_backup(BACKUP_TREE, &records, give, arg);
    txn_encode(sample_txns(&count), &txn);
    record_put_log(&records, 6, buf_bytes(&txn));
    give_backup(BACKUP_LOG, &records, give, arg);
    buf_deinit(&txn);
}

const struct fuzz_target fuzz_backup = {.run = run_backup,
                                        .seeds = seed_backup};

/* ---- "corral migrate" reads ZooKeeper's log through a script. The input is
 * the script's listing, a "|", and a log, which is compressed as in the script.
 * The name of the next file must be safe to insert into the next script. */

static void append_compressed(struct buf *out, struct slice bytes)
{
    /* A gzip header, followed by the header of a final uncompressed block. */
    static const uint8_t header[11] = {0x1f, 0x8b, 8, [10] = 1};
    uint32_t len = (uint32_t)min_size(bytes.len, UINT16_MAX);
    struct buf packed = {0};

    buf_append(&packed, slice_make(header, sizeof(header)));
    bytes_store32(buf_extend(&packed, 4), __builtin_bswap32(len | ~len << 16));
    buf_append(&packed, slice_make(bytes.ptr, len));
    bytes_store32(buf_extend(&packed, 4),
                  __builtin_bswap32((uint32_t)crc32(0, bytes.ptr, len)));
    bytes_store32(buf_extend(&packed, 4), __builtin_bswap32(len));
    base64_encode(out, buf_bytes(&packed));
    buf_deinit(&packed);
}

static void run_zookeeper_log(struct slice input)
{
    struct zookeeper_log log = {.file = "log.1", .chunk_size = 4096};
    struct buf output = {0};
    char why[256] = "";
    int err;

    buf_append(&output, parse_field(&input, '|'));
    append_compressed(&output, input);
    buf_append_text(&output, "\nend\n");
    err = migration_log_parse_output(&log, 1, buf_bytes(&output), why);
    CHECK(err == 0 || err == ERR_NOT_FOUND || why[0] != '\0');
    CHECK(strncmp(log.file, "log.", 4) == 0);
    CHECK(log.file[4 + strspn(log.file + 4, "0123456789abcdef")] == '\0');
    CHECK(log.offset <= input.len && log.txns.len <= input.len);
    buf_deinit(&log.txns);
    buf_deinit(&output);
}

static void seed_zookeeper_log(fuzz_seed_fn *give, void *arg)
{
    struct buf input = {0}, txn = {0};

    buf_append_text(&input, "size 16\nepoch 1\nlog log.1\nlog log.2f\ndata\n|");
    apache_put_log_header(&input);
    apache_sample_txn(2, &txn);
    apache_put_log_record(&input, buf_bytes(&txn));
    give(arg, buf_bytes(&input));
    buf_deinit(&input);
    buf_deinit(&txn);
}

const struct fuzz_target fuzz_zookeeper_log = {.run = run_zookeeper_log,
                                               .seeds = seed_zookeeper_log};
