/* Tests which sets of ZooKeeper servers 'corral migrate' accepts as a quorum.
 */
#include <criterion/criterion.h>

#include <string.h>

#include "tools/corral/migrate/migrate.h"

#define THREE "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
#define FIVE THREE "server.4=d:1:2\nserver.5=e:1:2\n"

static struct zookeeper_host hosts[5];
static struct migration migration;

static void teardown(void)
{
    migration_free_configs(&migration);
}

TestSuite(migrate_quorum, .fini = teardown);

static void add(const char *text, bool committed)
{
    migration_add_config(&migration, slice_from_text(text), committed);
}

/* Lists the servers whose IDs are the given digits, and tests that set. */
static bool is_quorum(const char *ids)
{
    migration.hosts = hosts;
    migration.hosts_count = strlen(ids);
    for (size_t i = 0; i < migration.hosts_count; i++) {
        hosts[i].id = ids[i] - '0';
    }
    cr_assert(migration_knows_voters(&migration));
    return migration_is_host_quorum(&migration, LISTED);
}

Test(migrate_quorum, unlisted_voters_count)
{
    add(FIVE, true);
    add(FIVE "version=0", true);
    cr_expect(is_quorum("135"));
    cr_expect_not(is_quorum("12"));
    cr_expect_eq(migration_unlisted_voter(&migration, 0)->id, 3);
    cr_expect_eq(migration_unlisted_voter(&migration, 2)->id, 5);
    cr_expect_null(migration_unlisted_voter(&migration, 3));
}

Test(migrate_quorum, observers_and_removed_servers_do_not_count)
{
    add(THREE "server.4=d:1:2:observer;0.0.0.0:2181\n", true);
    cr_expect(is_quorum("12"));
    cr_expect_not(is_quorum("145"));
    cr_expect_eq(migration_count_hosts(&migration, LISTED), 1);
}

Test(migrate_quorum, a_quorum_needs_most_of_the_weight)
{
    add("weight.1=3\ngroup.1=1:2:3\n" THREE, true);
    cr_expect(is_quorum("1"));
    cr_expect_not(is_quorum("23"));
}

Test(migrate_quorum, a_quorum_needs_most_of_the_groups_that_have_weight)
{
    add(FIVE "server.6=f:1:2\ngroup.1=1:2:3\ngroup.2=4\ngroup.3=5\ngroup.4=6\n"
             "weight.6=0\n",
        true);
    cr_expect(is_quorum("45"));
    cr_expect(is_quorum("124"));
    cr_expect_not(is_quorum("1236"));
    cr_expect_not(is_quorum("146"));
}

Test(migrate_quorum, weights_without_groups_have_no_effect)
{
    add(THREE "weight.1=3\n", true);
    cr_expect_not(is_quorum("1"));
}

Test(migrate_quorum, both_configurations_count_until_the_new_one_commits)
{
    static const char next[] =
        "server.3=c:1:2\nserver.4=d:1:2\nserver.5=e:1:2\nversion=10000000a";

    add(next, false);
    cr_expect_not(migration_knows_voters(&migration));
    add(THREE "version=100000000", true);
    cr_expect_not(is_quorum("12"));
    cr_expect_not(is_quorum("45"));
    cr_expect(is_quorum("234"));
    add(next, true);
    cr_expect(is_quorum("45"));
}

Test(migrate_quorum, differing_static_configurations_all_count)
{
    add(THREE "version=100000000", true);
    add(FIVE, true);
    cr_expect_not(is_quorum("12"));
    cr_expect_not(is_quorum("345"));
    cr_expect(is_quorum("123"));
}

Test(migrate_quorum, all_spellings_of_a_property_are_accepted)
{
    add(" server.1 = a\\:1\\:2 \r\nserver.2:[::1]:1:2:participant;2181\r\n"
        "server.3 c:1:2|d:1:2;;2281\r\nserver.1000=e:1:2\r\n#server.9=f:1:2",
        true);
    cr_expect(is_quorum("123"));
    cr_expect_not(is_quorum("12"));
}

Test(migrate_quorum, an_invalid_line_prevents_every_quorum)
{
    add(THREE "group.1=1:2:x\n", true);
    cr_expect_not(is_quorum("123"));
}

Test(migrate_quorum, a_file_without_servers_is_not_a_configuration)
{
    add("dataDir=/data\nversion=5\n", true);
    cr_expect_not(migration_knows_voters(&migration));
}
