/* Finds the user's state and configuration files. */
#include "tools/corral/user_files.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text_file.h"

static void make_directories(char *path)
{
    for (char *slash = strchr(path + 1, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
}

char *cli_state_file_path(const char *name)
{
    const char *state = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");
    char *path = NULL;

    if (state != NULL && state[0] == '/') {
        path = text_printf("%s/corral/%s", state, name);
    } else if (home != NULL && home[0] == '/') {
        path = text_printf("%s/.local/state/corral/%s", home, name);
    }
    if (path != NULL) {
        make_directories(path);
    }
    return path;
}

char *cli_resolve_path(const char *path, const char *file)
{
    const char *home = getenv("HOME");
    const char *slash = strrchr(file, '/');

    if (path[0] == '~' && path[1] == '/' && home != NULL) {
        return text_printf("%s%s", home, path + 1);
    }
    return path[0] == '/' || slash == NULL
               ? mem_copy_text(path)
               : text_printf("%.*s/%s", (int)(slash - file), file, path);
}
