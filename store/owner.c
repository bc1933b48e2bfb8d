/* Changes the owner of files that root creates to the owner of their
 * directory. */
#include "store/owner.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/store_fs.h"

void owner_inherit_from_parent(const char *path)
{
    char dir[STORE_PATH_SIZE] = ".";
    const char *slash = strrchr(path, '/');
    size_t len = slash == NULL ? 0 : (size_t)(slash - path) + 1;
    struct stat status;

    if (geteuid() != 0 || len >= sizeof(dir)) {
        return;
    }
    if (len > 0) {
        memcpy(dir, path, len);
        dir[len] = '\0';
    }
    if (stat(dir, &status) == 0 && status.st_uid != 0 &&
        lchown(path, status.st_uid, status.st_gid) != 0) {
        /* Ignore the error, because some file systems support only one
         * owner. */
    }
}
