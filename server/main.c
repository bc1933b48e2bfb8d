/* The entry point of corrald. Parses the command line, sets up logging, and
 * runs either the server or an offline maintenance command. */
#include <config.h>
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/portable.h"
#include "io/thread.h"
#include "io/tls/tls.h"
#include "proto/recovery.h"
#include "proto/server_id.h"
#include "server/archive.h"
#include "server/boot.h"
#include "server/config/config.h"
#include "server/import/import.h"
#include "server/log/audit.h"
#include "server/log/journal.h"
#include "server/log/log_writer.h"
#include "server/loop.h"
#include "server/maintenance/downgrade.h"
#include "server/maintenance/new_ensemble.h"
#include "server/maintenance/own_data.h"
#include "server/maintenance/zookeeper_data.h"
#include "server/process/ephemeral.h"
#include "server/process/notify.h"
#include "server/process/signals.h"
#include "server/sasl/ticket.h"

enum { EXIT_USAGE = 2 };

static const char usage[] =
    "usage: corrald [options] [zoo.cfg]\n"
    "\n"
    "Run a ZooKeeper-compatible coordination server. Without a configuration "
    "file,\n"
    "corrald listens on 127.0.0.1:2181 and stores its data in ./corral-data.\n"
    "\n"
    "Server options:\n"
    "  -d, --data-dir DIR       store data in DIR (overrides dataDir)\n"
    "  -p, --port N             listen for clients on port N; 0 selects a free "
    "port\n"
    "  -l, --log-level LEVEL    error, warn, info (default) or debug\n"
    "      --log-file FILE      log to FILE instead of standard error; the "
    "file is\n"
    "                           reopened on SIGHUP\n"
    "      --ephemeral          run a temporary server for tests, with data "
    "in\n"
    "                           memory and a free port; prints HOST:PORT "
    "first\n"
    "      --bootstrap          allow a server without data to form a new "
    "ensemble\n"
    "      --import-first       before the first start, import any ZooKeeper "
    "data\n"
    "                           found in dataDir\n"
    "\n"
    "Maintenance options (these perform one task and exit):\n"
    "      --check-config FILE  validate FILE and print the effective "
    "settings\n"
    "      --import DIR         import the ZooKeeper data directory DIR\n"
    "      --import-log DIR     with --import: ZooKeeper's dataLogDir, if "
    "separate\n"
    "      --check              with --import: verify the data but write "
    "nothing\n"
    "      --export DIR         export a stopped server's data in ZooKeeper's "
    "format\n"
    "      --downgrade          convert a stopped server's data for older "
    "releases\n"
    "      --set-aside          quarantine a stopped server's data, so that "
    "the\n"
    "                           server resynchronizes from the ensemble on "
    "startup\n"
    "      --new-ensemble       form a new ensemble from this server's data, "
    "after\n"
    "                           quorum loss or after restoring older data\n"
    "      --yes                with --new-ensemble: do not ask for "
    "confirmation\n"
    "      --min-zxid ZXID      with --new-ensemble: make all new zxids and\n"
    "                           fencing tokens greater than ZXID\n"
    "      --keep-sessions      with --new-ensemble: do not close the "
    "sessions;\n"
    "                           safe only if no write was lost\n"
    "\n"
    "Other options:\n"
    "  -h, --help               print this help and exit\n"
    "  -V, --version            print the version and exit\n"
    "\n"
    "When the server is ready, it prints its client address and the URL of its "
    "web\n"
    "console. SIGTERM and SIGINT shut it down cleanly.\n";

struct options {
    const char *file, *check_file, *data_dir, *log_file;
    const char *import_from, *import_log, *export_to;
    int port;      /* -1 if not specified */
    int log_level; /* -1 if not specified */
    bool bootstrap, check, downgrade, ephemeral, import_first, new_ensemble;
    bool set_aside;
    struct new_ensemble_options recovery;
};

/* Opens /dev/null as standard input, output or error if any of them is closed.
 * Otherwise a data file could get one of those descriptors and be overwritten
 * with log messages. */
