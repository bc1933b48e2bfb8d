/* Implements the commands that add, count, requeue and process queue items. */
#include <inttypes.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/line_reader.h"
#include "admin/requeue.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "client-lib/recipes/queue/queue.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/pipeline.h"
#include "tools/corral/recipes/recipes.h"
#include "tools/corral/recipes/run.h"
#include "tools/corral/text.h"

/* A longer line is sent alone, so that no later line is added if the servers
 * reject it as too large. */
#define PIPELINED_LINE_MAX 16384
#define LISTED_LINES_MAX 50

static const struct corral_queue_options default_options;

/* The state of "corral queue put --lines". Only the callbacks of the puts
 * modify the fields after `pipe`. */
struct line_loader {
    struct cli *cli;
    struct pipeline pipe;
    const char *path;
    _Atomic uint64_t failed_line; /* the first line whose put failed, or 0 */
    uint64_t uncertain;           /* the failed puts that may have been added */
    uint64_t later_count;         /* the lines added after failed_line */
    struct buf later_lines;       /* the numbers of the first of those lines */
};

struct line_put {
    struct line_loader *loader;
    uint64_t line;
    size_t weight; /* the share of the pipeline's window */
};

/* The state of "corral queue take". */
struct worker {
    struct cli *cli;
    const struct cli_args *args;
    int max_attempts;   /* 0 if there is no limit */
    bool survives_loss; /* continue after a lost item or an uncertain finish */
    bool reply_pending; /* a finish or return may still report its result */
};

/* Returns the code to report for a call that held no item. The exit status for
 * CORRAL_LOST would suggest that the command had lost an item. */
static int code_without_item(int code)
{
    return code == CORRAL_LOST ? CORRAL_CONNECTION_LOSS : code;
}

static int open_queue(struct cli *cli, const char *path,
                      const struct corral_queue_options *options, bool writes,
                      struct corral_queue **queue)
{
    int status, code;
    struct corral *client = cli_get_client(cli, &status);

    if (client == NULL) {
        return status;
    }
    if (writes) {
        cli_explain_lock_wait_in_each_session(cli);
    }
    code = corral_queue_open(client, path, options, queue);
    return cli_fail(cli, code, "queue", path);
}

static void on_line_put(void *arg, int code)
{
    struct line_put *put = arg;
    struct line_loader *loader = put->loader;

    loader->uncertain += code == CORRAL_CONNECTION_LOSS;
    if (code != CORRAL_OK && loader->failed_line == 0) {
        loader->failed_line = put->line;
    } else if (code == CORRAL_OK && loader->failed_line != 0 &&
               loader->later_count++ < LISTED_LINES_MAX) {
        buf_printf(&loader->later_lines, " %" PRIu64, put->line);
    }
    pipeline_complete_request(&loader->pipe, code_without_item(code),
                              loader->path, put->weight);
    mem_free(put);
}

/* Starts the put of one line. Returns false if the caller must stop. */
static bool put_line(struct line_loader *loader, struct corral_queue *queue,
                     struct slice line, uint64_t number, int priority)
{
    size_t weight = line.len > PIPELINED_LINE_MAX ? PIPELINE_ALONE : line.len;
    struct line_put *put;
    int code;

    /* The signal may also have cut off the line by ending its writer. */
    if (cli_is_interrupted(loader->cli) ||
        !pipeline_reserve(&loader->pipe, weight)) {
        return false;
    }
    if (loader->failed_line != 0) {
        pipeline_release(&loader->pipe, weight);
        return false;
    }
    put = MEM_NEW(struct line_put);
    *put = (struct line_put){loader, number, weight};
    code =
        corral_queue_put(queue, line.ptr, line.len, priority, on_line_put, put);
    if (code != CORRAL_OK) {
        pipeline_complete_request(&loader->pipe, code_without_item(code),
                                  loader->path, weight);
        mem_free(put);
    }
    return code == CORRAL_OK;
}

/* Tells the user where to resume. next_line is the first line that was not
 * sent. */
