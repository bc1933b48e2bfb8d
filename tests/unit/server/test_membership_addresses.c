/* Tests of the rules that choose the addresses of the members. */
#include <string.h>

#include "base/array_size.h"
#include "membership_rig.h"
#include "server/membership/addresses.h"

static struct world w;
static struct address_trust trust;
static struct address_evidence evidence;
static bool changed; /* the result of the last choose() */

static void tear_down(void)
{
    addresses_trust_deinit(&trust);
    world_deinit(&w);
}

TestSuite(membership_addresses, .fini = tear_down);

/* Starts a server with the record of the ensemble "a1 a2 a3". */
static void start(const char *configured, const char *known, bool is_static,
                  unsigned facts)
{
    if (w.arena != NULL) {
        tear_down();
    }
    world_init(&w, configured);
    world_store(&w, "a1 a2 a3", is_static);
    w.facts.known = world_list(&w, known);
    (void)world_decide(&w, facts);
    addresses_trust_init(&trust, 3, &w.record, w.stored.zxid, w.plan.relocation,
                         true);
    evidence = (struct address_evidence){.record = w.record,
                                         .zxid = w.stored.zxid,
                                         .configured = w.facts.configured};
}

static void receive(const char *recorded, zxid_t zxid)
{
    evidence.record.now = world_list(&w, recorded);
    evidence.zxid = zxid;
}

/* Returns the first letter of the chosen hosts of servers 1 to 3, or "-". */
static const char *choose(void)
{
    static char hosts[4];
    struct member_addresses table = {.count = 3};

    for (size_t i = 0; i < table.count; i++) {
        const struct member *member = members_find(&evidence.record.now, i + 1);

        table.members[i] = (struct inspect_member){
            .id = i + 1,
            .is_static = evidence.record.is_static,
            .address = member != NULL ? member->address : (struct slice){0}};
    }
    addresses_choose(&table, &w.membership,
                     addresses_trust_update(&trust, &evidence));
    for (size_t i = 0; i < table.count; i++) {
        hosts[i] = *(table.lines[i].host != NULL ? table.lines[i].host : "-");
    }
    changed = table.changed;
    addresses_deinit(&table);
    return hosts;
}

static struct server_line line_at(const char *host)
{
    return (struct server_line){
        .host = (char *)arena_copy(w.arena, slice_make(host, 2)).ptr,
        .quorum_port = 2888,
        .election_port = 3888};
}

/* Returns the next digit of a number in a mixed radix. */
static unsigned digit(unsigned *number, unsigned radix)
{
    unsigned value = *number % radix;

    *number /= radix;
    return value;
}

/* Checks one combination, and returns false if there are no more. In all of
 * them, zoo.cfg has moved this server to host b. */
static bool check_copy(unsigned number)
{
    static const char *const configs[] = {"b3",       "b1 b3",    "b2 b3",
                                          "b1 b2 b3", "a1 b3",    "a2 b3",
                                          "a1 b2 b3", "b1 a2 b3", "a1 a2 b3"};
    static const char *const knowns[] = {"", "a1 a2 a3", "c1 c2 c3"};
    static const char *const records[] = {"a1 a2 a3", "a1 a2 c3", "a1 a2",
                                          "a1 a2 w3", "a1 a2 u3"};
    static const char *const hosts[] = {NULL, "a", "b"};
    unsigned rest = number;
    const char *configured = configs[digit(&rest, ARRAY_SIZE(configs))];
    const char *known = knowns[digit(&rest, ARRAY_SIZE(knowns))];
    const char *recorded = records[digit(&rest, ARRAY_SIZE(records))];
    bool confirmed = strchr(configured, 'a') != NULL;
    bool is_static = digit(&rest, 2) == 1;
    const char *called = hosts[digit(&rest, 3)];
    struct server_line announced[2];

    /* A standalone server is refused, or ignores the record. */
    start(is_static && strlen(configured) == 2 ? "b1 b3" : configured, known,
          is_static, 0);
    receive(recorded, 99 + digit(&rest, 3));
    evidence.caught_up = digit(&rest, 2) == 1;
    evidence.called_host = slice_from_text(called != NULL ? called : "");
    confirmed |= called == hosts[1];
    for (size_t i = 0; i < ARRAY_SIZE(announced); i++) {
        const char *host = hosts[digit(&rest, 3)];

        if (host != NULL) {
            announced[i] = line_at(host);
            evidence.announced[i] = &announced[i];
            confirmed |= host == hosts[1];
        }
    }
    /* The first choice must not make the record trusted for the second. */
    for (int i = 0; i < 2; i++) {
        if (strchr(choose(), 'a') != NULL && !confirmed) {
            cr_assert_fail("combination %u uses a recorded address", number);
        }
    }
    return rest == 0;
}

Test(membership_addresses, a_copy_uses_no_unconfirmed_recorded_address)
{
    unsigned count = 0;

    while (check_copy(count)) {
        count++;
    }
    cr_expect_eq(count, 9 * 3 * 5 * 2 * 3 * 3 * 2 * 3 * 3);
}