static void reserve_standard_fds(void)
{
    int fd = open("/dev/null", O_RDWR);

    while (fd >= 0 && fd <= STDERR_FILENO) {
        fd = dup(fd);
    }
    if (fd > STDERR_FILENO) {
        (void)close(fd); /* the spare descriptor is unused */
    }
}

/* Raises the file descriptor limit to its maximum, because each client needs a
 * descriptor. */
static void raise_fd_limit(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit); /* a lower limit also works */
    }
}

/* Configures malloc with two arenas, one for the event loop and one for the
 * disk threads. Blocks of up to 1 MB stay on the heap after they are freed,
 * because frames and replies of that size recur. */
static void tune_malloc(void)
{
    portable_tune_heap(2, 1024 * 1024, 8 * 1024 * 1024);
}

static int parse_log_level(const char *name)
{
    static const char *const names[] = {[LOG_ERROR] = "error",
                                        [LOG_WARN] = "warn",
                                        [LOG_INFO] = "info",
                                        [LOG_DEBUG] = "debug"};

    for (int i = 0; i < (int)(ARRAY_SIZE(names)); i++) {
        if (strcmp(name, names[i]) == 0) {
            return i;
        }
    }
    return -1;
}

static int usage_error(const char *what, const char *value)
{
    (void)fprintf(stderr, "corrald: %s: %s (see corrald --help)\n", what,
                  value);
    return EXIT_USAGE;
}

/* Checks a path argument for obvious typos. Prints an error and returns false
 * if it finds one. */
static bool check_path_argument(const char *path)
{
    const char *typo = config_path_typo(path);

    if (typo != NULL) {
        (void)usage_error(typo, path);
    }
    return typo == NULL;
}

/* Stores one command-line option in options. Returns -1 to continue, or the
 * status with which the process must exit. */
static int handle_option(int option, struct options *options)
{
    int64_t port;

    switch (option) {
        case 'd':
            options->data_dir = optarg;
            return check_path_argument(optarg) ? -1 : EXIT_USAGE;
        case 'p':
            if (!parse_int(slice_from_text(optarg), PARSE_SPACE | PARSE_PLUS, 0,
                           UINT16_MAX, &port)) {
                return usage_error("invalid port number (expected 0 to 65535)",
                                   optarg);
            }
            options->port = (int)port;
            return -1;
        case 'l':
            options->log_level = parse_log_level(optarg);
            return options->log_level >= 0
                       ? -1
                       : usage_error("invalid log level (expected error, warn, "
                                     "info or debug)",
                                     optarg);
        case 'f':
            options->log_file = optarg;
            return check_path_argument(optarg) ? -1 : EXIT_USAGE;
        case 'E':
            options->ephemeral = true;
            return -1;
        case 'b':
            options->bootstrap = true;
            return -1;
        case 'N':
            options->new_ensemble = true;
            return -1;
        case 'S':
            options->set_aside = true;
            return -1;
        case 'y':
            options->recovery.assume_yes = true;
            return -1;
        case 'K':
            options->recovery.keep_sessions = true;
            return -1;
        case 'Z':
            return recovery_parse_zxid(optarg, &options->recovery.min_zxid)
                       ? -1
                       : usage_error("--min-zxid expects a decimal or "
                                     "0x-prefixed number below 2^62",
                                     optarg);
        case 'c':
            options->check_file = optarg;
            return -1;
        case 'i':
            options->import_from = optarg;
            return -1;
        case 'L':
            options->import_log = optarg;
            return -1;
        case 'n':
            options->check = true;
            return -1;
        case 'F':
            options->import_first = true;
            return -1;
        case 'e':
            options->export_to = optarg;
            return -1;
        case 'D':
            options->downgrade = true;
            return -1;
        case 'h':
            (void)fputs(usage, stdout);
            return EXIT_SUCCESS;
        case 'V':
            (void)puts("corrald " PACKAGE_VERSION);
            return EXIT_SUCCESS;
        default:
            (void)fputs("corrald: see corrald --help\n", stderr);
            return EXIT_USAGE;
    }
}

/* Returns the name of an option on the command line that requires
 * --new-ensemble, or NULL if there is no such option. */
