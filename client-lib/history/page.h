/* Turns a server's answer about its history into a struct corral_page, which
 * owns all that it points to. Pure. */
#ifndef CORRAL_CLIENT_HISTORY_PAGE_H
#define CORRAL_CLIENT_HISTORY_PAGE_H

#include <corral/history.h>

#include "base/arena.h"
#include "proto/history.h"

/* Both give a page for corral_page_free(). */
struct corral_page *history_page_create(const struct zk_history_response *from,
                                        size_t chroot_len);
struct corral_page *history_page_failed(int code, const char *reason);

/* These read a page's texts into a request. False: not such a text. */
bool history_parse_cluster(const char *text, struct arena *arena,
                           struct zk_history_request *request);
bool history_parse_next(const char *text, struct arena *arena,
                        struct zk_history_request *request);

#endif