static void report_partial_load(struct line_loader *loader, int status,
                                uint64_t next_line)
{
    struct cli *cli = loader->cli;

    (void)cli_error(cli, status,
                    "queue put: added %" PRIu64
                    " item%s, and stopped at line %" PRIu64,
                    loader->pipe.done, loader->pipe.done == 1 ? "" : "s",
                    loader->failed_line != 0 ? loader->failed_line : next_line);
    if (loader->later_lines.len > 0) {
        (void)cli_error(cli, status,
                        "queue put: %" PRIu64
                        " of the added items came from later lines:%s%s",
                        loader->later_count, buf_text(&loader->later_lines),
                        loader->later_count > LISTED_LINES_MAX ? " ..." : "");
    }
    if (loader->uncertain > 0) {
        (void)cli_error(cli, status,
                        "queue put: up to %" PRIu64
                        " more items may have been added without a reply",
                        loader->uncertain);
    }
}

static int put_lines(struct cli *cli, const char *path,
                     struct corral_queue *queue, FILE *file, const char *name,
                     int priority)
{
    struct line_loader loader = {.cli = cli, .path = path};
    struct line_reader lines;
    const char *line;
    uint64_t next_line;
    size_t len;
    int status, read_status;

    line_reader_init(&lines, file);
    pipeline_init(&loader.pipe, cli_task(cli), "queue put");
    loader.pipe.ignores_lost = true;
    do {
        line = line_reader_next(&lines, &len);
    } while (line != NULL && (line[strspn(line, " \t")] == '\0' ||
                              put_line(&loader, queue, slice_make(line, len),
                                       lines.number, priority)));
    next_line = lines.number + (line == NULL);
    status = cli_task_status(cli, pipeline_wait_and_deinit(&loader.pipe));
    read_status = cli_lines_close_and_report(cli, name, &lines);
    status = status == CLI_OK ? read_status : status;
    if (status != CLI_OK) {
        report_partial_load(&loader, status, next_line);
    } else if (cli->json) {
        cli_print_number(cli, path, "added", (int64_t)loader.pipe.done);
    }
    buf_deinit(&loader.later_lines);
    return status;
}

static int run_put_lines(struct cli *cli, const struct cli_args *args,
                         int priority)
{
    const char *name = cli_has_opt(args, 'f') ? cli_opt_value(args, 'f') : "-";
    struct corral_queue *queue = NULL;
    FILE *file;
    int status;

    if (args->count > 1) {
        return cli_error(cli, CLI_USAGE,
                         "queue put: --lines reads standard input or --file, "
                         "and cannot be used with a DATA argument");
    }
    if (cli->shell && strcmp(name, "-") == 0) {
        return cli_error(cli, CLI_USAGE,
                         "queue put: --lines needs --file in the corral shell, "
                         "which reads its commands from standard input");
    }
    file = cli_open_input(cli, name);
    if (file == NULL) {
        return CLI_USAGE;
    }
    status = open_queue(cli, args->words[0], &default_options, true, &queue);
    if (status == CLI_OK) {
        status = put_lines(cli, args->words[0], queue, file,
                           file == stdin ? "standard input" : name, priority);
        corral_queue_destroy(queue);
    }
    cli_close_input(file);
    return status;
}

int cli_queue_put(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    struct corral_queue *queue = NULL;
    struct cli_data data;
    int64_t priority = cli_opt_number(args, CLI_OPTION_PRIORITY, 100);
    int status;

    if (cli_has_opt(args, CLI_OPTION_EACH_LINE)) {
        return run_put_lines(cli, args, (int)priority);
    }
    if (args->count < 2 && !cli_has_opt(args, 'f')) {
        return cli_error(cli, CLI_USAGE,
                         "queue put: missing DATA argument (or use --file)");
    }
    status = cli_read_data(cli, args, args->count > 1 ? args->words[1] : NULL,
                           &data);
    if (status != CLI_OK) {
        return status;
    }
    status = open_queue(cli, path, &default_options, true, &queue);
    if (status == CLI_OK) {
        status = cli_fail(cli,
                          code_without_item(corral_queue_put_wait(
                              queue, data.data, data.len, (int)priority)),
                          "queue put", path);
        corral_queue_destroy(queue);
    }
    mem_free(data.memory);
    return cli_print_done(cli, status, path);
}

