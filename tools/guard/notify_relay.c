/* Receives sd_notify(3) datagrams, and sends them to the service manager. */
#include "tools/guard/notify_relay.h"

#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text_file.h"

enum {
    MESSAGE_MAX = 4096,    /* systemd's limit */
    DESCRIPTORS_MAX = 253, /* the kernel's limit for one message */
    BATCH_MAX = 64,        /* messages per event loop iteration */
    RETRY_US = 10000       /* retry delay when the manager's queue is full */
};

struct message {
    struct buf text;
    int fds[DESCRIPTORS_MAX]; /* for FDSTORE=1 and BARRIER=1 */
    size_t fds_count;
};

struct notify_relay {
    int fd;
    struct sockaddr_un manager;
    socklen_t manager_size;
    const uid_t *users;
    size_t users_count;
    struct event *readable, *retry;
    bool has_message; /* message has been received but not yet sent */
    struct message message;
    char variable[160];
};

union control {
    struct cmsghdr alignment;
    char bytes[CMSG_SPACE(sizeof(struct ucred)) +
               CMSG_SPACE(DESCRIPTORS_MAX * sizeof(int))];
};

static void drop_message(struct notify_relay *relay)
{
    while (relay->message.fds_count > 0) {
        (void)close(relay->message.fds[--relay->message.fds_count]);
    }
    buf_clear(&relay->message.text);
    relay->has_message = false;
}

static bool is_allowed_sender(const struct notify_relay *relay, uid_t user)
{
    for (size_t i = 0; i < relay->users_count; i++) {
        if (relay->users[i] == user) {
            return true;
        }
    }
    return user == 0;
}

/* Stores the file descriptors that are attached to a message. Returns true if
 * the sender is allowed. */
static bool read_control_messages(struct notify_relay *relay,
                                  struct msghdr *header)
{
    bool allowed = false;

    for (struct cmsghdr *part = CMSG_FIRSTHDR(header); part != NULL;
         part = CMSG_NXTHDR(header, part)) {
        size_t size = part->cmsg_len - CMSG_LEN(0);
        struct ucred sender;

        if (part->cmsg_type == SCM_RIGHTS) {
            CHECK(size <= sizeof(relay->message.fds));
            memcpy(relay->message.fds, CMSG_DATA(part), size);
            relay->message.fds_count = size / sizeof(int);
        } else if (part->cmsg_type == SCM_CREDENTIALS &&
                   size == sizeof(sender)) {
            memcpy(&sender, CMSG_DATA(part), size);
            allowed = is_allowed_sender(relay, sender.uid);
        }
    }
    return allowed;
}

/* Copies the lines of a message, except for MAINPID=. If the command became the
 * main process, systemd would stop waiting for the guard to close the
 * sessions. */
static void copy_lines_except_mainpid(struct slice text, struct buf *out)
{
    struct slice line;

    while (text_next_line(&text, &line)) {
        if (!slice_starts_with(line, SLICE_LITERAL("MAINPID"))) {
            buf_append_text(out, out->len > 0 ? "\n" : "");
            buf_append(out, line);
        }
    }
}

/* Reads one datagram. Returns false if none is waiting. */
static bool receive_message(struct notify_relay *relay)
{
    char text[MESSAGE_MAX];
    union control control;
    struct iovec part = {text, sizeof(text)};
    struct msghdr header = {.msg_iov = &part,
                            .msg_iovlen = 1,
                            .msg_control = &control,
                            .msg_controllen = sizeof(control)};
    ssize_t len = recvmsg(relay->fd, &header, MSG_CMSG_CLOEXEC);

    if (len < 0) {
        return false;
    }
    if (read_control_messages(relay, &header) &&
        (header.msg_flags & MSG_TRUNC) == 0) {
        copy_lines_except_mainpid(slice_make(text, (size_t)len),
                                  &relay->message.text);
    }
    relay->has_message = relay->message.text.len > 0;
    if (!relay->has_message) {
        drop_message(relay);
    }
    return true;
}

/* Sends the message. Returns false if the manager has no capacity for it yet.
 */