static const char *
find_recovery_option(const struct new_ensemble_options *options)
{
    return options->assume_yes      ? "--yes"
           : options->keep_sessions ? "--keep-sessions"
           : options->min_zxid != 0 ? "--min-zxid"
                                    : NULL;
}

/* Parses and validates the command line. Returns -1 to continue, or the status
 * with which the process must exit. */
static int parse_command_line(int argc, char **argv, struct options *options)
{
    static const struct option names[] = {
        {"data-dir", required_argument, NULL, 'd'},
        {"port", required_argument, NULL, 'p'},
        {"log-level", required_argument, NULL, 'l'},
        {"log-file", required_argument, NULL, 'f'},
        {"ephemeral", no_argument, NULL, 'E'},
        {"bootstrap", no_argument, NULL, 'b'},
        {"new-ensemble", no_argument, NULL, 'N'},
        {"yes", no_argument, NULL, 'y'},
        {"min-zxid", required_argument, NULL, 'Z'},
        {"keep-sessions", no_argument, NULL, 'K'},
        {"set-aside", no_argument, NULL, 'S'},
        {"check-config", required_argument, NULL, 'c'},
        {"import", required_argument, NULL, 'i'},
        {"import-log", required_argument, NULL, 'L'},
        {"check", no_argument, NULL, 'n'},
        {"import-first", no_argument, NULL, 'F'},
        {"export", required_argument, NULL, 'e'},
        {"downgrade", no_argument, NULL, 'D'},
        {"help", no_argument, NULL, 'h'},
        {"version", no_argument, NULL, 'V'},
        {NULL, 0, NULL, 0}};
    int option;

    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread yet */
    while ((option = getopt_long(argc, argv, "d:p:l:hV", names, NULL)) != -1) {
        int status = handle_option(option, options);

        if (status >= 0) {
            return status;
        }
    }
    if (argc - optind > 1) {
        return usage_error("unexpected argument", argv[optind + 1]);
    }
    if (options->check_file != NULL && argc > optind) {
        return usage_error("unexpected argument after --check-config FILE",
                           argv[optind]);
    }
    if (options->import_from == NULL &&
        (options->check || options->import_log != NULL)) {
        return usage_error("option requires --import",
                           options->check ? "--check" : "--import-log");
    }
    if ((options->import_from != NULL) + (options->export_to != NULL) +
            options->new_ensemble + options->downgrade + options->set_aside +
            options->ephemeral >
        1) {
        return usage_error("these options are mutually exclusive",
                           "--import, --export, --downgrade, --new-ensemble, "
                           "--set-aside, --ephemeral");
    }
    if (options->ephemeral && options->data_dir != NULL) {
        return usage_error("option cannot be used with --ephemeral",
                           "--data-dir");
    }
    if (!options->new_ensemble &&
        find_recovery_option(&options->recovery) != NULL) {
        return usage_error("option requires --new-ensemble",
                           find_recovery_option(&options->recovery));
    }
    options->file = argv[optind];
    if (options->ephemeral && options->file != NULL) {
        return usage_error("--ephemeral does not accept a configuration file",
                           options->file);
    }
    if (options->file != NULL && *options->file == '\0') {
        return usage_error("the configuration file path is empty",
                           "check for an unset shell variable");
    }
    return -1;
}

static void replace_text(char **text, const char *with)
{
    mem_free(*text);
    *text = mem_copy_text(with);
}

/* Applies the command-line options, which take precedence over the
 * configuration file. */
static void apply_option_overrides(struct config *config,
                                   const struct options *options)
{
    if (options->data_dir != NULL) {
        bool same = config->log_dir == NULL || config->data_dir == NULL ||
                    strcmp(config->log_dir, config->data_dir) == 0;

        replace_text(&config->data_dir, options->data_dir);
        if (same) {
            replace_text(&config->log_dir, options->data_dir);
        }
    }
    if (options->port >= 0) {
        config->client_port = (uint16_t)options->port;
        config->client_port_given = true;
    }
    if (options->log_file != NULL) {
        replace_text(&config->log_file, options->log_file);
    }
    if (options->log_level >= 0) {
        config->log_level = options->log_level;
    }
    config->bootstrap |= options->bootstrap;
}

