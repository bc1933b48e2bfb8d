/* Reads the mounts of a container. */
#include "tools/container/volumes.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/mem.h"

static const struct {
    enum image image;
    /* dir is the image's data or log directory. Its volume is mounted at or
     * below top. */
    const char *top, *dir;
} image_dirs[] = {
    {IMAGE_OFFICIAL, VOLUMES_OFFICIAL_DATA, VOLUMES_OFFICIAL_DATA},
    {IMAGE_OFFICIAL, VOLUMES_OFFICIAL_LOG, VOLUMES_OFFICIAL_LOG},
    {IMAGE_BITNAMI, "/bitnami", VOLUMES_BITNAMI_DATA},
    {IMAGE_CONFLUENT, VOLUMES_CONFLUENT_TOP, VOLUMES_CONFLUENT_DATA},
    {IMAGE_CONFLUENT, VOLUMES_CONFLUENT_TOP, VOLUMES_CONFLUENT_LOG},
};
#define IMAGE_DIRS_COUNT ARRAY_SIZE(image_dirs)

struct mount {
    char source[PATH_MAX], mount_point[PATH_MAX];
    bool special; /* read-only or in memory */
};

static FILE *open_mounts(void)
{
    return fopen("/proc/self/mountinfo", "re"); /* see proc(5) */
}

/* Decodes the octal escapes that mountinfo uses, such as \040 for a space. */
static void unescape_mount_path(char *path)
{
    const char *from = path;

    while (*from != '\0') {
        if (*from == '\\' && strspn(from + 1, "01234567") >= 3) {
            *path++ = (char)((from[1] - '0') * 64 + (from[2] - '0') * 8 +
                             (from[3] - '0'));
            from += 4;
        } else {
            *path++ = *from++;
        }
    }
    *path = '\0';
}

/* Reads the next entry of mountinfo. At the end, closes the file and returns
 * false. */
static bool next_mount(FILE *mounts, struct mount *mount)
{
    char options[PATH_MAX];

    if (mounts == NULL) {
        return false;
    }
    if (fscanf(mounts, "%*s %*s %*s %4095s %4095s %4095[^\n]%*[^\n]",
               mount->source, mount->mount_point, options) == 3) {
        unescape_mount_path(mount->mount_point);
        /* Flag mounts that are read-only or are a whole tmpfs. A bind mount of
         * a subdirectory of a tmpfs is not flagged, because it outlives the
         * container. */
        mount->special = strncmp(options, "ro", 2) == 0 ||
                         (strstr(options, " - tmpfs ") != NULL &&
                          strcmp(mount->source, "/") == 0);
        return true;
    }
    (void)fclose(mounts); /* The file was only read, so errors are harmless. */
    return false;
}

/* Returns true for the source of an anonymous volume: ID, ID/_data, or a path
 * below the container's ID/userdata, where ID is 64 hexadecimal digits. An ID
 * elsewhere in the path means nothing, because the engine or the Kubernetes
 * node may itself run in a container with an anonymous volume. */
