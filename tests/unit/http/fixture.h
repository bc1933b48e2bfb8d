/* Plain socket clients for testing an HTTP listener on a free local port. */
#ifndef CORRAL_TESTS_HTTP_TALK_H
#define CORRAL_TESTS_HTTP_TALK_H

#include <sys/types.h>

#include "http/http.h"

/* Connects to the listener. Reads and writes fail the test after 30 s. */
int talk_connect(const struct http *http);
void talk_send(int fd, const char *bytes);
/* Works like recv(), but retries after EINTR, which a socket with a timeout
 * reports when a stopped process continues. */
ssize_t talk_recv(int fd, void *bytes, size_t size);
/* Reads one complete response that has a Content-Length. The result is valid
 * until the next call. */
const char *talk_read(int fd);
/* Reads until the listener closes. */
const char *talk_read_all(int fd);
/* Reads until the text ends in `end`. */
const char *talk_read_until(int fd, const char *end);
/* Connects, sends the request, and reads until the listener closes. */
const char *talk(const struct http *http, const char *request);

#endif
