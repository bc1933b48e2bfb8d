/* Creates connecting and listening Unix domain sockets. */
#include "io/unix_socket.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/portable.h"
#include "io/socket.h"

#define BACKLOG 64
#define OWNER_ONLY 0600

static int make_address(const char *path, struct sockaddr_un *address)
{
    size_t len = strlen(path);

    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (len >= sizeof(address->sun_path)) {
        return -ENAMETOOLONG;
    }
    memcpy(address->sun_path, path, len);
    /* An empty path would be an abstract address, which has no permissions. */
    return len == 0 ? -ENOENT : 0;
}

/* Connects a datagram socket, which fails with EPROTOTYPE if a stream socket is
 * bound to the file. Unlike a stream connection, this probe also detects a
 * process that is stopped or has not called listen() yet. */
bool unix_socket_is_stale(const char *path)
{
    struct sockaddr_un address;
    struct stat info;
    bool stale;
    int fd;

    if (make_address(path, &address) != 0 || lstat(path, &info) != 0 ||
        !S_ISSOCK(info.st_mode)) {
        return false;
    }
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    stale = connect(fd, (struct sockaddr *)&address, sizeof(address)) != 0 &&
            errno == ECONNREFUSED;
    (void)close(fd);
    return stale;
}

/* Creates the socket file. Linux copies the file's mode from the socket, so
 * other users never have access. */
static int bind_for_owner(int fd, const struct sockaddr_un *address)
{
    const char *path = address->sun_path;
    struct stat info;

    (void)fchmod(fd, OWNER_ONLY); /* The resulting mode is verified below. */
    if (bind(fd, (const struct sockaddr *)address, sizeof(*address)) != 0) {
        int err = -errno;

        return err == -EADDRINUSE && lstat(path, &info) == 0 &&
                       !S_ISSOCK(info.st_mode)
                   ? -ENOTSOCK
                   : err;
    }
    if (lstat(path, &info) != 0 ||
        ((info.st_mode & 0777) != OWNER_ONLY && chmod(path, OWNER_ONLY) != 0)) {
        return -errno;
    }
    return 0;
}

int unix_socket_listen(const char *path)
{
    struct sockaddr_un address;
    int fd, err = make_address(path, &address);

    if (err != 0) {
        return err;
    }
    if (unix_socket_is_stale(path) && unlink(path) != 0 && errno != ENOENT) {
        return -errno;
    }
    fd = socket_open(AF_UNIX, 0);
    if (fd < 0) {
        return fd;
    }
    err = bind_for_owner(fd, &address);
    if (err == 0 && listen(fd, BACKLOG) != 0) {
        err = -errno;
    }
    if (err != 0) {
        (void)close(fd);
        return err;
    }
    return fd;
}

int unix_socket_connect(const char *path, uid_t *peer_uid)
{
    struct sockaddr_un address;
    struct ucred peer;
    socklen_t len = sizeof(peer);
    int fd, err = make_address(path, &address);

    if (err != 0) {
        return err;
    }
    fd = socket_connect(&address, sizeof(address), 0);
    if (fd < 0) {
        return fd;
    }
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0) {
        err = -errno;
        (void)close(fd);
        return err;
    }
    *peer_uid = peer.uid;
    return fd;
}

const char *unix_socket_error_text(int err)
{
    switch (-err) {
        case ENAMETOOLONG:
            return "the path of a socket cannot be longer than 107 bytes";
        case EADDRINUSE:
            return "another process is using the socket";
        case ENOTSOCK:
            return "the file exists and is not a socket";
        case EAGAIN:
            return "the process is not accepting connections";
        default:
            return errno_text(-err);
    }
}

bool unix_socket_dir_is_private(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 && S_ISDIR(info.st_mode) &&
           info.st_uid == geteuid() &&
           (info.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

uint64_t unix_socket_network_id(void)
{
    struct stat info;

    return stat("/proc/self/ns/net", &info) == 0 ? info.st_ino : 0;
}
