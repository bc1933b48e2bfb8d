/* Reaches an ensemble as the operator of a server on this machine.
 *
 * Connections to that server's address go through its operator socket
 * (proto/operator_socket.h). Connections to other servers use TCP, and
 * authenticate with the operator credentials that the socket reveals. */
#ifndef CORRAL_ADMIN_OPERATOR_LINK_H
#define CORRAL_ADMIN_OPERATOR_LINK_H

#include <corral/corral.h>
#include <sys/types.h>

#include "admin/tls_upgrade.h"
#include "client-lib/net/four_letter.h"
#include "proto/operator_socket.h"

/* A link does not change while clients use it, so any thread may read it. */
struct operator_link {
    char *path;
    uid_t server_uid; /* Every connection must reach a process of this user. */
    /* The address that stands for the socket. The caller may replace it with
     * info.tls_address. */
    const char *address;
    struct operator_info info; /* points into reply */
    struct buf reply;
    struct tls_upgrade upgrade; /* disabled unless the caller fills it in */
    /* True if the caller could not load the server's TLS files. */
    bool tls_files_unusable;
};

/* Asks the server at the socket to describe itself. Returns 0, or a negative
 * errno value, which is -ETIMEDOUT if the server does not reply and -EPROTO if
 * the reply is missing or invalid. After a success, the caller must call
 * operator_link_deinit(). */
int operator_link_init(struct operator_link *link, const char *path,
                       int timeout_ms);
void operator_link_deinit(struct operator_link *link);
/* Returns true if the link's server is one of the servers in a connection
 * string. May block to resolve host names. */
bool operator_link_is_listed(const struct operator_link *link,
                             const char *servers);

/* The remaining functions accept a NULL link, and then use only TCP. */

/* Works like corral_open(). The client uses the socket if options->hosts is the
 * link's address. Otherwise, the call applies the link's upgrade, and may
 * block. The link must outlive the client. */
int operator_link_open_client(const struct operator_link *link,
                              const struct corral_options *options,
                              struct failure_observer observer,
                              struct corral **client);
/* Works like four_letter_send_to_host(). */
int operator_link_send_word(const struct operator_link *link,
                            const struct host_name *name,
                            const struct secure *secure, const char *word,
                            int timeout_ms, struct buf *answer,
                            struct failure *why);

#endif
