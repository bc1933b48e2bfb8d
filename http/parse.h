/* Bytes of an HTTP/1.x request to a struct, strictly: where two programs could
 * read a request in two ways, it is refused. No I/O. */
#ifndef CORRAL_HTTP_PARSE_H
#define CORRAL_HTTP_PARSE_H

#include "base/buf.h"
#include "http/http.h"

enum {
    HTTP_HEAD_MAX = 16 * 1024, /* bytes */
    HTTP_FIELDS_MAX = 100,     /* headers */
    HTTP_QUERY_MAX = 1000,     /* parameters of a query */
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
    const char *path; /* decoded */
    struct http_query query;
    struct http_fields headers;
    bool old;        /* HTTP/1.0: no chunks, one request a connection */
    bool keep_alive; /* more requests may follow */
    bool chunked;    /* the body's length is not known */
    uint64_t length; /* of the body, else */
    bool expects_continue;
};

/* Bytes of the head, its empty line included; 0: it is not complete. */
size_t http_head_length(struct slice bytes);
/* Takes a complete head apart. text is changed, and head points into it.
 * 0, or the HTTP status of the refusal, with its reason in *why. */
int http_head_parse(char *text, size_t len, struct http_head *head,
                    const char **why);
/* The value of the first field of that name, or NULL. Names of headers are
 * compared without case. */
const char *http_find_header(const struct http_fields *headers,
                             const char *name);

/* Takes chunks from bytes and appends their contents to body. */
struct http_chunks {
    uint64_t left; /* of the present chunk, with its line end */
    bool trailer;  /* the last chunk has come */
    bool done;
};
/* Returns how many bytes were used, or ERR_MALFORMED. */
ssize_t http_chunks_take(struct http_chunks *chunks, struct slice bytes,
                         struct buf *body);

/* Decodes %XX in place, and "+" to a space where plus is set. False: it is
 * malformed or has a NUL. */
bool http_decode(char *text, bool plus);

#endif
