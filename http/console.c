/* Serves the static files of the web console. */
#include "http/console.h"

#include <string.h>

#include "http/http.h"

static const struct console_file *find_file(const char *path)
{
    if (strcmp(path, "/") == 0) {
        path = "/index.html";
    }
    for (const struct console_file *file = console_files; file->path != NULL;
         file++) {
        if (strcmp(file->path, path) == 0) {
            return file;
        }
    }
    return NULL;
}

static void on_request(void *arg, struct http_request *request)
{
    const struct console_file *file = find_file(http_path(request));
    const char *known = http_header(request, "If-None-Match");
    const char *codings = http_header(request, "Accept-Encoding");

    (void)arg;
    if (file == NULL) {
        http_error(request, 404, "NOT_FOUND", "page not found");
        return;
    }
    if (http_method(request) != HTTP_GET && http_method(request) != HTTP_HEAD) {
        http_refuse_method(request, "GET, HEAD", "METHOD");
        return;
    }
    /* Make browsers revalidate each file, so that they never mix files of
     * different versions after an upgrade. */
    http_add_header(request, "Cache-Control", "no-cache");
    http_add_header(request, "ETag", file->etag);
    http_add_header(request, "Vary", "Accept-Encoding");
    if (known != NULL && strstr(known, file->etag) != NULL) {
        http_answer(request, 304, NULL, (struct slice){0});
    } else if (codings != NULL && strstr(codings, "gzip") != NULL) {
        http_add_header(request, "Content-Encoding", "gzip");
        http_answer(request, 200, file->type, file->gzip);
    } else {
        http_answer(request, 200, file->type, file->plain);
    }
}

void console_add_route(struct http *http)
{
    http_route(http, "/", HTTP_PRIVATE, on_request, NULL);
}
