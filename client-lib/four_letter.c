/* A four-letter word and its answer, over a blocking connection. */
#include "client-lib/four_letter.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/portable.h"
#include "client-lib/auth/secure.h"
#include "io/tls/tls.h"

#define ANSWER_MAX ((size_t)64 * 1024 * 1024)
#define ADDRESSES_MAX 16 /* of a name */
#define READ_SIZE ((size_t)4096)

struct talk {
    int fd;
    struct tls_stream *tls; /* NULL: plain */
    int64_t until_ms;
    const char *why;
};

/* False: time is up. */
static bool wait_for(struct talk *talk, short events)
{
    struct pollfd wait = {.fd = talk->fd, .events = events};
    int64_t left_ms = talk->until_ms - clock_monotonic_ms();
    int ready;

    do {
        ready = left_ms > 0 ? poll(&wait, 1, (int)left_ms) : 0;
    } while (ready < 0 && errno == EINTR);
    if (ready == 0) {
        talk->why = "no answer in time";
    }
    return ready == 1;
}

static bool dial(struct talk *talk, const struct host_address *address)
{
    int err = 0;
    socklen_t len = sizeof(err);

    if (connect(talk->fd, (const void *)&address->addr, address->len) != 0) {
        if (errno != EINPROGRESS) {
            talk->why = errno_text(errno);
            return false;
        }
        if (!wait_for(talk, POLLOUT)) {
            return false;
        }
    }
    if (getsockopt(talk->fd, SOL_SOCKET, SO_ERROR, &err, &len) != 0 ||
        err != 0) {
        talk->why = errno_text(err != 0 ? err : errno);
        return false;
    }
    return true;
}

/* The stream ends before its reason is read. */
static const char *keep_reason(const struct tls_stream *tls)
{
    static _Thread_local char why[200];

    (void)snprintf(why, sizeof(why), "TLS: %s", tls_reason(tls));
    return why;
}

static bool shake_hands(struct talk *talk)
{
    int err;

    while (talk->tls != NULL && (err = tls_handshake(talk->tls)) != 0) {
        if (err != ERR_BUSY) {
            talk->why = keep_reason(talk->tls);
            return false;
        }
        if (!wait_for(talk,
                      tls_has_output(talk->tls) ? POLLIN | POLLOUT : POLLIN)) {
            return false;
        }
    }
    return true;
}

/* Servers close after the answer. */
static bool read_all(struct talk *talk, struct buf *answer)
{
    for (;;) {
        uint8_t bytes[READ_SIZE];
        ssize_t got = talk->tls == NULL
                          ? recv(talk->fd, bytes, sizeof(bytes), 0)
                          : tls_recv(talk->tls, bytes, sizeof(bytes));

        if (got == 0) {
            return true;
        }
        if (got < 0 && errno != EAGAIN && errno != EINTR) {
            /* A server refuses our certificate after the handshake. */
            talk->why =
                talk->tls != NULL ? keep_reason(talk->tls) : errno_text(errno);
            return false;
        }
        if (got < 0) {
            if (!wait_for(talk, POLLIN)) {
                return false;
            }
            continue;
        }
        buf_append(answer, slice_make(bytes, (size_t)got));
        if (answer->len > ANSWER_MAX) {
            talk->why = "its answer is too long";
            return false;
        }
    }
}

static bool ask(struct talk *talk, struct slice question, struct buf *answer)
{
    while (question.len > 0 ||
           (talk->tls != NULL && tls_has_output(talk->tls))) {
        ssize_t sent =
            talk->tls == NULL
                ? send(talk->fd, question.ptr, question.len, MSG_NOSIGNAL)
            : question.len > 0 ? tls_send(talk->tls, question.ptr, question.len)
                               : tls_flush(talk->tls);

        if (sent >= 0) {
            question = slice_after(question, (size_t)sent);
        } else if (errno != EAGAIN && errno != EINTR) {
            talk->why = "closed by the server";
            return false;
        } else if (!wait_for(talk, POLLOUT)) {
            return false;
        }
    }
    return read_all(talk, answer);
}

static int ask_address(const struct word_server *server, struct slice question,
                       int timeout_ms, struct buf *answer, const char **why)
{
    struct talk talk = {.until_ms = clock_monotonic_ms() + timeout_ms};
    bool done = false;

    talk.fd = socket(server->address->addr.ss_family,
                     SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (talk.fd < 0) {
        *why = errno_text(errno);
        return ERR_IO;
    }
    if (dial(&talk, server->address)) {
        if (server->secure != NULL) {
            talk.tls = secure_stream(server->secure, talk.fd, server->host);
        }
        done = shake_hands(&talk) && ask(&talk, question, answer);
    }
    tls_stream_destroy(talk.tls);
    (void)close(talk.fd);
    *why = talk.why;
    return done ? 0 : ERR_IO;
}

int word_ask(const struct word_server *server, const char *word, int timeout_ms,
             struct buf *answer, const char **why)
{
    return ask_address(server, slice_from_text(word), timeout_ms, answer, why);
}

int word_exchange(const struct host_name *name, const struct secure *secure,
                  struct slice question, int timeout_ms, struct buf *answer,
                  const char **why)
{
    struct host_address addresses[ADDRESSES_MAX];
    int error;
    size_t count =
        hosts_resolve(name, AF_UNSPEC, addresses, ADDRESSES_MAX, &error);

    *why = count == 0 ? gai_strerror(error) : NULL;
    for (size_t i = 0; i < count; i++) {
        struct word_server server = {
            .address = &addresses[i], .secure = secure, .host = name->name};

        answer->len = 0;
        if (ask_address(&server, question, timeout_ms, answer, why) == 0) {
            return 0;
        }
    }
    return ERR_IO;
}

int word_ask_host(const struct host_name *name, const struct secure *secure,
                  const char *word, int timeout_ms, struct buf *answer,
                  const char **why)
{
    return word_exchange(name, secure, slice_from_text(word), timeout_ms,
                         answer, why);
}
