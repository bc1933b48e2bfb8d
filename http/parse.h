/* A strict parser for HTTP/1.x requests, which performs no I/O. It rejects any
 * request that two implementations could interpret differently. */
#ifndef CORRAL_HTTP_PARSE_H
#define CORRAL_HTTP_PARSE_H

#include "base/buf.h"
#include "http/http.h"

enum {
    HTTP_HEAD_MAX = 16 * 1024, /* bytes in the request line and headers */
    HTTP_FIELDS_MAX = 100,     /* headers per request */
    HTTP_QUERY_MAX = 1000,     /* query parameters per request */
};

struct http_field {
    const char *name, *value;
};

struct http_fields {
    struct http_field items[HTTP_FIELDS_MAX];
    size_t count;
};

/* The parameters of a query string. They are stored as offsets instead of
 * pointers to save memory, because every request contains this struct. */
struct http_query {
    const char *text;
    struct {
        uint16_t name, value;
    } offsets[HTTP_QUERY_MAX];
    size_t count;
};

/* Returns a decoded parameter. Both fields are NULL past the last parameter. */
struct http_field http_query_at(const struct http_query *query, size_t index);

struct http_head {
    enum http_method method;
    const char *path; /* percent-decoded */
    struct http_query query;
    struct http_fields headers;
    bool old;        /* HTTP/1.0, without chunked encoding or keep-alive */
    bool keep_alive; /* more requests may follow */
    bool chunked;    /* the body uses chunked encoding */
    uint64_t length; /* length of the body, unless it is chunked */
    bool expects_continue;
};

/* Returns the length of the request line and headers, including the final empty
 * line, or 0 if they are incomplete. */
size_t http_head_length(struct slice bytes);
/* Parses a complete request head in place, so that the strings in head point
 * into text. Returns 0, or an HTTP error status with the reason in *why. */
int http_head_parse(char *text, size_t len, struct http_head *head,
                    const char **why);
/* Returns the value of the first header with this name, or NULL. Names are
 * case-insensitive. */
const char *http_find_header(const struct http_fields *headers,
                             const char *name);

/* The state of the decoder for a chunked body. */
struct http_chunks {
    uint64_t left; /* bytes left in the current chunk, including its CRLF */
    bool trailer;  /* the last chunk has been read; trailers follow */
    bool done;
};
/* Decodes chunked input and appends the data to body. Returns the number of
 * bytes consumed, or ERR_MALFORMED. */
ssize_t http_chunks_decode(struct http_chunks *chunks, struct slice bytes,
                           struct buf *body);

/* Decodes %XX escapes in place, and also converts "+" to a space if plus is
 * true. Returns false if an escape is malformed or encodes a NUL. */
bool http_percent_decode(char *text, bool plus);

#endif
