/* Plain socket clients for testing an HTTP listener on a free port. */
#include "fixture.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

static struct buf got;

int talk_connect(const struct http *http)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(http_port(http)),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct timeval patience = {30, 0};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    cr_assert_eq(
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)),
        0);
    cr_assert_eq(
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)),
        0);
    cr_assert_eq(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    return fd;
}

void talk_send(int fd, const char *bytes)
{
    for (size_t len = strlen(bytes), at = 0; at < len;) {
        ssize_t n = send(fd, bytes + at, len - at, MSG_NOSIGNAL);

        cr_assert(n > 0 || errno == EINTR);
        at += n > 0 ? (size_t)n : 0;
    }
}

ssize_t talk_recv(int fd, void *bytes, size_t size)
{
    ssize_t n;

    do {
        n = recv(fd, bytes, size, 0);
    } while (n < 0 && errno == EINTR);
    return n;
}

/* Returns false if the peer has closed the connection. */
static bool read_more(int fd)
{
    size_t before = got.len;
    ssize_t n = talk_recv(fd, buf_extend(&got, 4096), 4095);

    cr_assert_geq(n, 0, "no answer");
    got.len = before + (size_t)n;
    buf_extend(&got, 1)[0] = '\0';
    got.len--;
    return n > 0;
}

const char *talk_read(int fd)
{
    const char *length, *body;

    buf_clear(&got);
    do {
        cr_assert(read_more(fd), "closed");
        body = strstr((char *)got.data, "\r\n\r\n");
        length = strstr((char *)got.data, "Content-Length: ");
    } while (
        body == NULL ||
        (length != NULL && strlen(body + 4) < strtoul(length + 16, NULL, 10)));
    return (char *)got.data;
}

const char *talk_read_all(int fd)
{
    buf_clear(&got);
    while (read_more(fd)) {
    }
    (void)close(fd);
    return (char *)got.data;
}

const char *talk_read_until(int fd, const char *end)
{
    buf_clear(&got);
    do {
        cr_assert(read_more(fd), "closed");
    } while (!slice_ends_with(buf_bytes(&got), slice_from_text(end)));
    return (char *)got.data;
}

const char *talk(const struct http *http, const char *request)
{
    int fd = talk_connect(http);

    talk_send(fd, request);
    return talk_read_all(fd);
}
