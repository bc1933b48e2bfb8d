/* Tests that libevent's messages become lines of the log. */
#include <criterion/criterion.h>
#include <event2/event.h>

#include "base/buf.h"
#include "base/log.h"
#include "server/log/event_log.h"

static void keep_line(void *arg, struct slice line)
{
    buf_append(arg, line);
}

static void run_again(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    (void)event_base_loop(arg, EVLOOP_ONCE); /* an invalid reentrant call */
}

Test(event_log, libevent_warning_is_written_to_the_log)
{
    static const struct timeval now = {0, 0};
    struct event_base *base;
    struct buf lines = {0};

    log_set_sink(keep_line, &lines);
    event_log_install();
    base = event_base_new();
    cr_assert_eq(event_base_once(base, -1, EV_TIMEOUT, run_again, base, &now),
                 0);
    cr_assert_geq(event_base_loop(base, EVLOOP_ONCE), 0);
    buf_append(&lines, slice_make("", 1));
    cr_assert_not_null(strstr((const char *)lines.data,
                              " level=warn event=libevent text=\"event_base_"),
                       "%s", (const char *)lines.data);
    event_base_free(base);
    buf_deinit(&lines);
}
