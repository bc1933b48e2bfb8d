/* Queries the kernel for the owner of a socket. */
#include "tools/guard/peer_user.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct question {
    struct nlmsghdr header;
    struct inet_diag_req_v2 socket;
};

struct answer {
    struct nlmsghdr header;
    union {
        struct inet_diag_msg socket;
        struct nlmsgerr error;
    } body;
};

union address {
    struct sockaddr any;
    struct sockaddr_in four;
    struct sockaddr_in6 six;
};

static void put_address(const union address *from, __be16 *port,
                        __be32 address[4])
{
    if (from->any.sa_family == AF_INET) {
        *port = from->four.sin_port;
        memcpy(address, &from->four.sin_addr, sizeof(from->four.sin_addr));
    } else {
        *port = from->six.sin6_port;
        memcpy(address, &from->six.sin6_addr, sizeof(from->six.sin6_addr));
    }
}

static bool ask(const struct question *question, struct answer *answer)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    ssize_t len = -1;

    if (fd < 0) {
        return false;
    }
    if (send(fd, question, sizeof(*question), 0) ==
        (ssize_t)sizeof(*question)) {
        len = recv(fd, answer, sizeof(*answer), 0);
    }
    (void)close(fd);
    return len >=
           (ssize_t)(sizeof(answer->header) + sizeof(answer->body.error));
}

bool peer_user(int fd, uid_t *user)
{
    union address ours = {.six = {0}}, theirs = {.six = {0}};
    socklen_t ours_len = sizeof(ours), theirs_len = sizeof(theirs);
    struct question question = {
        .header = {.nlmsg_len = sizeof(question),
                   .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                   .nlmsg_flags = NLM_F_REQUEST},
        .socket = {.sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0U},
    };
    struct answer answer;

    if (getsockname(fd, &ours.any, &ours_len) != 0 ||
        getpeername(fd, &theirs.any, &theirs_len) != 0) {
        return false;
    }
    /* Look up the peer's socket, whose source address is this socket's peer
     * address. */
    question.socket.sdiag_family = (__u8)theirs.any.sa_family;
    put_address(&theirs, &question.socket.id.idiag_sport,
                question.socket.id.idiag_src);
    put_address(&ours, &question.socket.id.idiag_dport,
                question.socket.id.idiag_dst);
    question.socket.id.idiag_cookie[0] = INET_DIAG_NOCOOKIE;
    question.socket.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    if (!ask(&question, &answer)) {
        return false;
    }
    if (answer.header.nlmsg_type != SOCK_DIAG_BY_FAMILY) {
        errno = answer.header.nlmsg_type == NLMSG_ERROR
                    ? -answer.body.error.error
                    : EPROTO;
        return false;
    }
    /* Some kernels report root as the owner of a socket that has been
     * closed. */
    if (answer.body.socket.idiag_inode == 0) {
        errno = ENOENT;
        return false;
    }
    *user = answer.body.socket.idiag_uid;
    return true;
}