static bool is_anonymous_volume(const char *source)
{
    enum { ID_LEN = 64 };

    for (const char *slash = strchr(source, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        size_t digits = strspn(slash + 1, "0123456789abcdef");
        const char *rest = slash + 1 + digits;

        if (digits == ID_LEN && (*rest == '\0' || strcmp(rest, "/_data") == 0 ||
                                 volumes_path_is_within(rest, "/userdata"))) {
            return true;
        }
    }
    return false;
}

bool volumes_path_is_within(const char *path, const char *dir)
{
    size_t len = strlen(dir);

    return strncmp(path, dir, len) == 0 &&
           (path[len] == '/' || path[len] == '\0');
}

enum image volumes_image_by_mounts(void)
{
    FILE *mounts = open_mounts();
    struct mount mount;
    unsigned images = 0;

    while (next_mount(mounts, &mount)) {
        for (size_t i = 0; i < IMAGE_DIRS_COUNT; i++) {
            if (volumes_path_is_within(mount.mount_point, image_dirs[i].top) &&
                !is_anonymous_volume(mount.source)) {
                images |= image_dirs[i].image;
            }
        }
    }
    return image_if_unique(images);
}

bool volumes_have_zookeeper_data(const char *dir)
{
    char *path = text_printf("%s/version-2", dir);
    bool filled = access(path, F_OK) == 0;

    mem_free(path);
    return filled;
}

enum image volumes_image_by_data(void)
{
    unsigned images = 0;

    for (size_t i = 0; i < IMAGE_DIRS_COUNT; i++) {
        if (volumes_have_zookeeper_data(image_dirs[i].dir)) {
            images |= image_dirs[i].image;
        }
    }
    return image_if_unique(images);
}

char *volumes_find_zookeeper_data(void)
{
    static const char *const below[] = {"", "/data", "/zookeeper/data"};
    FILE *mounts = open_mounts();
    struct mount mount;
    char *found = NULL;

    while (next_mount(mounts, &mount)) {
        for (size_t i = 0; found == NULL && i < 3; i++) {
            found = text_printf("%s%s", mount.mount_point, below[i]);
            if (strcmp(mount.mount_point, "/") == 0 ||
                !volumes_have_zookeeper_data(found)) {
                mem_free(found);
                found = NULL;
            }
        }
    }
    return found;
}

/* Returns path with the symbolic links of its existing part resolved. The
 * caller must free the result. */
static char *resolve_symlinks(const char *path)
{
    char *existing = mem_copy_text(path), *slash, *result;
    char real[PATH_MAX];

    while (realpath(existing, real) == NULL) {
        slash = strrchr(existing, '/');
        if (slash == NULL || slash == existing) {
            mem_free(existing);
            return mem_copy_text(path);
        }
        *slash = '\0';
    }
    result = text_printf("%s%s", real, path + strlen(existing));
    mem_free(existing);
    return result;
}

enum storage volumes_get_storage_type(const char *dir)
{
    FILE *mounts = open_mounts();
    char *path = resolve_symlinks(dir);
    enum storage storage = STORAGE_TEMPORARY;
    struct mount mount;
    size_t longest = 0;

    /* Find the innermost mount that contains the path, ignoring the container's
     * root file system. */
    while (next_mount(mounts, &mount)) {
        if (!volumes_path_is_within(path, mount.mount_point) ||
            strlen(mount.mount_point) < longest) {
            continue;
        }
        longest = strlen(mount.mount_point);
        storage = is_anonymous_volume(mount.source) ? STORAGE_TEMPORARY
                  : mount.special                   ? STORAGE_SPECIAL
                                                    : STORAGE_DURABLE;
    }
    mem_free(path);
    return storage;
}

static bool has_file_with_prefix(const char *dir, const char *prefix)
{
    DIR *listing = opendir(dir);
    const struct dirent *entry;
    bool found = false;

    if (listing == NULL) {
        return false;
    }
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
    while (!found && (entry = readdir(listing)) != NULL) {
        found = strncmp(entry->d_name, prefix, strlen(prefix)) == 0;
    }
    (void)closedir(listing);
    return found;
}

bool volumes_have_corral_state(const char *dir)
{
    return has_file_with_prefix(dir, "state.0") ||
           has_file_with_prefix(dir, "state.1");
}

bool volumes_have_log(const char *dir)
{
    return has_file_with_prefix(dir, "log.");
}

struct user volumes_choose_user(const char *dir, uid_t otherwise)
{
    struct stat status;

    if (getuid() != 0) {
        return (struct user){geteuid(), getegid()};
    }
    if (stat(dir, &status) == 0 && status.st_uid != 0) {
        return (struct user){status.st_uid, status.st_gid};
    }
    return (struct user){otherwise, otherwise};
}
