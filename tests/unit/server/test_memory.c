/* Tests of cgroup memory limits, using files that the tests create. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/clients/machine_memory.h"

static char root[64];

static void begin(void)
{
    (void)snprintf(root, sizeof(root), "/tmp/corral-memory-%.6s", "XXXXXXx");
    cr_assert_not_null(mkdtemp(root));
}

static void end(void)
{
    char command[128];

    (void)snprintf(command, sizeof(command), "rm -r %s", root);
    cr_assert_eq(system(command), 0);
}

TestSuite(server_memory, .init = begin, .fini = end);

static void put(const char *name, const char *text)
{
    char path[512];
    FILE *file;

    (void)snprintf(path, sizeof(path), "%s/%s", root, name);
    for (char *slash = path + strlen(root) + 1;
         (slash = strchr(slash, '/')) != NULL; slash++) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
    file = fopen(path, "w");
    cr_assert_not_null(file);
    (void)fputs(text, file);
    (void)fclose(file);
}

Test(server_memory, without_cgroups_there_is_no_limit)
{
    cr_assert_eq(memory_cgroup_max(root), UINT64_MAX);
    put("proc/self/cgroup", "0::/\n");
    cr_assert_eq(memory_cgroup_max(root), UINT64_MAX);
}

Test(server_memory, lowest_limit_in_the_cgroup_hierarchy_applies)
{
    put("proc/self/cgroup", "0::/system.slice/corral.service\n");
    put("sys/fs/cgroup/system.slice/corral.service/memory.max", "max\n");
    cr_assert_eq(memory_cgroup_max(root), UINT64_MAX);
    put("sys/fs/cgroup/system.slice/memory.max", "1073741824\n");
    cr_assert_eq(memory_cgroup_max(root), 1073741824);
    put("sys/fs/cgroup/system.slice/corral.service/memory.max", "536870912\n");
    cr_assert_eq(memory_cgroup_max(root), 536870912);
}

/* With cgroup v1, the path is the host's, but the mount is the container's. */
Test(server_memory, container_limit_is_read_from_the_cgroup_root)
{
    put("proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n");
    put("sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456\n");
    cr_assert_eq(memory_cgroup_max(root), 268435456);
    put("proc/self/cgroup", "0::/\n");
    put("sys/fs/cgroup/memory.max", "134217728\n");
    cr_assert_eq(memory_cgroup_max(root), 134217728);
}

Test(server_memory, usable_memory_does_not_exceed_physical_memory)
{
    uint64_t all = memory_usable();

    cr_assert_gt(all, 1 << 20);
    cr_assert_leq(all, (uint64_t)sysconf(_SC_PHYS_PAGES) *
                           (uint64_t)sysconf(_SC_PAGESIZE));
}

Test(server_memory, default_memory_limit_exceeds_the_largest_reply)
{
    cr_expect_eq(memory_limit(7, 4, 1 << 20), 7);
    cr_expect_eq(memory_limit(0, 1, 0), memory_usable());
    cr_expect_gt(memory_limit(0, UINT64_MAX, 1 << 20), 1 << 20);
}
