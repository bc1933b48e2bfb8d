/* Enforces the access restrictions of the client ports on the HTTP API.
 *
 * The API connects to the server inside the process, which bypasses the listen
 * addresses and the TLS requirements of the client ports. A request is
 * therefore served only if a client port would accept the same caller. */
#ifndef CORRAL_SERVER_WEB_API_ACCESS_H
#define CORRAL_SERVER_WEB_API_ACCESS_H

struct api_access;
struct config;
struct config_tls;
struct http_request;
struct net_client;

/* Returns NULL if the request arrived at a loopback address or has a client
 * certificate, and otherwise a static message that explains the refusal.
 * Operators open the HTTP port for monitoring, because ZooKeeper's HTTP port
 * cannot read or write znodes. */
const char *api_access_check_origin(const struct http_request *request);

/* Records the requirements of the open client ports. http_tls holds the TLS
 * settings of the HTTP listener. The caller must destroy the result. */
struct api_access *api_access_create(const struct config *config,
                                     const struct net_client *clients,
                                     const struct config_tls *http_tls);
void api_access_destroy(struct api_access *access); /* accepts NULL */

/* Returns NULL if the request may use the API, or a static message that
 * explains the refusal. arg is the struct api_access. Any thread may call
 * this function. */
const char *api_access_check(void *arg, const struct http_request *request);

#endif