Test(membership_addresses, a_dynamic_record_overrides_zoo_cfg)
{
    start("b1 a3", "", false, 0);
    cr_expect_str_eq(choose(), "aaa");
    cr_expect(changed);
    receive("c1 c2 c3", 101);
    cr_expect_str_eq(choose(), "ccc");
    receive("u2 u3", 102);
    cr_expect_str_eq(choose(), "bua");
}

Test(membership_addresses, a_static_record_only_completes_zoo_cfg)
{
    start("b1 a3", "", true, 0);
    cr_expect_str_eq(choose(), "baa");
    cr_expect_not(changed);
    receive("a1 w2 a3", 101);
    cr_expect_str_eq(choose(), "b-a");
}

Test(membership_addresses, a_moved_server_keeps_its_line_until_a_command)
{
    start("a1 b3", "a1 a2 a3", false, 0);
    evidence.caught_up = true;
    cr_expect_str_eq(choose(), "a-b");
    receive("a1 a2 b3", 101);
    cr_expect_str_eq(choose(), "aab");
    receive("c1 c2 c3", 102);
    cr_expect_str_eq(choose(), "ccc");
    start("a1 b3", "", true, 0);
    cr_expect_str_eq(choose(), "a-b");
    evidence.record.is_static = false;
    cr_expect_str_eq(choose(), "aaa");
}

Test(membership_addresses, a_peer_confirms_the_record_of_an_empty_server)
{
    struct server_line announced;

    start("b1 b3", "", false, 0);
    addresses_trust_deinit(&trust);
    addresses_trust_init(&trust, 3, &(struct members){0}, 0, RELOCATION_NONE,
                         false);
    cr_expect(addresses_trust_update(&trust, &(struct address_evidence){0}));
    cr_expect_str_eq(choose(), "b-b");
    announced = line_at("a");
    evidence.announced[1] = &announced;
    cr_expect_str_eq(choose(), "aaa");
    /* Only a server that has caught up also trusts the later records. */
    receive("c1 c2 c3", 101);
    cr_expect_str_eq(choose(), "b-b");
    cr_expect(trust.is_new);
    evidence.caught_up = true;
    cr_expect_str_eq(choose(), "b-b");
    cr_expect_not(trust.is_new);
}

Test(membership_addresses, an_address_without_a_host_confirms_nothing)
{
    static const struct member no_addresses[] = {{.id = 2}, {.id = 3}};
    struct server_line announced;

    start("b1 b3", "", false, 0);
    announced = line_at("a");
    announced.host = (char *)arena_copy(w.arena, slice_make("0.0.0.0", 8)).ptr;
    evidence.announced[0] = &announced;
    receive("w1 a2 c3", 101);
    cr_expect_str_eq(choose(), "b-b");
    evidence.record.now = (struct member_list){no_addresses, 2};
    cr_expect_str_eq(choose(), "b-b");
    /* Such a record is of no use even if it is trusted. */
    start("a1 a3", "", false, 0);
    evidence.record.now = (struct member_list){no_addresses, 2};
    cr_expect_str_eq(choose(), "a-a");
    evidence.record.now = (struct member_list){
        &(struct member){.id = 1, .address = SLICE_LITERAL("c")}, 1};
    cr_expect_str_eq(choose(), "a-a");
}

Test(membership_addresses, only_a_trusted_record_is_saved)
{
    start("a1 a2 a3", "", false, 0);
    cr_expect(addresses_may_save(&trust, &evidence.record, 90, 90));
    cr_expect(addresses_may_save(&trust, &evidence.record, 110, 100));
    cr_expect_not(addresses_may_save(&trust, &evidence.record, 110, 90));
    receive("a1 a2", 110);
    cr_expect(addresses_may_save(&trust, &evidence.record, 110, 110));
    receive("a1 a2 u3", 110);
    cr_expect_not(addresses_may_save(&trust, &evidence.record, 110, 110));
}

Test(membership_addresses, a_server_with_data_accepts_only_a_configured_address)
{
    struct server_line a, b;

    start("a3", "", false, 0);
    a = line_at("a");
    b = line_at("b");
    cr_expect(addresses_may_use_announced(&a, &a, false));
    cr_expect_not(addresses_may_use_announced(&a, &b, false));
    cr_expect_not(addresses_may_use_announced(&a, NULL, false));
    cr_expect(addresses_may_use_announced(&a, &b, true));
    cr_expect_not(addresses_may_use_announced(NULL, &b, true));
}

Test(membership_addresses, the_members_of_a_stopped_server)
{
    struct member_list list;

    start("b1 b3", "", false, 0);
    list = addresses_for_quorum_check(&w.facts.configured, &w.record, false,
                                      w.arena);
    cr_expect_eq(list.items, w.record.now.items);
    list = addresses_for_quorum_check(&w.facts.configured, &w.record, true,
                                      w.arena);
    cr_assert_eq(list.count, 3);
    cr_expect_eq(list.items[0].address.ptr[0], 'b');
    cr_expect_eq(list.items[1].address.ptr[0], 'u');
    w.record.old = world_list(&w, "c3 c4");
    list = addresses_for_recovery(&w.record, w.arena);
    cr_assert_eq(list.count, 4);
    cr_expect_eq(list.items[2].address.ptr[0], 'a');
    cr_expect_eq(list.items[3].address.ptr[0], 'c');
}
