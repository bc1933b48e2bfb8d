/* A listener on a free port of this machine, and plain sockets that talk to it.
 */
#ifndef CORRAL_TESTS_HTTP_TALK_H
#define CORRAL_TESTS_HTTP_TALK_H

#include "http/http.h"

/* Connects; reads and writes give up after 30 s, which fails the test. */
int talk_connect(const struct http *http);
void talk_send(int fd, const char *bytes);
/* Reads one whole answer with a Content-Length; the text lives until the next
 * call. */
const char *talk_read(int fd);
/* Reads until the listener closes. */
const char *talk_read_all(int fd);
/* Reads until the text ends in `end`. */
const char *talk_read_until(int fd, const char *end);
/* All of it: connects, sends, reads until the listener closes. */
const char *talk(const struct http *http, const char *request);

#endif
