/* Converts a server's history response into a struct corral_page, which owns
 * all the memory that it points to. These functions perform no I/O. */
#ifndef CORRAL_CLIENT_HISTORY_PAGE_H
#define CORRAL_CLIENT_HISTORY_PAGE_H

#include <corral/history.h>

#include "base/arena.h"
#include "proto/history.h"

/* Creates a page from a response, removing the chroot from its paths. The
 * caller must free the result with corral_page_free(). */
struct corral_page *history_page_create(const struct zk_history_response *from,
                                        size_t chroot_len);
/* Creates an empty page that reports an error. The caller must free the result
 * with corral_page_free(). */
struct corral_page *history_page_create_error(int code, const char *reason);

/* Converts one entry, copying its contents into the arena. */
struct corral_entry history_convert_entry(const struct zk_history_entry *from,
                                          size_t chroot_len,
                                          struct arena *arena);

/* These functions parse a page's cluster ID and its next-page token,
 * respectively, into request. They return false if the text is malformed. */
bool history_parse_cluster(const char *text, struct arena *arena,
                           struct zk_history_request *request);
bool history_parse_page_token(const char *text, struct arena *arena,
                              struct zk_history_request *request);

/* Returns the server's epoch table (proto/epoch_table.h), which belongs to the
 * page. The table is empty if the server sent none. */
struct slice history_page_epochs(const struct corral_page *page);
/* Returns the page's grant, whose start is 0 if the server sent none. */
struct history_grant history_page_grant(const struct corral_page *page);

struct credential_tags;
/* Finds the server's keyed tag for each of the client's passwords in the epoch
 * of zxid. The tags are 0 if the epoch table does not cover the zxid. */
void history_page_password_tags(const struct corral_page *page, int64_t zxid,
                                struct credential_tags *tags);

#endif
