/* Forwards the messages and fatal errors of libevent, and the messages of the
 * replica, to the server log. */
#include "server/log/event_log.h"

#include <event2/event.h>
#include <stdlib.h>

#include "base/log.h"

static void on_libevent_message(int severity, const char *text)
{
    log_single_field(severity == EVENT_LOG_ERR    ? LOG_ERROR
                     : severity == EVENT_LOG_WARN ? LOG_WARN
                                                  : LOG_DEBUG,
                     "libevent", "text", text);
}

/* Aborts on a fatal libevent error. By default libevent would call exit(),
 * which is unsafe while other threads run. */
static void on_libevent_fatal(int err)
{
    (void)err; /* libevent has already logged the error */
    log_flush();
    abort();
}

void event_log_install(void)
{
    event_set_log_callback(on_libevent_message);
    event_set_fatal_callback(on_libevent_fatal);
}

void event_log_write_effect(const struct replica_effect *e)
{
    static const enum log_level levels[] = {[REPLICA_ERROR] = LOG_ERROR,
                                            [REPLICA_WARN] = LOG_WARN,
                                            [REPLICA_INFO] = LOG_INFO,
                                            [REPLICA_DEBUG] = LOG_DEBUG};

    log_event(levels[e->log.level], e->log.event, "%.*s", (int)e->log.text.len,
              (const char *)e->log.text.ptr);
}

const char *event_log_input_name(enum replica_input_type type)
{
    static const char *const names[] = {
        [REPLICA_TICK] = "tick",
        [REPLICA_CONTINUE] = "continue",
        [REPLICA_CLIENT_OPENED] = "client_opened",
        [REPLICA_CLIENT_FRAME] = "client_frame",
        [REPLICA_CLIENT_CLOSED] = "client_closed",
        [REPLICA_PEER_UP] = "peer",
        [REPLICA_PEER_MESSAGE] = "peer",
        [REPLICA_PEER_DOWN] = "peer",
        [REPLICA_STORE_RESULT] = "store_result",
        [REPLICA_CLIENT_DRAINED] = "client_drained",
        [REPLICA_DIVERGED] = "diverged",
        [REPLICA_CLIENT_UNREAD] = "client_unread",
        [REPLICA_DISK_SPACE] = "disk_space",
        [REPLICA_RESIGN] = "resign",
        [REPLICA_RESET_STATS] = "reset_stats",
        [REPLICA_RESET_CONN_STATS] = "reset_stats",
        [REPLICA_AUTHENTICATED] = "authenticated",
        [REPLICA_HISTORY_ANSWER] = "history",
        [REPLICA_HISTORY_CHANGES] = "history",
        [REPLICA_DRAIN] = "drain",
        [REPLICA_DISCONNECT_CLIENTS] = "drain",
    };

    return names[type];
}
