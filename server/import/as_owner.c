/* Temporarily switches the effective user and group to the owner of a
 * directory. */
#include "server/import/as_owner.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"

void as_owner_begin(const char *dir)
{
    struct stat stat_of;

    if (getuid() == 0 && stat(dir, &stat_of) == 0) {
        CHECK(setegid(stat_of.st_gid) == 0);
        CHECK(seteuid(stat_of.st_uid) == 0);
    }
}

void as_owner_end(void)
{
    if (getuid() == 0) {
        CHECK(seteuid(0) == 0);
        CHECK(setegid(getgid()) == 0);
    }
}
