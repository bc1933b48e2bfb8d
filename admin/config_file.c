/* Finds and inspects corral's configuration file. */
#include "admin/config_file.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/text_file.h"

char *config_file_path(bool *required)
{
    /* NOLINTBEGIN(concurrency-mt-unsafe): no other thread sets variables */
    const char *directory = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    /* NOLINTEND(concurrency-mt-unsafe) */
    char *path = text_copy_env("CORRAL_CONFIG");

    *required = path != NULL && path[0] != '\0';
    if (*required) {
        return path;
    }
    mem_free(path);
    if (directory != NULL && directory[0] == '/') {
        return text_printf("%s/corral/config", directory);
    }
    return home != NULL && home[0] == '/'
               ? text_printf("%s/.config/corral/config", home)
               : NULL;
}

const char *config_file_check_permissions(const struct stat *info)
{
    /* Permit /dev/null. Only root can create a device, but any user can create
     * a named pipe. */
    if (S_ISCHR(info->st_mode)) {
        return NULL;
    }
    if ((info->st_mode & S_IWOTH) != 0) {
        return "all users can modify it (use chmod o-w)";
    }
    return info->st_uid == geteuid() || info->st_uid == 0
               ? NULL
               : "it belongs to another user (set CORRAL_CONFIG=/dev/null to "
                 "ignore it)";
}

bool config_text_asks_for_tls(struct slice text)
{
    struct slice line;
    bool found = false;

    while (text_next_line(&text, &line)) {
        struct slice key = slice_trim(parse_field(&line, '='));

        if (slice_equal_text(key, "tls")) {
            return !slice_equal_text(slice_trim(line), "off");
        }
        found |= slice_starts_with(key, SLICE_LITERAL("tls-"));
    }
    return found;
}

bool config_file_asks_for_tls(void)
{
    bool required, found;
    char *path = config_file_path(&required);
    struct buf text = {0};
    struct stat info;
    const char *why;

    found = path != NULL && stat(path, &info) == 0 &&
            (S_ISREG(info.st_mode) ||
             config_file_check_permissions(&info) == NULL) &&
            (text_file_read(path, CONFIG_FILE_SIZE_MAX, &text, &why) ==
                 ERR_MALFORMED ||
             config_text_asks_for_tls(buf_bytes(&text)));
    buf_wipe(&text);
    mem_free(path);
    return found;
}