int cli_queue_count(struct cli *cli, const struct cli_args *args)
{
    struct corral_queue *queue = NULL;
    int count;
    int status =
        open_queue(cli, args->words[0], &default_options, false, &queue);

    if (status != CLI_OK) {
        return status;
    }
    count = corral_queue_count_wait(queue);
    corral_queue_destroy(queue);
    if (count < 0) {
        return cli_fail(cli, count, "queue count", args->words[0]);
    }
    cli_print_number(cli, args->words[0], "count", count);
    return CLI_OK;
}

int cli_queue_requeue(struct cli *cli, const struct cli_args *args)
{
    int status = CLI_OK;

    for (int i = 1; i < args->count && status == CLI_OK; i++) {
        const char *name = args->words[i];
        struct corral_result *moved = NULL;
        int code = requeue_item_wait(cli->client, args->words[0], name, &moved);

        if (code != CORRAL_OK) {
            status = corral_reason()[0] != '\0'
                         ? cli_fail_because(cli, code, "requeue", name,
                                            corral_reason())
                         : cli_fail(cli, code, "queue requeue", name);
        } else if (cli->json) {
            status = cli_print_done(cli, CLI_OK, moved->path);
        } else {
            cli_println(cli, CLI_PLAIN, moved->path);
        }
        corral_result_free(moved);
    }
    return status;
}

static void post_item(void *arg, int code, struct corral_item *item)
{
    struct cli *cli = arg;

    cli_event_post(&cli->mailbox, &(struct cli_event){.type = CLI_EVENT_ITEM,
                                                      .code = code,
                                                      .pointer = item});
}

/* Makes one take call and returns its result, or INT_MIN after a signal. In
 * that case, the caller cancels the call by destroying the queue. */
static int take_item(struct cli *cli, struct corral_queue *queue, int wait_ms,
                     struct corral_item **item)
{
    struct cli_event *mail;
    int code = corral_queue_take(queue, wait_ms, post_item, cli);

    while (code == CORRAL_OK) {
        while ((mail = cli_event_pop(&cli->mailbox)) != NULL) {
            bool is_item = mail->type == CLI_EVENT_ITEM;

            code = is_item ? mail->code : CORRAL_OK;
            *item = is_item ? mail->pointer : NULL;
            cli_event_free(mail);
            if (is_item) {
                return code;
            }
        }
        if ((cli_wait(cli, -1, -1) & CLI_WAKE_SIGNAL) != 0) {
            return INT_MIN;
        }
    }
    return code;
}

/* Waits for the next queue item and returns an exit status. On failure or
 * timeout, *item is NULL. Keeps waiting while the session is presumed lost,
 * because a session survives an outage of the whole ensemble. */
static int wait_for_queue_item(struct cli *cli, const struct cli_args *args,
                               struct corral_queue *queue,
                               struct corral_item **item)
{
    int64_t end = clock_monotonic_ms() + args->wait_ms;
    int wait_ms = args->wait_ms;
    int code;

    *item = NULL;
    while ((code = take_item(cli, queue, wait_ms, item)) == CORRAL_LOST) {
        int64_t left = end - clock_monotonic_ms();

        if (wait_ms >= 0 && left <= 0) {
            break;
        }
        wait_ms = wait_ms < 0 ? wait_ms : (int)left;
    }
    if (code == INT_MIN) {
        return cli_signal_exit_status(cli, cli->signal);
    }
    return code == CORRAL_OPERATION_TIMEOUT && wait_ms >= 0
               ? CLI_TIMED_OUT
               : cli_fail(cli, code_without_item(code), "queue take",
                          args->words[0]);
}

static bool is_item_held(const void *item)
{
    return corral_item_held(item);
}

