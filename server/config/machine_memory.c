/* Finds the memory limit of this process. */
#include "server/config/machine_memory.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define PATH_SIZE 4096
#define LIST_SIZE 16384
/* Generous allowances for the mappings that hold no data: the threads' stacks,
 * and the code of the program and its libraries. */
#define STACK_BYTES (UINT64_C(16) << 20)
#define CODE_BYTES (UINT64_C(32) << 20)

static uint64_t min_limit(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Returns the limit for a file that could not be opened. A lack of resources
 * must not be mistaken for the removal of a limit. */
static uint64_t limit_after_error(void)
{
    return errno == EMFILE || errno == ENFILE || errno == ENOMEM ? 0
                                                                 : UINT64_MAX;
}

/* Reads a limit from a cgroup file. Returns UINT64_MAX if the file is missing
 * or contains "max", and 0 if the limit cannot be read at the moment. */
static uint64_t read_limit(const char *name)
{
    FILE *file = fopen(name, "re");
    char text[64] = "";
    unsigned long long value;
    char *end;

    if (file == NULL) {
        return limit_after_error();
    }
    (void)!fgets(text, sizeof(text), file); /* On failure, text stays empty. */
    (void)fclose(file);                     /* The file was only read. */
    errno = 0;
    value = strtoull(text, &end, 10);
    return end == text || errno != 0 ? UINT64_MAX : value;
}

/* Returns the lowest limit of a cgroup and its ancestors, and overwrites path.
 * In a container, path may be the host's path and not exist. The top directory
 * is then the container's cgroup. */
static uint64_t cgroup_path_limit(const char *mount, char *path,
                                  const char *file)
{
    uint64_t max = UINT64_MAX;
    char name[PATH_SIZE * 2];

    for (;;) {
        char *slash = strrchr(path, '/');

        (void)snprintf(name, sizeof(name), "%s%s/%s", mount, path, file);
        max = min_limit(max, read_limit(name));
        if (slash == NULL) {
            return max;
        }
        *slash = '\0';
    }
}

/* Returns the memory limit for one line of /proc/self/cgroup, which looks like
 * "4:cpu,memory:/path" in cgroup v1 and "0::/path" in v2. */
static uint64_t cgroup_line_limit(const char *root, char *line)
{
    char mount[PATH_SIZE];
    char *names = strchr(line, ':');
    char *path = names == NULL ? NULL : strchr(names + 1, ':');
    bool unified;

    if (path == NULL) {
        return UINT64_MAX;
    }
    *path++ = '\0';
    unified = names[1] == '\0';
    if (!unified && strstr(names, "memory") == NULL) {
        return UINT64_MAX;
    }
    (void)snprintf(mount, sizeof(mount), "%s/sys/fs/cgroup%s", root,
                   unified ? "" : "/memory");
    return cgroup_path_limit(mount, path,
                             unified ? "memory.max" : "memory.limit_in_bytes");
}

/* Reads the lines that name this process's cgroups. Returns false and sets
 * errno on failure. */
static bool read_cgroup_list(const char *root, char list[LIST_SIZE])
{
    FILE *file;

    (void)snprintf(list, LIST_SIZE, "%s/proc/self/cgroup", root);
    file = fopen(list, "re");
    list[file == NULL ? 0 : fread(list, 1, LIST_SIZE - 1, file)] = '\0';
    if (file != NULL) {
        (void)fclose(file); /* The file was only read. */
    }
    return file != NULL;
}

static uint64_t cgroup_list_limit(const char *root, const char *list)
{
    uint64_t max = UINT64_MAX;

    while (list[0] != '\0') {
        size_t len = strcspn(list, "\n");
        char line[PATH_SIZE];

        (void)snprintf(line, sizeof(line), "%.*s", (int)len, list);
        max = min_limit(max, cgroup_line_limit(root, line));
        list += len + (list[len] == '\n');
    }
    return max;
}

uint64_t memory_cgroup_max(const char *root)
{
    char list[LIST_SIZE];

    return read_cgroup_list(root, list) ? cgroup_list_limit(root, list)
                                        : limit_after_error();
}

/* The list is read only once, because some kernels block that read while any
 * cgroup on the machine is being created or removed. */
static char own_cgroups[LIST_SIZE];

static void read_own_cgroups(void)
{
    (void)read_cgroup_list("", own_cgroups);
}

static uint64_t soft_limit(int err, const struct rlimit *limit)
{
    return err == 0 && limit->rlim_cur != RLIM_INFINITY ? limit->rlim_cur
                                                        : UINT64_MAX;
}

struct mapping_limits memory_mapping_limits(void)
{
    struct rlimit all, data;

    return (struct mapping_limits){
        .all = soft_limit(getrlimit(RLIMIT_AS, &all), &all),
        .data = soft_limit(getrlimit(RLIMIT_DATA, &data), &data)};
}

static uint64_t usable_part(uint64_t limit, uint64_t overhead)
{
    return limit - min_limit(overhead, limit / 2);
}

uint64_t memory_usable(void)
{
    static atomic_uint_least64_t last_cgroup_max = UINT64_MAX;
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    uint64_t cgroup_max;
    uint64_t max =
        (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    struct mapping_limits mapping = memory_mapping_limits();

    max = min_limit(max, usable_part(mapping.all, STACK_BYTES + CODE_BYTES));
    max = min_limit(max, usable_part(mapping.data, STACK_BYTES));
    (void)pthread_once(&once, read_own_cgroups);
    cgroup_max = cgroup_list_limit("", own_cgroups);
    if (cgroup_max != 0) {
        last_cgroup_max = cgroup_max;
    }
    return min_limit(max, last_cgroup_max);
}
