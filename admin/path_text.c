/* Compares and rewrites znode paths that are C strings. */
#include "admin/path_text.h"

#include <string.h>

#include "base/buf.h"

bool path_text_is_within(const char *path, const char *root)
{
    size_t len = strcmp(root, "/") == 0 ? 0 : strlen(root);

    return strncmp(path, root, len) == 0 &&
           (path[len] == '/' || path[len] == '\0');
}

char *path_text_rebase(const char *path, const char *from, const char *to)
{
    const char *rest = path + (strcmp(from, "/") == 0 ? 0 : strlen(from));
    to = strcmp(to, "/") == 0 ? "" : to;
    rest = strcmp(rest, "/") == 0 ? "" : rest;
    return text_printf("%s%s", to, *to == '\0' && *rest == '\0' ? "/" : rest);
}