/* Returns an in-memory file that contains the item's data, or -1 on failure.
 * The caller must close the descriptor. */
static int create_item_data_file(struct cli *cli,
                                 const struct corral_item *item)
{
    size_t len;
    const char *data = corral_item_data(item, &len);
    int fd = memfd_create("corral-item", MFD_CLOEXEC);

    while (fd >= 0 && len > 0) {
        ssize_t n = write(fd, data, len);

        if (n <= 0) {
            (void)close(fd);
            fd = -1;
            break;
        }
        data += n;
        len -= (size_t)n;
    }
    if (fd < 0 || lseek(fd, 0, SEEK_SET) != 0) {
        (void)cli_error(
            cli, CLI_FAILED,
            "queue take: cannot write the item's data to a temporary file");
    }
    return fd;
}

static int run_with_item(struct cli *cli, const struct cli_args *args,
                         const struct corral_item *item, bool *completed)
{
    int attempt = corral_item_attempt(item);
    char *env[] = {
        text_printf("CORRAL_ITEM=%s", corral_item_name(item)),
        attempt > 0 ? text_printf("CORRAL_ATTEMPT=%d", attempt) : NULL, NULL};
    struct cli_holding holding = {
        .name = "queue item lock", .held = is_item_held, .arg = item};
    const struct job_options options = {.command = args->command,
                                        .extra_env = env,
                                        .stdin_fd =
                                            create_item_data_file(cli, item)};
    int status;

    if (options.stdin_fd < 0) {
        mem_free(env[0]);
        mem_free(env[1]);
        return CLI_FAILED;
    }
    holding.completed = completed;
    status = cli_run_while_held(cli, &holding, &options);
    (void)close(options.stdin_fd);
    mem_free(env[0]);
    mem_free(env[1]);
    return status;
}

static int print_item(struct cli *cli, const struct corral_item *item)
{
    size_t len;
    const void *data = corral_item_data(item, &len);
    struct slice bytes = slice_make(len == 0 ? "" : data, len);

    if (cli->json) {
        struct json json = cli_json_begin(NULL, NULL);

        cli_json_add_name(&json, "item", corral_item_name(item));
        json_bytes(&json, "data", bytes);
        cli_print_json(&json);
    } else {
        cli_print_data(cli, bytes);
    }
    if (!cli_flush_output()) {
        return cli_error(
            cli, CLI_FAILED,
            "queue take: cannot print the item, so it stays in the queue");
    }
    return CLI_OK;
}

/* Runs on the client's thread. */
static void report_failed_item(void *arg, int code, const char *name)
{
    const struct worker *worker = arg;
    const char *path = worker->args->words[0];

    if (code == CORRAL_OK) {
        cli_notice(worker->cli,
                   "moved item %s to %s/failed under a new name (use "
                   "'corral recipe' to list the failed items)",
                   name, strcmp(path, "/") == 0 ? "" : path);
    } else {
        cli_notice(
            worker->cli,
            "skipping item %s because it cannot be read, or cannot be moved "
            "to the failed queue: %s",
            name, corral_code_text(code));
    }
}

/* Finishes, returns or fails the item, and waits for the result. Returns CLI_OK
 * if the worker can continue. */
static int release_item(struct worker *worker, struct corral_item *item,
                        enum item_disposal disposal)
{
    struct cli *cli = worker->cli;
    bool finish = disposal == DISPOSE_FINISH;
    int code, status;

