/* Implements the client's wakeups, logging and thread-safe accessors. */
#include "client-lib/client.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "client-lib/reason.h"
#include "client-lib/result.h"
#include "client-lib/wait.h"

#define LINE_SIZE 512

/* ---- threads ------------------------------------------------------------- */

bool corral_on_thread(const struct corral *client)
{
    if (!client_usable(client)) {
        return false;
    }
    switch (client->driver) {
        case DRIVER_THREAD:
            return pthread_equal(client->thread, pthread_self());
        case DRIVER_BASE:
            return true;
        case DRIVER_MANUAL:
            return atomic_load(&client->stepping) &&
                   pthread_equal(atomic_load(&client->stepper), pthread_self());
    }
    return false;
}

void client_wake_locked(struct corral *client)
{
    static const uint64_t one = 1;

    if (client->wake.awake) {
        return;
    }
    client->wake.awake = true;
    client->wake.signaled = true;
    /* The write to the eventfd must succeed. Its counter cannot overflow,
     * because the client's thread resets the counter before each sleep. */
    thread_cancel_disable(); /* write() is a cancellation point */
    CHECK(write(client->wake.fd, &one, sizeof(one)) == sizeof(one));
    thread_cancel_restore();
}

void client_wake(struct corral *client)
{
    (void)pthread_mutex_lock(&client->lock);
    client->wake.step_again = true;
    client_wake_locked(client);
    (void)pthread_mutex_unlock(&client->lock);
}

static void wake_client(void *client)
{
    client_wake(client);
}

struct waker client_waker(struct corral *client)
{
    return (struct waker){wake_client, client};
}

/* ---- log ----------------------------------------------------------------- */

static void mask_control_characters(char *line)
{
    for (char *at = line; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == 127) {
            *at = '?';
        }
    }
}

void client_log(const struct corral *client, enum corral_log_level level,
                const char *format, ...)
{
    static const char *const levels[] = {[CORRAL_LOG_ERROR] = "error",
                                         [CORRAL_LOG_WARN] = "warning",
                                         [CORRAL_LOG_INFO] = "info",
                                         [CORRAL_LOG_DEBUG] = "debug"};
    char line[LINE_SIZE];
    va_list args;

    if (!client_log_enabled(client, level)) {
        return;
    }
    va_start(args, format);
    (void)vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    mask_control_characters(line);
    if (client->options.log != NULL) {
        client->options.log(client->options.log_arg, level, line);
    } else {
        (void)fprintf(stderr, "corral: %s: %s\n", levels[level], line);
    }
}

