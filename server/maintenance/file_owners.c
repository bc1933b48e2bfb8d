/* Finds data files whose owner or permissions would stop the server. */
#include "server/maintenance/file_owners.h"

#include <errno.h>
#include <glob.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"

#define SERVICE_USER "corral"
#define USER_NAME_SIZE 64

/* The directory itself and the files that the server opens. Other files, such
 * as myid, may belong to any user. The server replaces a checkpoint or a file
 * of the history instead of modifying it. */
static const struct {
    const char *pattern;
    bool is_written; /* Directories are always written. */
} files[] = {
    {"", true},
    {"/lock", true},
    {"/state.[01]", true},
    {"/end.record", true},
    {"/reserve", true},
    {"/log.next", true},
    {"/log.[0-9]*.*[0-9a-f]", true},
    {"/checkpoint", false},
    {"/checkpoint/*", false},
    {"/checkpoint.[0-9]*/", false},
    {"/checkpoint.[0-9]*/*", false},
    {"/history", false},
    {"/history/*", false},
    {"/history/*/*", false},
};

static void format_user(uid_t uid, char name[USER_NAME_SIZE])
{
    struct passwd entry, *found = NULL;
    char strings[4096];

    if (getpwuid_r(uid, &entry, strings, sizeof(strings), &found) == 0 &&
        found != NULL) {
        (void)snprintf(name, USER_NAME_SIZE, "%s", found->pw_name);
    } else {
        (void)snprintf(name, USER_NAME_SIZE, "%u", (unsigned)uid);
    }
}

/* Returns true if the server lacks access to the file. Root has access to every
 * file, so it judges on behalf of the directory's owner. */
static bool is_denied(const char *path, bool is_written,
                      const struct stat *file, const struct stat *dir)
{
    int needed = S_ISDIR(file->st_mode) ? R_OK | W_OK | X_OK
                 : is_written           ? R_OK | W_OK
                                        : R_OK;
    /* R_OK, W_OK and X_OK have the values of the mode's bits for others. */
    int granted = (int)(file->st_mode >> (file->st_uid == dir->st_uid   ? 6
                                          : file->st_gid == dir->st_gid ? 3
                                                                        : 0));

    if (geteuid() == 0) {
        return dir->st_uid != 0 && (granted & needed) != needed;
    }
    return access(path, needed) != 0 && errno == EACCES;
}

/* Returns the first denied file, which the caller must free, or NULL. */
static char *find_denied(const char *dir, const struct stat *dir_status,
                         struct stat *status)
{
    struct buf escaped = {0};
    char *denied = NULL;

    for (const char *at = dir; *at != '\0'; at++) {
        buf_printf(&escaped, "%s%c", strchr("*?[\\", *at) != NULL ? "\\" : "",
                   *at);
    }
    for (size_t i = 0; i < ARRAY_SIZE(files) && denied == NULL; i++) {
        char *pattern =
            text_printf("%s%s", buf_text(&escaped), files[i].pattern);
        glob_t found = {0};

        /* --check-config runs before any thread is started. */
        (void)glob(pattern, 0, NULL, &found); // NOLINT(concurrency-mt-unsafe)
        for (size_t k = 0; k < found.gl_pathc && denied == NULL; k++) {
            if (stat(found.gl_pathv[k], status) == 0 &&
                is_denied(found.gl_pathv[k], files[i].is_written, status,
                          dir_status)) {
                denied = mem_copy_text(found.gl_pathv[k]);
            }
        }
        globfree(&found);
        mem_free(pattern);
    }
    buf_deinit(&escaped);
    return denied;
}

bool file_owners_check(const char *dir)
{
    char user[USER_NAME_SIZE], owner[USER_NAME_SIZE];
    struct stat dir_status, status;
    char *denied = stat(dir, &dir_status) == 0
                       ? find_denied(dir, &dir_status, &status)
                       : NULL;
    bool is_server;
    char *text;

    if (denied == NULL) {
        return true;
    }
    format_user(geteuid() == 0 ? dir_status.st_uid : geteuid(), user);
    format_user(status.st_uid, owner);
    /* An ordinary user may be checking the file of another user's server. */
    is_server = geteuid() != 0 && (dir_status.st_uid == geteuid() ||
                                   strcmp(user, SERVICE_USER) == 0);
    text = text_printf(
        "user %s lacks access to %s, which belongs to %s and has mode %03o "
        "(if the server runs as %s, run 'chown -R %s %s' and check the mode)",
        user, denied, owner, (unsigned)status.st_mode & 0777U, user, user, dir);
    if (is_server) {
        (void)fprintf(stderr, "corrald: %s\n", text);
    } else {
        log_single_field(LOG_WARN, "config", "text", text);
    }
    mem_free(text);
    mem_free(denied);
    return !is_server;
}
