/* Tests of cgroup memory limits, using files that the tests create. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/config/config.h"
#include "server/config/machine_memory.h"
#include "server/config/memory.h"
#include "server/loop/memory_monitor.h"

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

Test(server_memory, a_lack_of_descriptors_does_not_remove_the_limit)
{
    struct rlimit old;
    uint64_t max;

    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &old), 0);
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, old.rlim_max}),
                 0);
    max = memory_cgroup_max("");
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &old), 0);
    cr_assert_eq(max, 0);
}

Test(server_memory, usable_memory_does_not_exceed_physical_memory)
{
    uint64_t all = memory_usable();

    cr_assert_gt(all, 1 << 20);
    cr_assert_leq(all, (uint64_t)sysconf(_SC_PHYS_PAGES) *
                           (uint64_t)sysconf(_SC_PAGESIZE));
}

#define MIB (UINT64_C(1) << 20)

Test(server_memory, default_memory_limit_exceeds_the_largest_reply)
{
    struct config config = {.memory_max = 32 * MIB, .reply_size_max = 65 * MIB};

    cr_expect_gt(memory_budget_get(&config).clients, 65 * MIB);
    cr_expect_gt(memory_budget_get(&config).http, 65 * MIB);
}

Test(server_memory, keys_override_their_shares)
{
    struct config config = {.tree_memory_max = 5,
                            .client_memory_max = 6,
                            .http_memory_max = 7,
                            .replay_bytes_given = true};
    struct memory_budget budget = memory_budget_get(&config);

    cr_expect_eq(budget.total, memory_usable());
    cr_expect_eq(budget.tree, 5);
    cr_expect_eq(budget.clients, 6);
    cr_expect_eq(budget.clients_min, 6);
    cr_expect_eq(budget.http, 7);
    cr_expect_eq(budget.replay, 0);
}

Test(server_memory, a_full_tree_can_be_restored_without_memory_pressure)
{
    for (uint64_t total = 64 * MIB; total < MIB * MIB; total += total / 3) {
        struct config config = {.memory_max = total};
        struct memory_budget budget = memory_budget_get(&config);

        cr_expect_geq(budget.tree, total / 2);
        cr_expect_geq(budget.restore, budget.tree + budget.writes);
        cr_expect_lt(budget.restore, total - budget.margin);
    }
}

static struct memory_monitor monitor;

static void set_budget(uint64_t total_mib, uint64_t tree_mib)
{
    struct config config = {.memory_max = total_mib * MIB,
                            .tree_memory_max = tree_mib * MIB};

    monitor = (struct memory_monitor){.budget = memory_budget_get(&config)};
}

/* Reports a measurement, and returns true if the tree may then grow. */
static bool may_grow(uint64_t tree_mib, uint64_t used_mib)
{
    monitor.used = used_mib * MIB;
    memory_monitor_derive_limits(
        &monitor, &(struct memory_counts){.tree_bytes = tree_mib * MIB});
    return monitor.tree_max == 0 || tree_mib * MIB < monitor.tree_max;
}

Test(server_memory, deleted_znodes_can_be_replaced_unless_the_process_grows)
{
    set_budget(128, 0);
    cr_assert(may_grow(49, 103));
    cr_assert_not(may_grow(50, 108));
    cr_assert(may_grow(30, 111), "the deletions have freed no page");
    cr_assert(may_grow(40, 111));
    cr_assert_not(may_grow(43, 114));
    cr_assert(may_grow(40, 114));
    cr_assert_not(may_grow(30, 117), "half of the margin must stay free");
    cr_assert(may_grow(30, 114));
    cr_assert(may_grow(60, 100));
}

Test(server_memory, mild_pressure_waits_for_the_result_of_a_trim)
{
    set_budget(128, 0);
    monitor.trim.phase = HEAP_COLLECTING;
    cr_assert(may_grow(50, 108));
    cr_assert_not(may_grow(50, 112));
    cr_assert_not(may_grow(50, 108));
}

Test(server_memory, a_partly_loaded_tree_does_not_determine_the_limit)
{
    set_budget(128, 0);
    cr_assert_not(may_grow(30, 108));
    memory_monitor_derive_limits(
        &monitor,
        &(struct memory_counts){.tree_bytes = 60 * MIB, .catching_up = true});
    cr_assert_not(may_grow(60, 108));
    cr_assert(may_grow(58, 108));
}

Test(server_memory, exempt_writes_cannot_use_up_the_margin)
{
    uint64_t tree = 8000, used = 16001;

    set_budget(16384, 0);
    do {
        cr_assert_not(may_grow(++tree, ++used));
    } while (tree * MIB < monitor.tree_max / 8 * 9);
    cr_assert_gt(tree, 8010);
    cr_assert_lt(used, 16384 - 100);
}

Test(server_memory, a_raised_tree_limit_can_be_reached)
{
    set_budget(4096, 3896);
    cr_assert(may_grow(3895, 3950));
}

Test(server_memory, connections_may_use_only_memory_that_is_free)
{
    set_budget(512, 0);
    cr_assert(may_grow(10, 30));
    cr_assert_gt(monitor.connections_max, 350 * MIB);
    cr_assert(may_grow(10, 400), "the heap is fragmented");
    cr_assert_lt(monitor.connections_max, 50 * MIB);
}