/* Returns true if the required hash algorithms are available, and prints an
 * error otherwise. */
static bool check_hash_algorithms(void)
{
    struct buf why = {0};
    int err = tls_digests_check(&why);

    if (err != 0) {
        (void)fprintf(stderr, "corrald: %.*s\n", (int)why.len,
                      (const char *)why.data);
    }
    buf_deinit(&why);
    return err == 0;
}

/* ---- logging ---- */

/* Buffers a log line until the log's destination is known. */
static void buffer_log_line(void *arg, struct slice line)
{
    buf_append(arg, line);
}

static void print_buffered_log(void *arg)
{
    struct buf *held = arg;
    struct buf marked = {0};
    const struct buf *lines = held;

    if (journal_is_connected(STDERR_FILENO)) {
        journal_append(buf_bytes(held), &marked);
        lines = &marked;
    }
    (void)fwrite(lines->data, 1, lines->len, stderr);
    buf_deinit(&marked);
    buf_clear(held);
}

/* Starts the log writer, logs the version, and then writes the buffered lines.
 * Returns -1 if the log file cannot be opened. */
static int start_logging(const struct config *config, struct buf *held)
{
    struct log_line line;

    if (log_writer_start(config->log_file) != 0) {
        int err = errno;

        log_flush();
        (void)fprintf(stderr, "corrald: cannot open log file %s: %s\n",
                      config->log_file, errno_text(err));
        return -1;
    }
    log_begin(&line, LOG_INFO, "starting");
    log_text(&line, "version", PACKAGE_VERSION);
    log_text(&line, "config", config->file != NULL ? config->file : "");
    log_text(&line, "data_dir", config->data_dir);
    log_text(&line, "log_dir", config->log_dir);
    log_int(&line, "pid", getpid());
    log_end(&line);
    log_writer_put(buf_bytes(held));
    return 0;
}

static int start_audit_log(const struct config *config)
{
    if (config->audit_enable && audit_start(config->audit_file) != 0) {
        int err = errno;
        struct log_line line;

        log_begin(&line, LOG_ERROR, "audit_not_opened");
        log_text(&line, "file", config->audit_file);
        log_text(&line, "reason", errno_text(err));
        log_end(&line);
        return -1;
    }
    return 0;
}

/* ---- running the server ---- */

struct service {
    struct config config;
    struct ephemeral ephemeral;
    const char *program; /* argv[0] */
    /* a copy of standard error if the log goes to a file, else -1 */
    int terminal;
};

/* Appends an example command for first-time users. The command runs the corral
 * program in the same directory as corrald. */
static void append_example_command(const struct service *service, uint16_t port,
                                   struct buf *text)
{
    const char *slash = strrchr(service->program, '/');
    int len = slash == NULL ? 0 : (int)(slash + 1 - service->program);

    buf_printf(
        text,
        "corrald: to try it out, run this in another terminal:\n    %.*scorral",
        len, service->program);
    if (port != 2181) {
        buf_printf(text, " -s 127.0.0.1:%u", port);
    }
    buf_append_text(text, " lock /locks/first -- echo lock acquired\n");
}

/* Writes the ready message to standard output and frees it. Avoids stdio,
 * because exit() would wait for the stdio lock if the write blocked. */
static void *write_ready_message(void *arg)
{
    (void)!write(STDOUT_FILENO, arg, strlen(arg)); /* stdout may be closed */
    mem_free(arg);
    return NULL;
}

/* Announces the client address and the web console's URL once the server is
 * ready. */
