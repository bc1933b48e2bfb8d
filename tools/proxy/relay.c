/* Accepts connections, and closes a guarded program's sessions after the
 * program exits. */
#include "tools/proxy/relay.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"
#include "io/socket.h"
#include "tools/proxy/opening.h"
#include "tools/proxy/peer_user.h"
#include "tools/proxy/timer.h"

enum {
    BACKLOG = 4096,   /* the kernel caps this at its own limit */
    ACCEPTS_MAX = 64, /* connections accepted per wake-up */
    /* Sessions that are closed concurrently. Servers often allow only 60
     * connections per host. */
    RESUMES_MAX = 32,
    PORTS_TRIED = 100, /* attempts to find a port free on IPv4 and IPv6 */
    /* How long to wait for the kernel to close an exited program's connections.
     * A connection that is still open afterwards belongs to another process. */
    OPEN_MS = 1000,
    ARENA_SIZE = 4096,
};

enum { IPV4, IPV6, FAMILIES };

struct relay {
    struct relay_settings settings;
    struct links links;
    int fds[FAMILIES]; /* listening sockets, or -1 */
    struct event *accepts[FAMILIES];
    uint16_t port;
    /* True while accepting is paused because the process is out of file
     * descriptors. Accepting resumes when a connection changes state. */
    bool full;
    bool refused, warned_of_file;
    /* State of the running relay_end_sessions() or relay_drain() call. */
    bool draining;
    void (*done)(void *arg);
    void *done_arg;
    struct event *limit, *open_limit;
    bool open_are_others;
};

/* ---- the listeners ------------------------------------------------------- */

/* Listens on the loopback address of a family. Returns the socket, or -1 with
 * errno set. */
static int listen_on_loopback(int family, uint16_t port)
{
    struct sockaddr_in four = {.sin_family = AF_INET,
                               .sin_port = htons(port),
                               .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6,
                               .sin6_port = htons(port),
                               .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    int fd = family == AF_INET
                 ? socket_listen(&four, sizeof(four), SOCKET_NO_DELAY, BACKLOG)
                 : socket_listen(&six, sizeof(six), SOCKET_NO_DELAY, BACKLOG);

    if (fd < 0) {
        errno = -fd;
        return -1;
    }
    return fd;
}

/* Listens on the same port for IPv4 and IPv6. Returns false with errno set on
 * failure. */
static bool listen_on_both_families(struct relay *relay, uint16_t port)
{
    for (int left = port == 0 ? PORTS_TRIED : 1; left > 0; left--) {
        int err;

        relay->fds[IPV4] = listen_on_loopback(AF_INET, port);
        if (relay->fds[IPV4] < 0) {
            return false;
        }
        relay->port = socket_port(relay->fds[IPV4]);
        relay->fds[IPV6] = listen_on_loopback(AF_INET6, relay->port);
        err = errno;
        if (relay->fds[IPV6] >= 0 || err != EADDRINUSE) {
            /* Ignore other IPv6 errors, because the machine may not support
             * IPv6. */
            return true;
        }
        (void)close(relay->fds[IPV4]);
        relay->fds[IPV4] = -1;
        errno = err;
    }
    return false;
}

/* Listens on settings.address. Returns false with errno set on failure. */
static bool listen_on_address(struct relay *relay, uint16_t port)
{
    char *text = mem_copy_text(relay->settings.address);
    const struct host_name name = {
        .name = text, .port = port, .is_address = true};
    struct host_address address;
    int error, fd = -EADDRNOTAVAIL;

    if (text[0] == '\0') {
        fd = socket_listen_any(port, SOCKET_NO_DELAY, BACKLOG);
    } else if (hosts_resolve(&name, AF_UNSPEC, &address, 1, &error) == 1) {
        fd =
            socket_listen(&address.addr, address.len, SOCKET_NO_DELAY, BACKLOG);
    }
    mem_free(text);
    if (fd < 0) {
        errno = -fd;
        return false;
    }
    relay->fds[0] = fd;
    relay->port = socket_port(fd);
    return true;
}

static bool is_peer_user_allowed(struct relay *relay, int fd)
{
    const struct relay_settings *settings = &relay->settings;
    char text[128];
    uid_t user;
    bool known = peer_user_lookup(fd, &user);

    for (size_t i = 0; known && i < settings->users_count; i++) {
        if (settings->users[i] == user) {
            return true;
        }
    }
    if (!relay->refused && (known || errno != ENOENT)) {
        relay->refused = true;
        if (known) {
            (void)snprintf(text, sizeof(text),
                           "refused a connection from user %u (use --user to "
                           "allow other users)",
                           (unsigned)user);
        } else if (errno == EMFILE || errno == ENFILE) {
            (void)snprintf(text, sizeof(text),
                           "refused a connection: too many open files (each "
                           "connection needs two; see ulimit -Hn)");
        } else {
            (void)snprintf(text, sizeof(text),
                           "refused a connection: cannot determine which user "
                           "opened it: %s",
                           errno_text(errno));
        }
        settings->warn(settings->arg, text);
    }
    return false;
}

static void on_accept(evutil_socket_t listener, short what, void *arg)
{
    struct relay *relay = arg;

    (void)what;
    for (int left = ACCEPTS_MAX; left > 0; left--) {
        int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd >= 0 && (relay->settings.allows_anyone ||
                        is_peer_user_allowed(relay, fd))) {
            link_create(&relay->links, fd);
        } else if (fd >= 0) {
            (void)close(fd);
        } else {
            if (errno == EMFILE || errno == ENFILE) {
                relay->full = true;
                (void)event_del(relay->accepts[IPV4]);
                (void)event_del(relay->accepts[IPV6]);
            }
            return;
        }
    }
}