void client_report_failure(const struct corral *client,
                           enum failure_scope scope, struct failure failure,
                           const char *format, ...)
{
    const struct failure_observer *observer = &client->hooks.observer;
    bool routine = scope == FAILED_ATTEMPT ||
                   (scope == FAILED_CONNECTION && client->closing);
    char text[LINE_SIZE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    mask_control_characters(text);
    client_log(client, routine ? CORRAL_LOG_INFO : CORRAL_LOG_WARN, "%s%s",
               text, scope == FAILED_ROUND ? "; retrying" : "");
    if (observer->failed != NULL) {
        failure.text = text;
        observer->failed(observer->arg, scope, failure);
    }
}

void client_warn(const struct corral *client, const char *what,
                 const char *path, int code)
{
    client_log(client, CORRAL_LOG_WARN, "%s %s: %s", what, path,
               corral_code_text(code));
}

/* ---- thread-safe accessors ----------------------------------------------- */

enum corral_state corral_state(const struct corral *client)
{
    return client_usable(client)
               ? (enum corral_state)atomic_load(&client->state)
               : CORRAL_STATE_CLOSED;
}

int32_t client_next_xid_locked(struct corral *client)
{
    int32_t xid = client->asked.next_xid;

    client->asked.next_xid = xid == INT32_MAX ? 1 : xid + 1;
    return xid;
}

int32_t client_next_xid(struct corral *client)
{
    int32_t xid;

    (void)pthread_mutex_lock(&client->lock);
    xid = client_next_xid_locked(client);
    (void)pthread_mutex_unlock(&client->lock);
    return xid;
}

int client_state_error(const struct corral *client)
{
    return result_code_for_state(corral_state(client));
}

bool client_will_report_lost(const struct corral *client)
{
    return atomic_load(&client->alive_since_ms) != 0;
}

/* Locks a const client. The cast is safe, because locking does not change the
 * client's observable state. */
static void lock_const_client(const struct corral *client)
{
    (void)pthread_mutex_lock((pthread_mutex_t *)(uintptr_t)&client->lock);
}

static void unlock_const_client(const struct corral *client)
{
    (void)pthread_mutex_unlock((pthread_mutex_t *)(uintptr_t)&client->lock);
}

struct corral_session corral_session(const struct corral *client)
{
    struct corral_session session = {.id = 0};

    if (client_usable(client)) {
        lock_const_client(client);
        session = client->session;
        unlock_const_client(client);
    }
    return session;
}

int corral_timeout_ms(const struct corral *client)
{
    return client == NULL ? 0 : atomic_load(&client->timeout_ms);
}

void client_get_server_address(const struct corral *client, char *text,
                               size_t size)
{
    lock_const_client(client);
    (void)snprintf(text, size, "%s", client->server);
    unlock_const_client(client);
}

void client_set_failure(struct corral *client, const char *what,
                        const char *cause)
{
    (void)pthread_mutex_lock(&client->lock);
    (void)snprintf(client->failure, sizeof(client->failure), "%s: %s", what,
                   cause);
    (void)pthread_mutex_unlock(&client->lock);
}

void client_copy_failure_to_reason(const struct corral *client)
{
    lock_const_client(client);
    reason_set(client->failure);
    unlock_const_client(client);
}

int64_t client_last_reply_ms(const struct corral *client)
{
    return client->conn.session.replied_ms;
}

bool client_renews_session(const struct corral *client)
{
    return client->options.renew_session != 0;
}

uint64_t client_expirations(const struct corral *client)
{
    return atomic_load(&client->expirations);
}

uint64_t client_losses(const struct corral *client, bool pinned)
{
    return atomic_load(&client->losses) +
           (pinned ? atomic_load(&client->disconnects) : 0);
}

bool client_has_default_acl(const struct corral *client)
{
    return client->default_acl != NULL;
}

void client_set_put_handler(struct corral *client, client_multi_fn *handler)
{
    atomic_store(&client->put_handler, handler);
}

bool client_is_connected(const struct corral *client)
{
    return client_phase(client) == CONN_UP;
}

bool client_can_replay(const struct corral *client)
{
    return client->conn.resumption.support == REPLAY_SUPPORTED;
}

struct recipe_slot *client_recipe_slot(struct corral *client)
{
    return &client->recipes;
}

void corral_server(const struct corral *client, char *text, size_t size)
{
    if (text == NULL) {
        return;
    }
    if (client_usable(client) && client_phase(client) == CONN_UP) {
        client_get_server_address(client, text, size);
    } else if (size > 0) {
        text[0] = '\0';
    }
}

int corral_time_left_ms(const struct corral *client)
{
    enum corral_state state = corral_state(client);
    int64_t since, left;

    if (state == CORRAL_STATE_LOST ||
        result_code_for_state(state) != CORRAL_OK) {
        return 0;
    }
    since = atomic_load(&client->alive_since_ms);
    left = deadline_lost_ms(since, corral_timeout_ms(client)) - clock_boot_ms();
    return since == 0 || left < 0 ? 0 : (int)left;
}

void client_request_close(struct corral *client,
                          const struct close_request *request)
{
    (void)pthread_mutex_lock(&client->lock);
    if (client->close.ending == ENDING_NONE) {
        client->close = *request;
    }
    client_wake_locked(client);
    (void)pthread_mutex_unlock(&client->lock);
}
