/* Passes the in-process connections of the HTTP API to the event loop. */
#include "server/web/web_connect.h"

#include <event2/event.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "http/gateway/gateway.h"
#include "io/mailbox.h"
#include "server/clients/clients.h"

struct web_connect {
    struct net_client *clients;
    struct event *wake;
    struct mailbox waiting; /* holds struct pending_client */
};

/* A socket that the event loop has not adopted yet. */
struct pending_client {
    struct list link;
    int fd;
    struct sockaddr_storage from;
    char *certificate; /* the caller's X.509 identity, or NULL */
};

static void pending_client_free(struct pending_client *client)
{
    mem_free(client->certificate);
    mem_free(client);
}

/* Removes and returns the next pending client, or NULL if there is none. */
static struct pending_client *pop_pending_client(struct web_connect *connect)
{
    struct list *link = mailbox_take(&connect->waiting);

    return link == NULL ? NULL : LIST_ENTRY(link, struct pending_client, link);
}

static void on_pending_clients(evutil_socket_t fd, short what, void *arg)
{
    struct web_connect *connect = arg;
    struct pending_client *client;

    (void)fd;
    (void)what;
    while ((client = pop_pending_client(connect)) != NULL) {
        net_client_adopt(connect->clients, client->fd, &client->from,
                         client->certificate);
        pending_client_free(client);
    }
}

struct web_connect *web_connect_create(struct event_base *base,
                                       struct net_client *clients)
{
    struct web_connect *connect = MEM_NEW(struct web_connect);

    connect->clients = clients;
    mailbox_init(&connect->waiting);
    connect->wake = event_new(base, connect->waiting.fd, EV_READ | EV_PERSIST,
                              on_pending_clients, connect);
    CHECK(connect->wake != NULL && event_add(connect->wake, NULL) == 0);
    return connect;
}

void web_connect_destroy(struct web_connect *connect)
{
    struct pending_client *client;

    while ((client = pop_pending_client(connect)) != NULL) {
        (void)close(client->fd);
        pending_client_free(client);
    }
    event_free(connect->wake);
    mailbox_deinit(&connect->waiting);
    mem_free(connect);
}

int web_connect(void *arg, const struct gateway_caller *caller)
{
    struct web_connect *connect = arg;
    struct pending_client *client;
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
                   fds) != 0) {
        return -1;
    }
    client = MEM_NEW(struct pending_client);
    client->fd = fds[1];
    client->from = *caller->address;
    if (caller->certificate != NULL) {
        client->certificate = mem_copy_text(caller->certificate);
    }
    mailbox_put(&connect->waiting, &client->link);
    return fds[0];
}