void relay_start_accepting(struct relay *relay)
{
    for (int i = 0; i < FAMILIES; i++) {
        if (relay->fds[i] >= 0) {
            CHECK(event_add(relay->accepts[i], NULL) == 0);
        }
    }
}

static void stop_listening(struct relay *relay)
{
    for (int i = 0; i < FAMILIES; i++) {
        if (relay->fds[i] >= 0) {
            (void)event_del(relay->accepts[i]);
            (void)close(relay->fds[i]);
            relay->fds[i] = -1;
        }
    }
}

/* ---- closing the program's sessions ---- */

static void report_completion(struct relay *relay)
{
    void (*done)(void *arg) = relay->done;

    relay->done = NULL;
    (void)event_del(relay->limit);
    (void)event_del(relay->open_limit);
    done(relay->done_arg);
}

/* Starts closing the sessions of connections whose client has left, and
 * destroys connections that are not relaying yet. Returns the number of
 * connections that the relay must still wait for. */
static size_t close_link_sessions(struct relay *relay)
{
    size_t busy = 0;

    LIST_EACH (&relay->links.all, at, after) {
        struct link *link = LIST_ENTRY(at, struct link, link);

        switch (link->phase) {
            case LINK_NEW:
            case LINK_CONNECTING: /* its session, if any, is resumed later */
            case LINK_DRAINED:
                link_destroy(link);
                break;
            case LINK_RELAYING:
                busy += relay->open_are_others ? 0 : 1;
                break;
            case LINK_HELD:
                busy++;
                link_close_held_session(link);
                break;
            case LINK_PROBING_SERVER:
            case LINK_RESUMING:
            case LINK_CHECKING_OWNER:
            case LINK_CLOSING:
                busy++;
                break;
        }
    }
    return busy;
}

/* Lets the sessions expire that have lost their connections, unless the leader
 * can tell whether they were transferred. */
static void abandon_doubtful_sessions(struct relay *relay)
{
    const struct session_file *file = &relay->settings.state->file;

    /* Iterate backward, because a removal moves the last entry. */
    for (size_t i = file->count; i > 0; i--) {
        const struct saved_session *session = &file->sessions[i - 1];

        if (session->connection == SESSION_CONNECTION_UNKNOWN &&
            link_find(&relay->links, session->id) == NULL) {
            links_remove_session(&relay->links, session->id);
        }
    }
}

/* Runs after any link has changed. Resumes accepting if it was paused, and
 * continues closing sessions. */
static void on_link_changed(evutil_socket_t fd, short what, void *arg)
{
    struct relay *relay = arg;
    const struct session_file *file;
    size_t busy;

    (void)fd;
    (void)what;
    if (relay->full) {
        relay->full = false;
        relay_start_accepting(relay);
    }
    if (relay->links.save_failed && !relay->warned_of_file) {
        relay->warned_of_file = true;
        relay->settings.warn(relay->settings.arg,
                             "cannot write the state file; the next run will "
                             "not be able to close these sessions");
    }
    if (relay->done == NULL) {
        return;
    }
    if (relay->draining) {
        if (list_empty(&relay->links.all)) {
            report_completion(relay);
        }
        return;
    }
    file = &relay->settings.state->file;
    busy = close_link_sessions(relay);
    abandon_doubtful_sessions(relay);
    for (size_t i = 0; i < file->count && busy < RESUMES_MAX; i++) {
        if (link_find(&relay->links, file->sessions[i].id) == NULL) {
            link_resume_and_close(&relay->links, &file->sessions[i]);
            busy++;
        }
    }
    if (busy == 0) {
        report_completion(relay);
    }
}

static void on_save_timer(evutil_socket_t fd, short what, void *links)
{
    (void)fd;
    (void)what;
    links_save_state_file(links);
}

static void on_close_deadline(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    report_completion(arg);
}

