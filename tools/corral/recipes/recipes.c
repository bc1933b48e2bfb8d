/* Defines the table of the recipe commands except the locks, and implements
 * "corral counter". */
#include "tools/corral/recipes/recipes.h"
#include "tools/corral/output.h"
#include "tools/corral/recipes/lock_queue.h"
#include "tools/corral/recipes/run.h"
#include "tools/corral/text.h"

static const struct cli_option put_options[] = {
    {CLI_OPTION_PRIORITY, "priority", "N", CLI_INT,
     .help = "priority from 0 to 999; lower numbers are taken first\n"
             "(default: 100)"},
    {CLI_OPTION_EACH_LINE, "lines",
     .excludes = {CLI_OPTION_HEX, CLI_OPTION_BASE64},
     .help = "add one item for each line of standard input or of --file"},
    CLI_DATA_OPTIONS,
    {0}};
static const struct cli_option take_options[] = {
    CLI_WAIT_OPTION(" and exit with status 121 (default: no limit)"),
    {CLI_OPTION_REPEAT, "repeat",
     .help = "keep taking items until corral is interrupted, COMMAND fails or "
             "another error occurs; without COMMAND, the output must not be a "
             "pipe"},
    {CLI_OPTION_ATTEMPTS, "attempts", "N", CLI_INT, .min = 1,
     .help = "move an item to the queue PATH/failed after N unsuccessful "
             "attempts; --repeat then continues if COMMAND fails; stopping "
             "corral uses no attempt"},
    {CLI_OPTION_RETRY_DELAY, "retry-delay", "DURATION", CLI_TIME,
     .help =
         "after COMMAND fails, keep the item locked and take no other item for "
         "this long; further failures double the delay, up to six times "
         "DURATION (default: 5s with --attempts, otherwise 0s)"},
    {CLI_OPTION_FAIL_STATUS, "fail-status", "N", CLI_INT, .min = 1, .max = 255,
     .help = "if COMMAND exits with status N, move the item to PATH/failed at "
             "once; --repeat then continues"},
    CLI_DELAY_OPTION,
    {0}};
static const struct cli_option barrier_options[] = {
    CLI_WAIT_OPTION(" and exit with status 121 (default: no limit)"), {0}};
static const struct cli_option join_options[] = {
    {CLI_OPTION_DATA, "data", "DATA",
     .help = "data that 'corral member list' shows for this member"},
    CLI_DELAY_OPTION,
    {0}};
static const struct cli_option counter_options[] = {CLI_LAYOUT_OPTION(""), {0}};

/* ---- Counters ---- */

static int run_counter(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    int64_t add = 0, value = 0;
    int status;

    if (args->count > 1 &&
        !cli_parse_int(args->words[1] + (args->words[1][0] == '+' ? 1 : 0),
                       INT64_MIN, INT64_MAX, &add)) {
        return cli_error_about(cli, CLI_USAGE,
                               "invalid NUMBER (expected a 64-bit integer)",
                               args->words[1]);
    }
    if (cli_get_client(cli, &status) != NULL) {
        int code = corral_counter_add_wait(
            cli->client, path, cli_get_layout_option(args), add, &value);

        status = code == CORRAL_DATA_INCONSISTENCY
                     ? cli_fail_because(
                           cli, code,
                           add != 0 ? "update counter" : "read counter", path,
                           "the znode does not contain a number in the "
                           "expected format (use --layout to select kazoo's or "
                           "Curator's format)")
                     : cli_fail(cli, code, "counter", path);
    }
    if (status == CLI_OK) {
        cli_print_number(cli, path, "value", value);
    }
    return status;
}