static bool send_message(struct notify_relay *relay)
{
    const struct message *message = &relay->message;
    size_t size = message->fds_count * sizeof(int);
    union control control = {0};
    struct iovec part = {message->text.data, message->text.len};
    struct msghdr header = {.msg_name = &relay->manager,
                            .msg_namelen = relay->manager_size,
                            .msg_iov = &part,
                            .msg_iovlen = 1};

    if (size > 0) {
        header.msg_control = &control;
        header.msg_controllen = CMSG_SPACE(size);
        control.alignment.cmsg_level = SOL_SOCKET;
        control.alignment.cmsg_type = SCM_RIGHTS;
        control.alignment.cmsg_len = CMSG_LEN(size);
        memcpy(control.bytes + CMSG_LEN(0), message->fds, size);
    }
    if (sendmsg(relay->fd, &header, MSG_NOSIGNAL) < 0 &&
        (errno == EAGAIN || errno == ENOBUFS)) {
        return false;
    }
    drop_message(relay);
    return true;
}

/* Passes on a limited number of messages, so that the command's connections are
 * served too. Returns false if the manager has no capacity. */
static bool forward_messages(struct notify_relay *relay)
{
    for (int i = 0;
         i < BATCH_MAX && (relay->has_message || receive_message(relay)); i++) {
        if (relay->has_message && !send_message(relay)) {
            return false;
        }
    }
    return true;
}

static void on_event(evutil_socket_t fd, short what, void *arg)
{
    struct notify_relay *relay = arg;

    (void)fd;
    (void)what;
    if (forward_messages(relay)) {
        CHECK(event_add(relay->readable, NULL) == 0);
    } else {
        CHECK(event_add(relay->retry, &(struct timeval){0, RETRY_US}) == 0);
    }
}

/* Binds the socket to an abstract name that the kernel chooses. Returns 0 or an
 * errno. */
static int listen_for_command(struct notify_relay *relay)
{
    struct sockaddr_un own = {.sun_family = AF_UNIX};
    socklen_t size = sizeof(own);
    const int on = 1;

    relay->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (relay->fd < 0 ||
        setsockopt(relay->fd, SOL_SOCKET, SO_PASSCRED, &on, sizeof(on)) != 0 ||
        bind(relay->fd, (struct sockaddr *)&own, sizeof(sa_family_t)) != 0 ||
        getsockname(relay->fd, (struct sockaddr *)&own, &size) != 0) {
        return errno;
    }
    (void)snprintf(relay->variable, sizeof(relay->variable),
                   "NOTIFY_SOCKET=@%s", own.sun_path + 1);
    return 0;
}

int notify_relay_create(struct event_base *base, const uid_t *users,
                        size_t users_count, struct notify_relay **relay)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): corral never sets this variable */
    const char *path = getenv("NOTIFY_SOCKET");
    struct notify_relay *made;
    int err;

    *relay = NULL;
    if (path == NULL || (path[0] != '/' && path[0] != '@') ||
        strlen(path) >= sizeof(made->manager.sun_path)) {
        return 0;
    }
    made = MEM_ARRAY(struct notify_relay, 1);
    made->users = users;
    made->users_count = users_count;
    made->manager.sun_family = AF_UNIX;
    memcpy(made->manager.sun_path, path, strlen(path));
    made->manager.sun_path[0] = path[0] == '@' ? '\0' : '/';
    made->manager_size =
        (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
    err = listen_for_command(made);
    if (err != 0) {
        (void)close(made->fd);
        mem_free(made);
        return err;
    }
    made->readable = event_new(base, made->fd, EV_READ, on_event, made);
    made->retry = evtimer_new(base, on_event, made);
    CHECK(made->readable != NULL && made->retry != NULL);
    CHECK(event_add(made->readable, NULL) == 0);
    *relay = made;
    return 0;
}

char *notify_relay_env_variable(struct notify_relay *relay)
{
    return relay->variable;
}

void notify_relay_destroy(struct notify_relay *relay)
{
    if (relay == NULL) {
        return;
    }
    (void)forward_messages(relay);
    drop_message(relay);
    event_free(relay->readable);
    event_free(relay->retry);
    (void)close(relay->fd);
    buf_deinit(&relay->message.text);
    mem_free(relay);
}
