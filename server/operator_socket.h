/* Creates and removes the operator socket (proto/operator_socket.h), and
 * describes the server to the socket's clients. clients/ serves the
 * connections. */
#ifndef CORRAL_SERVER_OPERATOR_SOCKET_H
#define CORRAL_SERVER_OPERATOR_SOCKET_H

struct buf;
struct config;
struct membership;
struct net_client;
struct operator_socket;

/* Creates the socket and passes it to clients. Sets *operator_socket to NULL if
 * the socket is disabled or the default socket cannot be created. Logs the
 * reason and returns ERR_IO if the configured socket cannot be created. */
int operator_socket_open(const struct config *config,
                         const struct membership *membership,
                         struct net_client *clients,
                         struct operator_socket **operator_socket);
/* Removes the socket file. Call this function after net_client_close().
 * operator_socket may be NULL. */
void operator_socket_close(struct operator_socket *operator_socket);
/* Appends the reply to OPERATOR_SOCKET_QUERY. */
void operator_socket_describe(const struct operator_socket *operator_socket,
                              struct buf *out);

#endif