const struct cli_command cli_recipe_commands[] = {
    {"queue put", "[--priority 0-999] PATH DATA | -f FILE | --lines",
     "Add items to a queue.", put_options, 1, 2, cli_queue_put,
     .example = "queue put /jobs 'resize 17.png'",
     .notes =
         "With --lines, the input must be text. A line ends with LF, CR LF "
         "or CR, which is not part of the item, and blank lines are "
         "skipped. A UTF-8 byte order mark at the start of a line is dropped. "
         "After a failure, corral stops, and reports how many "
         "items it has added and at which line it stopped.\n"},
    {"queue take",
     "[--wait DURATION] [--repeat] [--attempts N]\n"
     "       [--retry-delay DURATION] [--fail-status N]\n"
     "       [--release-delay DURATION] PATH [-- COMMAND...]",
     "Take an item from a queue and print or process it.", take_options, 1, 1,
     cli_queue_take, CLI_RUNS,
     .example = "queue take --repeat /jobs -- ./worker",
     .notes =
         "COMMAND receives the item on standard input, and the name of the "
         "item in CORRAL_ITEM. The item is removed if COMMAND succeeds. If "
         "COMMAND fails or dies from a signal, the item returns to its "
         "position in the queue. With --attempts, CORRAL_ATTEMPT contains the "
         "number of the attempt, starting at 1.\n"
         "\n"
         "Without COMMAND, corral removes the first item and prints it.\n"
         "\n"
         "If --wait expires while no server is reachable, the exit status is "
         "7.\n"},
    {"queue count", "PATH", "Count the items in a queue.", NULL, 1, 1,
     cli_queue_count, .example = "queue count /jobs",
     .notes = "The count includes items that a client has taken but has not "
              "finished processing.\n"},
    {"queue requeue", "PATH ITEM...", "Move failed items back to their queue.",
     NULL, 2, -1, cli_queue_requeue, CLI_CLIENT,
     .example = "queue requeue /jobs entry-100-0000000007",
     .notes = "ITEM is the name of a child of PATH/failed/entries. Each item "
              "moves in one transaction, keeps its priority and ACL, and has "
              "its count of attempts reset. corral prints the new path of each "
              "item, and stops at the first error.\n"},
    {"recipe", "PATH", "Show which recipe uses a path, and its clients.", NULL,
     1, 1, cli_recipe_show, CLI_CLIENT, .example = "recipe /jobs",
     .notes = "corral recognizes the locks, semaphores, elections, groups, "
              "queues and double barriers of libcorral, kazoo and Curator. If "
              "the znodes fit several recipes, corral names all of them.\n"},
    {"barrier raise", "PATH", "Raise a barrier, so that 'barrier wait' blocks.",
     NULL, 1, 1, cli_barrier_raise, CLI_CLIENT,
     .example = "barrier raise /maintenance"},
    {"barrier lift", "PATH", "Lift a barrier, releasing all waiting clients.",
     NULL, 1, 1, cli_barrier_lift, CLI_CLIENT,
     .example = "barrier lift /maintenance"},
    {"barrier wait", "[--wait DURATION] PATH",
     "Wait until a barrier is lifted.", barrier_options, 1, 1,
     cli_barrier_await, .example = "barrier wait /maintenance"},
    {"barrier enter",
     "[--wait DURATION] [--at-least] PATH COUNT\n"
     "       [-- COMMAND...]",
     "Enter a double barrier and wait for COUNT clients.",
     cli_barrier_enter_options, 2, 2, cli_barrier_enter, CLI_RUNS,
     .example = "barrier enter /start 3 -- ./step",
     .notes =
         "COMMAND starts once COUNT clients have entered the barrier. After "
         "COMMAND\n"
         "exits, corral waits for all clients to leave. In the corral shell, "
         "you can\n"
         "omit COMMAND to stay in the barrier until you run 'barrier leave'.\n"
         "\n"
         "If the servers are unreachable, corral terminates COMMAND before the "
         "session can expire.\n"},
    {"barrier leave", "[--wait DURATION] PATH",
     "Leave a double barrier and wait for the others.", barrier_options, 1, 2,
     cli_barrier_leave, CLI_SHELL, .example = "barrier leave /start"},
    {"member join",
     "[--data DATA] [--release-delay DURATION] PATH NAME\n"
     "       [-- COMMAND...]",
     "Join a group, optionally while running a command.", join_options, 2, 2,
     cli_group_join, CLI_RUNS | CLI_CLIENT,
     .example = "member join --data 'port 8080' /workers alpha -- ./worker",
     .notes =
         "corral remains a member until you interrupt it or COMMAND exits. If "
         "the servers are unreachable or the session expires, COMMAND keeps "
         "running, and corral rejoins the group as soon as it can. If you omit "
         "COMMAND, corral exits with status 7 when the session expires, unless "
         "you use --renew-session.\n"},
    {"member list", "[PATH]", "List the members of a group and their data.",
     NULL, 0, 1, cli_group_list, .example = "member list /workers",
     .notes = "Without PATH, this command is an alias of 'server list'.\n"},
    {"member watch", "PATH", "Stream the membership changes of a group.", NULL,
     1, 1, cli_group_watch, CLI_CLIENT, .example = "member watch /workers",
     .notes =
         "If the session expires, corral exits with status 7. With "
         "--renew-session, corral continues in a new session, and prints how "
         "the membership has changed in the meantime.\n"},
    {"partition",
     "[--data DATA] [--release-delay DURATION] PATH COUNT\n"
     "       [-- COMMAND...]",
     "Run a command for each partition this member owns.", join_options, 2, 2,
     cli_partition, CLI_RUNS, .example = "partition /jobs/mail 8 -- ./worker",
     .notes = "The COUNT partitions are divided among the group's members. "
              "COMMAND receives its partition number, starting from 0, in "
              "CORRAL_SHARE, and is restarted if it exits.\n"
              "\n"
              "If the session expires or is closed, corral stops all instances "
              "of COMMAND and exits with status 7. With --renew-session, "
              "corral stops the instances and rejoins the group instead.\n"},
    {"counter", "[--layout LAYOUT] PATH [NUMBER]",
     "Print a counter, optionally adding a number first.", counter_options, 1,
     2, run_counter, .example = "counter /visits 1"},
    {0}};
