/* Reports answer the sessions and load requests with lines of JSON. A long
 * report is split into pages. Each page ends with a cursor, which the client
 * sends back to get the next page. Each report defines its own cursor format,
 * which docs/internals/wire-protocol.md describes. */
#ifndef CORRAL_REPLICA_READ_REPORT_H
#define CORRAL_REPLICA_READ_REPORT_H

#include "base/buf.h"
#include "proto/client.h"

struct conn;
struct replica;

struct report_page {
    const struct conn *conn; /* the client that requests the report */
    struct slice query;      /* The query, without the name of the report. */
    struct slice after;      /* the cursor; empty for the first page */
    struct buf *lines;       /* empty at first; receives the lines */
    size_t bytes_max;        /* the page ends once it has reached this size */
    struct slice next;       /* the next cursor; absent on the last page */
};

/* Checks the client's permissions and produces one page of a report. The
 * reply is valid until r->scratch is used again. */
enum zk_code report_handle_request(struct replica *r, const struct conn *conn,
                                   const struct client_request *request,
                                   struct client_reply *reply);

/* Each of these functions fills one page of its report. page->lines is
 * r->scratch, so they must not use that buffer for anything else.
 * activity_report() ignores page->bytes_max. */
enum zk_code sessions_report(struct replica *r, struct report_page *page);
enum zk_code fences_report(struct replica *r, struct report_page *page);
enum zk_code usage_report(struct replica *r, struct report_page *report);
enum zk_code activity_report(struct replica *r, struct report_page *page);

#endif
