/* Implements "corral top", which periodically polls all servers for their
 * load. */
#include "tools/corral/ensemble/top.h"

#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "admin/load_merge.h"
#include "base/buf.h"
#include "base/clock.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"

/* Refresh interval. It is long because each refresh opens a session on every
 * server. */
#define REFRESH_INTERVAL_MS 5000
enum { OPTION_ONCE = CLI_OPTION_LAST };

static const struct cli_option top_options[] = {
    {OPTION_ONCE, "once",
     .help = "Print one report and exit (default on a terminal:\nrefresh every "
             "5 seconds until Ctrl-C)"},
    {0}};

/* Redraws the screen. The terminal size is read each time because it may have
 * changed. */
static void redraw_screen(const struct cli *cli, const struct buf *load)
{
    struct winsize window = {0};

    (void)ioctl(STDOUT_FILENO, TIOCGWINSZ, &window);
    /* Clear the screen and disable line wrapping, so that long lines are
     * truncated. */
    (void)fputs("\033[H\033[2J\033[?7l", stdout);
    top_print(cli, buf_bytes(load),
              window.ws_row > 1 ? (size_t)window.ws_row - 1 : 0, window.ws_col);
    (void)fputs("\033[?7h", stdout);
    (void)fflush(stdout);
}

/* Draws the screen and waits until the next refresh is due, redrawing if the
 * terminal is resized. */
static void wait_and_draw(struct cli *cli, const struct buf *load)
{
    int64_t until_ms = clock_monotonic_ms() + REFRESH_INTERVAL_MS;
    int64_t left_ms;

    redraw_screen(cli, load);
    while (!cli_is_interrupted(cli) &&
           (left_ms = until_ms - clock_monotonic_ms()) > 0) {
        if ((cli_wait(cli, -1, (int)left_ms) & CLI_WAKE_WINDOW) != 0) {
            redraw_screen(cli, load);
        }
    }
}

static int run_top(struct cli *cli, const struct cli_args *args)
{
    bool once = cli->json || !cli->terminal || cli_has_opt(args, OPTION_ONCE);
    struct buf load = {0};
    int status;

    do {
        struct json json = {.out = &load};
        struct reports reports;

        status = cli_fetch_reports(cli, ZK_OP_LOAD, NULL, &reports);
        if (status != CLI_OK) {
            break;
        }
        buf_clear(&load);
        load_merge(&reports, true, &json);
        if (cli->json) {
            cli_print_raw_json(buf_bytes(&load));
        } else if (once) {
            top_print(cli, buf_bytes(&load), 0, 80);
        } else {
            cli_signals_intercept(cli);
            wait_and_draw(cli, &load);
        }
        if (once) {
            status = cli_check_reports(cli, "top", &reports);
        }
        reports_deinit(&reports);
    } while (!once && !cli_is_interrupted(cli));
    cli->signal = cli->shell ? 0 : cli->signal;
    buf_deinit(&load);
    return status;
}

const struct cli_command cli_top_commands[] = {
    {"top", "[--once]",
     "Show load, latency and top clients for the last minute.", top_options, 0,
     0, run_top, CLI_ADMIN | CLI_INSPECTS, .example = "top",
     .notes = "Only administrators can see addresses, identities and paths. "
              "The exit status is 1 if a server did not respond.\n"},
    {0}};