    (void)queue_item_dispose(item, disposal, cli_post_done_event, cli);
    code = cli_wait_done_or_expired(cli, cli->client);
    worker->reply_pending = code == INT_MIN || code == CORRAL_CONNECTION_LOSS;
    if (code == INT_MIN) {
        return cli_signal_exit_status(cli, cli->signal);
    }
    if (worker->survives_loss && finish && code == CORRAL_CONNECTION_LOSS) {
        cli_notice(cli,
                   "cannot remove the finished item yet; it will be removed if "
                   "the session survives, and may otherwise run again");
        return CLI_OK;
    }
    if (disposal == DISPOSE_FAIL && code != CORRAL_LOST &&
        code != CORRAL_CONNECTION_LOSS && !recipe_session_ended(code)) {
        return CLI_OK; /* report_failed_item() has reported the result. */
    }
    status =
        cli_fail(cli, code,
                 disposal == DISPOSE_FAIL
                     ? "queue take: cannot move the item to the failed queue"
                 : finish ? "queue take: cannot remove the item from the queue"
                          : "queue take: cannot return the item to the queue",
                 worker->args->words[0]);
    return worker->survives_loss &&
                   (code == CORRAL_LOST || code == CORRAL_CONNECTION_LOSS)
               ? CLI_OK
               : status;
}

/* Disposes of an item whose command has exited with a nonzero status. Returns
 * CLI_OK if the worker can continue. */
static int handle_failed_command(struct worker *worker,
                                 struct corral_item *item, int status)
{
    const struct cli_args *args = worker->args;
    bool hopeless = status == cli_opt_number(args, CLI_OPTION_FAIL_STATUS, 0);
    int released;

    if (hopeless) {
        cli_notice(worker->cli, "item %s failed with status %d",
                   corral_item_name(item), status);
    } else if (worker->max_attempts > 0) {
        cli_notice(worker->cli,
                   "item %s failed with status %d (attempt %d of %d)",
                   corral_item_name(item), status, corral_item_attempt(item),
                   worker->max_attempts);
    } else if (cli_has_opt(args, CLI_OPTION_REPEAT)) {
        cli_notice(worker->cli,
                   "item %s failed with status %d; exiting (use --attempts to "
                   "continue after a failure)",
                   corral_item_name(item), status);
    }
    released =
        release_item(worker, item, hopeless ? DISPOSE_FAIL : DISPOSE_RETURN);
    return cli_has_opt(args, CLI_OPTION_REPEAT) &&
                   (hopeless || worker->max_attempts > 0)
               ? released
               : status;
}

/* Prints the item or runs the command on it, and takes ownership of the item.
 * Removes the item from the queue on success, and otherwise returns it to the
 * queue. Returns CLI_OK if the worker can continue. */
static int process_item(struct worker *worker, struct corral_item *item)
{
    struct cli *cli = worker->cli;
    const struct cli_args *args = worker->args;
    bool completed = false;
    int status = args->command == NULL
                     ? print_item(cli, item)
                     : run_with_item(cli, args, item, &completed);

    if (status == CLI_OK) {
        return release_item(worker, item, DISPOSE_FINISH);
    }
    if (status == CLI_LOST && !completed) {
        /* Do not wait for the item to be returned to the queue. The library
         * returns it once a server is reachable again. */
        (void)queue_item_dispose(item, DISPOSE_RETURN_AT_ONCE, NULL, NULL);
        return worker->survives_loss && !cli_is_interrupted(cli) ? CLI_OK
                                                                 : status;
    }
    /* A command that cannot start would fail for every item. */
    if (completed && !cli_is_interrupted(cli)) {
        return handle_failed_command(worker, item, status);
    }
    (void)release_item(worker, item, DISPOSE_RELEASE);
    return status;
}

/* Returns any items that are still in the mailbox to the queue. Must be called
 * after the queue is destroyed, when no more items can arrive. */
static void return_unprocessed_items(struct cli *cli)
{
    struct cli_event *mail;

    while ((mail = cli_event_pop(&cli->mailbox)) != NULL) {
        if (mail->type == CLI_EVENT_ITEM && mail->pointer != NULL) {
            (void)corral_item_release(mail->pointer, NULL, NULL);
        }
        cli_event_free(mail);
    }
}

static bool is_executable_file(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 && S_ISREG(status.st_mode) &&
           access(path, X_OK) == 0;
}