static void announce_ready(void *arg, uint16_t port, const char *page)
{
    struct service *service = arg;
    const struct config *config = &service->config;
    const char *given = config->client_port_given ? config->client_address
                                                  : config->secure_address;
    const char *address = given != NULL ? given : "*";
    struct pollfd out = {.fd = STDOUT_FILENO, .events = POLLOUT};
    bool six = strchr(address, ':') != NULL;
    struct buf text = {0}, marked = {0};
    char *line;

    log_event(LOG_INFO, "serving", "port=%u", port);
    if (service->ephemeral.dir != NULL) {
        ephemeral_exit_with_parent(&service->ephemeral);
    } else {
        buf_append_text(&text, "corrald: serving on ");
    }
    buf_printf(&text, six ? "[%s]:%u\n" : "%s:%u\n", address, port);
    if (*page != '\0') {
        buf_printf(&text, "corrald: web page at %s\n", page);
    }
    if (config->file == NULL && isatty(STDOUT_FILENO) == 1) {
        append_example_command(service, port, &text);
    }
    if (journal_is_connected(STDOUT_FILENO)) {
        journal_append(buf_bytes(&text), &marked);
    }
    line = text_copy(buf_bytes(marked.len > 0 ? &marked : &text));
    buf_deinit(&marked);
    buf_deinit(&text);
    if (poll(&out, 1, 0) == 1) {
        (void)write_ready_message(line);
    } else { /* nobody may be reading the pipe, and the loop must not block */
        pthread_t thread;

        thread_start(&thread, write_ready_message, line);
        CHECK(pthread_detach(thread) == 0);
    }
    if (service->terminal >= 0) {
        /* The terminal is needed only for errors during startup. */
        (void)close(service->terminal);
        service->terminal = -1;
    }
}

/* Runs the event loop, recreating it after a migration, and returns the exit
 * status. */
