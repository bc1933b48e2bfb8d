/* Reads the mounts of a container. */
#include "container/volumes.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"

static const struct {
    enum image image;
    const char *top, *dir; /* a volume is at the top, or below it */
} places[] = {
    {IMAGE_OFFICIAL, "/data", "/data"},
    {IMAGE_OFFICIAL, "/datalog", "/datalog"},
    {IMAGE_BITNAMI, "/bitnami", "/bitnami/zookeeper/data"},
    {IMAGE_CONFLUENT, "/var/lib/zookeeper", "/var/lib/zookeeper/data"},
    {IMAGE_CONFLUENT, "/var/lib/zookeeper", "/var/lib/zookeeper/log"},
};
#define PLACES_COUNT (sizeof(places) / sizeof(places[0]))

struct mount {
    char source[PATH_MAX], place[PATH_MAX];
};

static FILE *open_mounts(void)
{
    return fopen("/proc/self/mountinfo", "re"); /* see proc(5) */
}

/* False: there are no more, and the file is closed. */
static bool next_mount(FILE *mounts, struct mount *mount)
{
    if (mounts == NULL) {
        return false;
    }
    if (fscanf(mounts, "%*s %*s %*s %4095s %4095s%*[^\n]", mount->source,
               mount->place) == 2) {
        return true;
    }
    (void)fclose(mounts); /* read only */
    return false;
}

/* The engine names a volume that nobody asked for by 64 hexadecimal digits. */
static bool is_nameless(const char *source)
{
    while (*source != '\0') {
        size_t digits = strspn(source, "0123456789abcdef");

        if (digits >= 64) {
            return true;
        }
        source += digits > 0 ? digits : 1;
    }
    return false;
}

static bool is_in(const char *path, const char *dir)
{
    size_t len = strlen(dir);

    return strncmp(path, dir, len) == 0 &&
           (path[len] == '/' || path[len] == '\0');
}

enum image volumes_mounted_for(void)
{
    FILE *mounts = open_mounts();
    struct mount mount;
    unsigned images = 0;

    while (next_mount(mounts, &mount)) {
        for (size_t i = 0; i < PLACES_COUNT; i++) {
            if (is_in(mount.place, places[i].top) &&
                !is_nameless(mount.source)) {
                images |= places[i].image;
            }
        }
    }
    return image_only(images);
}

bool volumes_have_data(const char *dir)
{
    char *path = text_printf("%s/version-2", dir);
    bool filled = access(path, F_OK) == 0;

    mem_free(path);
    return filled;
}

enum image volumes_filled_by(void)
{
    unsigned images = 0;

    for (size_t i = 0; i < PLACES_COUNT; i++) {
        if (volumes_have_data(places[i].dir)) {
            images |= places[i].image;
        }
    }
    return image_only(images);
}

char *volumes_find_data(void)
{
    static const char *const below[] = {"", "/data", "/zookeeper/data"};
    FILE *mounts = open_mounts();
    struct mount mount;
    char *found = NULL;

    while (next_mount(mounts, &mount)) {
        for (size_t i = 0; found == NULL && i < 3; i++) {
            found = text_printf("%s%s", mount.place, below[i]);
            if (strcmp(mount.place, "/") == 0 || !volumes_have_data(found)) {
                mem_free(found);
                found = NULL;
            }
        }
    }
    return found;
}
