/* Implements "corral import" with the importer in admin/import/. */
#include "tools/corral/backup/import.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/import/import.h"
#include "base/mem.h"
#include "tools/corral/pipeline.h"

enum { OPTION_NO_FENCES = CLI_OPTION_LAST };

const struct cli_option cli_import_options[] = {
    {CLI_OPTION_TO, "to", "PATH",
     .help = "import the subtree at this path\n"
             "(default: its original path)"},
    {CLI_OPTION_SKIP, "skip-existing", .excludes = {CLI_OPTION_OVERWRITE},
     .help = "leave existing znodes unchanged"},
    {CLI_OPTION_OVERWRITE, "overwrite",
     .help = "overwrite the data and ACLs of existing znodes"},
    {CLI_OPTION_NO_ACL, "no-acl",
     .help = "ignore exported ACLs and subtree ACLs; new znodes are\n"
             "open to everyone"},
    CLI_ROW(OPTION_NO_FENCES, "no-subtree-acls",
            .help = "ignore exported subtree ACLs, but keep the znodes' ACLs"),
    {CLI_OPTION_KEEP_NUMBERS, "keep-numbers", .excludes = {CLI_OPTION_RENUMBER},
     .help = "restore a sequence counter even if it must be raised by more "
             "than 10,000,000; by default, such an import is rejected on "
             "ZooKeeper, where it is slow"},
    {CLI_OPTION_RENUMBER, "renumber",
     .help = "renumber sequential znodes from 0 if their parent's counter "
             "would have to be raised by more than 10,000,000"},
    {0}};

static void print_summary(const struct cli *cli,
                          const struct import_result *result)
{
    if (cli->json) {
        struct json json = cli_json_begin(NULL, NULL);

        import_result_write_counts(result, &json);
        cli_print_json(&json);
        return;
    }
    cli_notice(cli,
               "znodes created: %" PRIu64 ", skipped: %" PRIu64
               ", overwritten: %" PRIu64,
               result->created, result->skipped, result->overwritten);
    if (result->ephemerals > 0) {
        cli_notice(cli, "ephemeral znodes skipped: %" PRIu64,
                   result->ephemerals);
    }
}

static bool is_regular_file_at_start(FILE *file)
{
    struct stat stat;

    return fstat(fileno(file), &stat) == 0 && S_ISREG(stat.st_mode) &&
           ftell(file) == 0;
}

/* Opens an unlinked temporary file, which disappears when the process exits. */
static FILE *open_temporary(void)
{
    const char *place = getenv("TMPDIR");
    char *name = text_printf("%s/corral-import.XXXXXX",
                             place == NULL || *place == '\0' ? "/tmp" : place);
    int fd = mkostemp(name, O_CLOEXEC);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w+");

    if (fd >= 0) {
        (void)unlink(name);
    }
    if (fd >= 0 && file == NULL) {
        (void)close(fd);
    }
    mem_free(name);
    return file;
}

FILE *cli_open_rewindable(const struct cli *cli, const char *what,
                          const char *name)
{
    FILE *from = cli_open_input(cli, name), *copy;
    char bytes[65536];
    size_t len;

    if (from == NULL || is_regular_file_at_start(from)) {
        return from;
    }
    copy = open_temporary();
    while (copy != NULL && (len = fread(bytes, 1, sizeof(bytes), from)) > 0 &&
           fwrite(bytes, 1, len, copy) == len) {
    }
    if (copy == NULL || ferror(from) || !feof(from) || fflush(copy) != 0 ||
        fseek(copy, 0, SEEK_SET) != 0) {
        (void)cli_error(cli, CLI_USAGE,
                        "%s: cannot copy the piped input to a temporary "
                        "file: %s (set TMPDIR, or specify a file)",
                        what, strerror(errno));
        cli_close_input(copy);
        copy = NULL;
    }
    cli_close_input(from);
    return copy;
}

struct connection {
    struct cli *cli;
    int status; /* the exit status of a failed attempt to connect */
    struct import_access access;
};

static int connect_client(void *arg, bool without_chroot,
                          struct corral **client)
{
    struct connection *connection = arg;
    struct cli *cli = connection->cli;

    *client = without_chroot ? cli_get_root_client(cli, &connection->status)
                             : cli_get_client(cli, &connection->status);
    /* Connecting can switch to the operator socket. */
    connection->access.has_credentials =
        cli->auths_count > 0 || cli->operator_link != NULL;
    return connection->status == CLI_OK ? CORRAL_OK : CORRAL_CONNECTION_LOSS;
}

static int import_file(struct cli *cli, const struct import_options *options,
                       FILE *file)
{
    const struct task task = cli_task(cli);
    struct connection connection = {.cli = cli,
                                    .access = {.connect = connect_client,
                                               .arg = &connection,
                                               .chroot = cli_get_chroot(cli),
                                               .timeout_ms = cli->timeout_ms}};
    struct import_result result = {0};
    int code =
        import_subtree(&task, &connection.access, options, file, &result);

    if (result.started) {
        print_summary(cli, &result);
    }
    import_result_deinit(&result);
    return connection.status != CLI_OK ? connection.status
                                       : cli_task_status(cli, code);
}

int cli_import(struct cli *cli, const struct cli_args *args)
{
    const char *name = args->count > 0 ? args->words[0] : "-";
    const struct import_options options = {
        .to = cli_opt_value(args, CLI_OPTION_TO),
        .skip = cli_has_opt(args, CLI_OPTION_SKIP),
        .overwrite = cli_has_opt(args, CLI_OPTION_OVERWRITE),
        .no_acl = cli_has_opt(args, CLI_OPTION_NO_ACL),
        .no_fences = cli_has_opt(args, OPTION_NO_FENCES),
        .renumber = cli_has_opt(args, CLI_OPTION_RENUMBER),
        .keep_numbers = cli_has_opt(args, CLI_OPTION_KEEP_NUMBERS),
    };
    FILE *file;
    int status;

    if (options.to != NULL && options.to[0] != '/') {
        return cli_error_about(cli, CLI_USAGE,
                               "invalid --to path (expected an absolute path)",
                               options.to);
    }
    if (cli->shell && strcmp(name, "-") == 0) {
        return cli_error(cli, CLI_USAGE,
                         "import: missing FILE argument (the corral shell "
                         "cannot import from standard input)");
    }
    file = cli_open_rewindable(cli, "import", name);
    if (file == NULL) {
        return CLI_USAGE;
    }
    status = import_file(cli, &options, file);
    cli_close_input(file);
    return status;
}