static int run_server(struct service *service)
{
    struct restart_state restart_state = {0};
    struct loop *loop;
    int err = start_audit_log(&service->config);
    bool again = err == 0;

    archive_start(&service->config);
    while (again) {
        err = loop_create(&service->config, &restart_state, &loop);
        audit_write_server_event("serverStart",
                                 err == 0 ? "success" : "failure");
        again = err == 0;
        if (err == 0) {
            err = loop_run(loop, announce_ready, service);
            again = loop_should_restart(loop);
            loop_destroy(loop);
            audit_write_server_event("serverStop", "invoked");
        }
    }
    archive_stop();
    audit_flush();
    if (err == 0) {
        log_event(LOG_INFO, "stopped", "reason=signal");
    }
    log_flush();
    if (err != 0 && service->terminal >= 0) {
        (void)dprintf(service->terminal,
                      "corrald: see the end of %s for details\n",
                      service->config.log_file);
    }
    return err == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Prints the result of --check-config. Also warns if the directories contain
 * ZooKeeper data, which would prevent a start even with a valid file. */
static void print_config_check(const struct config *config)
{
    struct buf text = {0}, zookeeper_message = {0};

    if (zookeeper_data_find(config->data_dir, config->log_dir,
                            &zookeeper_message)) {
        log_single_field(LOG_WARN, "config", "text",
                         buf_text(&zookeeper_message));
    }
    buf_deinit(&zookeeper_message);
    config_print(config, &text);
    (void)printf("# %s: ok\n%.*s", config->file, (int)text.len,
                 (const char *)text.data);
    buf_deinit(&text);
}

/* Reads the configuration file and applies the command-line options. Returns -1
 * to continue, or the status with which the process must exit. */
static int load_config(const struct options *options, struct config *config)
{
    const char *file =
        options->check_file != NULL ? options->check_file : options->file;

    config_init(config);
    if (file != NULL && config_read(config, file, options->data_dir) != 0) {
        return EXIT_FAILURE;
    }
    apply_option_overrides(config, options);
    if (options->check_file != NULL) {
        print_config_check(config);
        return EXIT_SUCCESS;
    }
    if (options->ephemeral) {
        ephemeral_configure(config);
    }
    return -1;
}

static int set_up_ephemeral_mode(struct options *options,
                                 struct service *service)
{
    if (!options->ephemeral) {
        return 0;
    }
    if (ephemeral_create_dir(&service->ephemeral) != 0) {
        return -1;
    }
    options->data_dir = service->ephemeral.data_dir;
    options->port = options->port < 0 ? 0 : options->port;
    options->log_level = options->log_level < 0 ? LOG_WARN : options->log_level;
    return 0;
}

/* ---- offline commands ---- */

static int export_data(const char *to, const struct import_location *from,
                       const struct config *config)
{
    struct export_options how = {.from = *from, .to = to};
    uint32_t *voters = MEM_ARRAY(uint32_t, config->servers_count + 1);
    int status;

    for (size_t i = 0; config->ensemble && i < config->servers_count; i++) {
        if (!config->servers[i].observer) {
            voters[how.voters_count++] =
                (uint32_t)server_number(config->servers[i].id);
        }
    }
    how.voters = voters;
    status = export_run(&how);
    mem_free(voters);
    return status;
}

static int run_import_or_export(const struct options *options,
                                const struct config *config)
{
    const struct import_location ours = {
        .data_dir = config->data_dir,
        .log_dir = config->log_dir,
        .server_id = config->ensemble ? config->my_id : 0,
    };
    const struct import_options import = {
        .from = options->import_from,
        .from_log = options->import_log,
        .to = ours,
        .data_max = config_max_znode_size(config),
        .check = options->check,
    };
    int status;

    log_flush();
    log_set_level(LOG_WARN);
    status = options->import_from != NULL
                 ? import_run(&import)
                 : export_data(options->export_to, &ours, config);
    log_flush();
    return status;
}

/* Implements --import-first, which imports any ZooKeeper data in dataDir before
 * the first start. Returns false after printing the reason for a failure. */
static bool import_before_first_start(const struct options *options,
                                      const struct config *config)
{
    struct options import = *options;
    struct buf newer = {0};

    if (!options->import_first || config->sources_count > 0) {
        return true;
    }
    if (zookeeper_data_is_newer(config->data_dir, config->log_dir, &newer)) {
        log_flush();
        (void)fprintf(stderr, "corrald: %s\n", buf_text(&newer));
        buf_deinit(&newer);
        return false;
    }
    if (!zookeeper_data_needs_import(config->data_dir, config->log_dir)) {
        return true;
    }
    import.import_from = config->data_dir;
    if (!zookeeper_data_is_used(config->data_dir, config->log_dir)) {
        import.import_log = "none";
    }
    return run_import_or_export(&import, config) == EXIT_SUCCESS &&
           fflush(stdout) == 0;
}

int main(int argc, char **argv)
{
    struct options options = {.port = -1, .log_level = -1};
    struct service service = {.program = argv[0], .terminal = -1};
    struct buf held = {0};
    int status = parse_command_line(argc, argv, &options);

    if (status >= 0) {
        return status;
    }
    reserve_standard_fds();
    signals_prepare();
    raise_fd_limit();
    tune_malloc();
    log_set_sink(buffer_log_line, &held);
    log_set_flush(print_buffered_log);
    status = check_hash_algorithms() &&
                     set_up_ephemeral_mode(&options, &service) == 0
                 ? load_config(&options, &service.config)
                 : EXIT_FAILURE;
    if (status < 0 && options.new_ensemble) {
        log_flush();
        log_set_level(LOG_WARN);
        status = new_ensemble_run(&service.config, &options.recovery);
        log_flush();
    } else if (status < 0 && (options.downgrade || options.set_aside)) {
        log_flush();
        log_set_level(LOG_WARN);
        status = options.downgrade ? downgrade_run(&service.config)
                                   : own_data_quarantine(&service.config);
        log_flush();
    } else if (status < 0 &&
               (options.import_from != NULL || options.export_to != NULL)) {
        status = run_import_or_export(&options, &service.config);
    } else if (status < 0 &&
               !import_before_first_start(&options, &service.config)) {
        status = EXIT_FAILURE;
    } else if (status < 0) {
        notify_init();
        ticket_set_up(service.config.sasl.keytab);
        log_set_level((enum log_level)service.config.log_level);
        if (service.config.log_file != NULL) {
            service.terminal = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
        }
        status = start_logging(&service.config, &held) == 0
                     ? run_server(&service)
                     : EXIT_FAILURE;
    } else {
        log_flush();
    }
    ephemeral_remove_dir(&service.ephemeral);
    config_deinit(&service.config);
    buf_deinit(&held);
    return status;
}