static void on_open_links_timeout(evutil_socket_t fd, short what, void *arg)
{
    struct relay *relay = arg;

    relay->open_are_others = true;
    LIST_EACH (&relay->links.all, at, after) {
        struct link *link = LIST_ENTRY(at, struct link, link);

        if (link->phase == LINK_RELAYING) {
            (void)session_file_remove(&relay->settings.state->file,
                                      link->session);
        }
    }
    links_save_state_file(&relay->links);
    on_link_changed(fd, what, arg);
}

void relay_end_sessions(struct relay *relay, int limit_ms,
                        void (*done)(void *arg), void *arg)
{
    relay->done = done;
    relay->done_arg = arg;
    timer_set(relay->limit, limit_ms);
    timer_set(relay->open_limit, OPEN_MS);
    event_active(relay->links.changed, EV_TIMEOUT, 0);
}

void relay_drain(struct relay *relay, int limit_ms, void (*done)(void *arg),
                 void *arg)
{
    CHECK(relay->settings.state == NULL);
    relay->draining = true;
    relay->done = done;
    relay->done_arg = arg;
    stop_listening(relay);
    LIST_EACH (&relay->links.all, at, after) {
        struct link *link = LIST_ENTRY(at, struct link, link);

        if (link->timeout_ms > 0) {
            limit_ms = (int)earlier(limit_ms,
                                    deadline_move_limit_ms(link->timeout_ms));
        }
        link_drain(link);
    }
    timer_set(relay->limit, limit_ms);
    event_active(relay->links.changed, EV_TIMEOUT, 0);
}

/* ---- creation and destruction ---- */

bool relay_covers_loopback(const char *address)
{
    return address == NULL || address[0] == '\0' ||
           strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0;
}

int relay_create(const struct relay_settings *settings, struct relay **relay,
                 const char **why)
{
    struct relay *made = MEM_NEW(struct relay);
    struct event_base *base = settings->base;
    struct servers_settings servers = {.base = base,
                                       .wakeups = wakeups_create(base),
                                       .no_early_moves =
                                           settings->no_early_moves,
                                       .hosts = settings->hosts,
                                       .secure = settings->secure,
                                       .warn = settings->warn,
                                       .arg = settings->arg};

    made->settings = *settings;
    made->fds[IPV4] = made->fds[IPV6] = -1;
    if (servers.wakeups == NULL ||
        (settings->address == NULL
             ? !listen_on_both_families(made, settings->port)
             : !listen_on_address(made, settings->port))) {
        *why = errno_text(errno);
        wakeups_destroy(servers.wakeups);
        mem_free(made);
        return ERR_IO;
    }
    for (int i = 0; i < FAMILIES; i++) {
        made->accepts[i] = event_new(base, made->fds[i], EV_READ | EV_PERSIST,
                                     on_accept, made);
    }
    servers.own_port =
        relay_covers_loopback(settings->address) ? made->port : 0;
    made->limit = evtimer_new(base, on_close_deadline, made);
    made->open_limit = evtimer_new(base, on_open_links_timeout, made);
    made->links = (struct links){
        .base = base,
        .servers = servers_create(&servers),
        .credentials = &made->settings.credentials,
        .state = settings->state,
        .wakeups = servers.wakeups,
        .mediation = {.arena = arena_create(ARENA_SIZE),
                      .password_refusal = settings->password_refusal,
                      .password_arg = settings->password_arg,
                      .filters_any_config = settings->state == NULL},
        .changed = evtimer_new(base, on_link_changed, made),
        .save = evtimer_new(base, on_save_timer, &made->links),
        .chunk = mem_alloc(LINK_CHUNK),
    };
    list_init(&made->links.all);
    *relay = made;
    return 0;
}

void relay_destroy(struct relay *relay)
{
    if (relay == NULL) {
        return;
    }
    LIST_EACH (&relay->links.all, at, after) {
        link_destroy(LIST_ENTRY(at, struct link, link));
    }
    stop_listening(relay);
    for (int i = 0; i < FAMILIES; i++) {
        event_free(relay->accepts[i]);
    }
    if (evtimer_pending(relay->links.save, NULL)) {
        links_save_state_file(&relay->links);
    }
    event_free(relay->links.save);
    event_free(relay->limit);
    event_free(relay->open_limit);
    event_free(relay->links.changed);
    servers_destroy(relay->links.servers);
    wakeups_destroy(relay->links.wakeups);
    arena_destroy(relay->links.mediation.arena);
    buf_wipe(&relay->links.mediation.to_client);
    buf_wipe(&relay->links.mediation.to_server);
    mem_free(relay->links.chunk);
    mem_free(relay);
}

uint16_t relay_port(const struct relay *relay)
{
    return relay->port;
}

size_t relay_count_connections(const struct relay *relay)
{
    size_t count = 0;

    LIST_EACH (&relay->links.all, at, after) {
        count +=
            LIST_ENTRY(at, struct link, link)->client.stream.fd >= 0 ? 1 : 0;
    }
    return count;
}

struct mediator_counts relay_counts(const struct relay *relay)
{
    return relay->links.mediation.counts;
}
