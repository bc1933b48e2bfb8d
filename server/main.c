/* The entry point of corrald. Sets up logging, and runs either the server or an
 * offline maintenance command. */
#include <config.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "io/thread.h"
#include "io/tls/tls.h"
#include "proto/server_id.h"
#include "server/boot.h"
#include "server/config/config.h"
#include "server/config/descriptors.h"
#include "server/config/rollback.h"
#include "server/disk/archive.h"
#include "server/disk/deleter.h"
#include "server/import/import.h"
#include "server/join/join.h"
#include "server/log/audit.h"
#include "server/log/journal.h"
#include "server/log/log_writer.h"
#include "server/loop/heap.h"
#include "server/loop/loop.h"
#include "server/maintenance/file_owners.h"
#include "server/maintenance/import_first.h"
#include "server/maintenance/new_ensemble.h"
#include "server/maintenance/own_data.h"
#include "server/maintenance/takeover.h"
#include "server/maintenance/zookeeper_data.h"
#include "server/membership/membership.h"
#include "server/options.h"
#include "server/process/ephemeral.h"
#include "server/process/notify.h"
#include "server/process/operator.h"
#include "server/process/signals.h"
#include "server/sasl/ticket.h"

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
    bool login_link;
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
        buf_printf(&text, "corrald: web page at %s", page);
        if (service->login_link) {
            operator_append_login_fragment(config->data_dir, &text);
        }
        buf_append_text(&text, "\n");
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

/* Without forceSync, the log has no syncs that a deletion could delay. */
static void start_deleter(const struct config *config,
                          const struct membership *membership)
{
    if (config->force_sync) {
        (void)deleter_start(
            config->data_dir, config->log_dir,
            descriptors_get_limits(config, membership->ensemble).deleted_files);
    }
}

/* Runs the event loop, recreating it whenever the server joins another
 * ensemble, and returns the exit status. */
static int run_server(struct service *service)
{
    struct restart_state restart_state = {0};
    struct membership membership;
    struct loop *loop;
    int err = start_audit_log(&service->config);
    bool again = err == 0;

    membership_init(&membership, &service->config);
    while (again) {
        archive_start(&service->config);
        err = loop_create(&service->config, &membership, &restart_state, &loop);
        /* A later loop belongs to an ensemble that already exists. */
        service->config.bootstrap = false;
        audit_write_server_event("serverStart",
                                 err == 0 ? "success" : "failure");
        again = err == 0;
        if (err == 0) {
            start_deleter(&service->config, &membership);
            err = loop_run(loop, announce_ready, service);
            again = loop_should_restart(loop);
            loop_destroy(loop);
            signals_resume();
            audit_write_server_event("serverStop", "invoked");
        }
        archive_stop();
    }
    membership_deinit(&membership);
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
        if (config->sources_count == 0 &&
            !import_was_interrupted(config->data_dir) &&
            zookeeper_data_needs_import(config->data_dir, config->log_dir)) {
            buf_printf(&zookeeper_message, ". If you replace ZooKeeper with "
                                           "Corral's container, zkServer.sh "
                                           "or --import-first, the first start "
                                           "performs the import for you");
        }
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
    /* A running server would make the test of the stored address fail. */
    if (options->check_file == NULL && membership_file_is_relocated(config) &&
        config_read_without_members_file(config, file, options->data_dir) !=
            0) {
        return EXIT_FAILURE;
    }
    options_apply(options, config);
    if (options->check_file != NULL) {
        if (!file_owners_check(config->data_dir) ||
            (config->log_dir != NULL &&
             strcmp(config->log_dir, config->data_dir) != 0 &&
             !file_owners_check(config->log_dir))) {
            return EXIT_FAILURE;
        }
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

static int export_data(const struct options *options,
                       const struct import_location *from,
                       const struct config *config)
{
    struct export_options how = {.from = *from,
                                 .to = options->export_to,
                                 .without_subtree_acls =
                                     options->without_subtree_acls};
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
    if (status == EXIT_SUCCESS) {
        config_print_rollback_warnings(config);
    }
    mem_free(voters);
    return status;
}

static struct import_options make_import_options(const struct options *options,
                                                 const struct config *config)
{
    return (struct import_options){
        .from = options->import_from,
        .from_log = options->import_log,
        .to = {.data_dir = config->data_dir,
               .log_dir = config->log_dir,
               .server_id = config->ensemble ? config->my_id : 0},
        .data_max = config_max_znode_size(config),
        .check = options->check,
    };
}

/* Returns true if --import checks the directory that the server would use, as
 * before a replacement. */
static bool checks_own_directory(const struct options *options,
                                 const struct config *config)
{
    struct stat from, own;

    return options->check && options->import_log == NULL &&
           stat(options->import_from, &from) == 0 &&
           stat(config->data_dir, &own) == 0 && from.st_dev == own.st_dev &&
           from.st_ino == own.st_ino;
}

static int run_import_or_export(const struct options *options,
                                const struct config *config)
{
    struct import_options import = make_import_options(options, config);
    int status;

    log_flush();
    log_set_level(LOG_WARN);
    if (options->export_to != NULL) {
        status = export_data(options, &import.to, config);
    } else {
        bool own = checks_own_directory(options, config);

        if (own) {
            import_first_set_options(config, &import);
        }
        status = (own && takeover_check_permissions(config) != 0) ||
                         import_run(&import) == IMPORT_FAILED
                     ? EXIT_FAILURE
                     : EXIT_SUCCESS;
        mem_free(import.pending_file);
    }
    log_flush();
    return status;
}

static bool import_before_start(const struct options *options,
                                const struct config *config)
{
    struct import_options import = make_import_options(options, config);

    return import_first_run(config, options->import_first, &import);
}

int main(int argc, char **argv)
{
    struct options options = {.port = -1, .log_level = -1};
    struct service service = {.program = argv[0], .terminal = -1};
    struct buf held = {0};
    int status = options_parse(argc, argv, &options);

    if (status >= 0) {
        return status;
    }
    reserve_standard_fds();
    signals_prepare();
    if (options.join.host != NULL) {
        status = join_start(&options.join, &options.file);
    }
    if (status >= 0) {
        return status;
    }
    raise_fd_limit();
    heap_init();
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
    } else if (status < 0 && options.set_aside) {
        log_flush();
        log_set_level(LOG_WARN);
        status =
            own_data_quarantine(&service.config, options.recovery.assume_yes);
        log_flush();
    } else if (status < 0 &&
               (options.import_from != NULL || options.export_to != NULL)) {
        status = run_import_or_export(&options, &service.config);
    } else if (status < 0 && !import_before_start(&options, &service.config)) {
        status = EXIT_FAILURE;
    } else if (status < 0) {
        notify_init();
        service.login_link = options.login_link;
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
    return join_finish(status);
}