/* Also checks a script's interpreter, which CRLF line endings make invalid. */
static bool can_start(const char *path)
{
    bool usable = is_executable_file(path);
    FILE *file = usable ? fopen(path, "re") : NULL;
    char line[256];

    if (file == NULL) {
        return usable;
    }
    if (fgets(line, sizeof(line), file) != NULL &&
        strncmp(line, "#!", 2) == 0) {
        char *name = line + 2 + strspn(line + 2, " \t");

        name[strcspn(name, " \t\n")] = '\0';
        usable = *name == '\0' || is_executable_file(name);
    }
    (void)fclose(file);
    return usable;
}

/* Returns false if execvp() would certainly fail to start the program. */
static bool is_executable(const char *name)
{
    char *search = text_copy_env("PATH"), *rest = search;
    bool found = search == NULL;

    if (strchr(name, '/') != NULL) {
        found = can_start(name);
        rest = NULL;
    }
    while (!found && rest != NULL) {
        const char *directory = strsep(&rest, ":");
        char *path =
            text_printf("%s/%s", *directory == '\0' ? "." : directory, name);

        found = can_start(path);
        mem_free(path);
    }
    mem_free(search);
    return found;
}

/* Returns true if a write to stdout can succeed although nobody will read the
 * data. Some shells build their pipelines from sockets. */
static bool is_stdout_pipe(void)
{
    struct stat status;

    return fstat(STDOUT_FILENO, &status) == 0 &&
           (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode));
}

int cli_queue_take(struct cli *cli, const struct cli_args *args)
{
    struct corral_queue *queue = NULL;
    struct corral_item *item;
    struct worker worker = {
        .cli = cli,
        .args = args,
        .max_attempts = (int)cli_opt_number(args, CLI_OPTION_ATTEMPTS, 0),
        .survives_loss =
            cli->renew_session && cli_has_opt(args, CLI_OPTION_REPEAT)};
    int delay_ms = (int)cli_opt_number(args, CLI_OPTION_RETRY_DELAY, 0);
    const struct corral_queue_options options = {
        .max_attempts = worker.max_attempts,
        /* In the library, 0 selects the default delay. */
        .retry_delay_ms =
            delay_ms == 0 && cli_has_opt(args, CLI_OPTION_RETRY_DELAY)
                ? 1
                : delay_ms,
        .failed = report_failed_item,
        .failed_arg = &worker};
    int status;

    if (args->command == NULL && cli_has_opt(args, CLI_OPTION_REPEAT) &&
        is_stdout_pipe()) {
        return cli_error(
            cli, CLI_USAGE,
            "queue take: --repeat cannot write to a pipe, because the "
            "items that the reader does not process would be lost "
            "(add -- COMMAND, or redirect the output to a file)");
    }
    /* Check the command first. A service with a misspelled command would
     * otherwise use an attempt at each restart. */
    if (worker.max_attempts > 0 && args->command != NULL &&
        !is_executable(args->command[0])) {
        return cli_error_about(
            cli,
            access(args->command[0], F_OK) == 0 ? CLI_NOT_EXECUTABLE
                                                : CLI_NOT_FOUND,
            "the command or its interpreter was not found or is not executable",
            args->command[0]);
    }
    status = open_queue(cli, args->words[0], &options, true, &queue);
    if (status != CLI_OK) {
        return status;
    }
    cli_signals_intercept(cli);
    cli_discard_events(cli);
    do {
        /* Forget any signal that terminated the previous command. */
        cli->fatal_signal = 0;
        cli->interrupted = false;
        status = wait_for_queue_item(cli, args, queue, &item);
        if (item != NULL) {
            status = process_item(&worker, item);
        }
    } while (status == CLI_OK && cli_has_opt(args, CLI_OPTION_REPEAT) &&
             !cli_is_interrupted(cli));
    corral_queue_destroy(queue);
    return_unprocessed_items(cli);
    if (worker.reply_pending) {
        /* A request is still outstanding. Close the client so that its result
         * cannot reach the shell's next command. */
        cli_close_session(cli);
    }
    if (status == CLI_TIMED_OUT) {
        status = cli_error_about(cli, CLI_TIMED_OUT,
                                 "timed out waiting for a queue item",
                                 args->words[0]);
    }
    cli_signals_end_command(cli);
    return status;
}
