/* Tests of ACLs. */
#include <criterion/criterion.h>

#include "leader.h"

#include "base/mem.h"
#include "base/prng.h"
#include "znode/acl.h"
#include "znode/acl_index.h"

static const struct acl_author nobody;

static bool allows(struct zk_acl acl, enum zk_perm perm, struct zk_auth auth)
{
    return acl_allows(&acl, 1, perm, &auth, 1);
}

static bool ip_allows(const char *id, const char *address)
{
    return allows(make_acl(ZK_PERM_ALL, "ip", id), ZK_PERM_READ,
                  make_auth("ip", address));
}

static enum zk_code fix_with(unsigned schemes, const char *scheme,
                             const char *id)
{
    const struct acl_author author = {.schemes = schemes};
    struct arena *arena = arena_create(1024);
    struct zk_acl acl = make_acl(ZK_PERM_ALL, scheme, id);
    const struct zk_acl *fixed;
    size_t count;
    enum zk_code code =
        acl_validate_and_normalize(&acl, 1, &author, arena, &fixed, &count);

    arena_destroy(arena);
    return code;
}

static enum zk_code fix_one(const char *scheme, const char *id)
{
    return fix_with(0, scheme, id);
}

Test(znode_acl, empty_acl_allows_everything)
{
    cr_assert(acl_allows(NULL, 0, ZK_PERM_ADMIN, NULL, 0));
}

Test(znode_acl, world_anyone_grants_only_the_listed_permissions)
{
    struct zk_acl read_all = make_acl(ZK_PERM_READ, "world", "anyone");

    cr_assert(acl_allows(&read_all, 1, ZK_PERM_READ, NULL, 0));
    cr_assert_not(acl_allows(&read_all, 1, ZK_PERM_WRITE, NULL, 0));
    read_all = make_acl(ZK_PERM_READ, "world", "everyone");
    cr_assert_not(acl_allows(&read_all, 1, ZK_PERM_READ, NULL, 0));
}

Test(znode_acl, scheme_and_id_must_match_exactly)
{
    struct zk_acl acl = make_acl(ZK_PERM_ALL, "digest", "u:hash");

    cr_assert(allows(acl, ZK_PERM_WRITE, make_auth("digest", "u:hash")));
    cr_assert_not(allows(acl, ZK_PERM_WRITE, make_auth("digest", "u:has")));
    cr_assert_not(allows(acl, ZK_PERM_WRITE, make_auth("ip", "u:hash")));
}

Test(znode_acl, superuser_bypasses_the_acl)
{
    struct zk_acl acl = make_acl(0, "digest", "u:hash");

    cr_assert(allows(acl, ZK_PERM_ADMIN, make_auth("super", "")));
}

Test(znode_acl, any_matching_entry_can_grant_a_permission)
{
    struct zk_acl acl[] = {make_acl(ZK_PERM_READ, "world", "anyone"),
                           make_acl(ZK_PERM_WRITE, "digest", "u:h")};
    struct zk_auth auth = make_auth("digest", "u:h");

    cr_assert(acl_allows(acl, 2, ZK_PERM_WRITE, &auth, 1));
    cr_assert_not(acl_allows(acl, 2, ZK_PERM_ADMIN, &auth, 1));
}

Test(znode_acl, ip_entries_match_addresses_by_network_prefix)
{
    cr_assert(ip_allows("10.0.0.1", "10.0.0.1"));
    cr_assert_not(ip_allows("10.0.0.1", "10.0.0.2"));
    cr_assert(ip_allows("10.0.0.0/8", "10.9.9.9"));
    cr_assert_not(ip_allows("10.0.0.0/8", "11.0.0.0"));
    cr_assert(ip_allows("10.128.0.0/9", "10.129.1.1"));
    cr_assert_not(ip_allows("10.128.0.0/9", "10.127.1.1"));
    cr_assert(ip_allows("0.0.0.0/0", "1.2.3.4"));
    cr_assert(ip_allows("fe80::/10", "fe80::1"));
    cr_assert_not(ip_allows("fe80::/10", "2001:db8::1"));
    cr_assert_not(ip_allows("::/0", "1.2.3.4"));
    cr_assert_not(ip_allows("0.0.0.0/0", "2001:db8::1"));
    cr_assert(ip_allows("10.0.0.0/8", "::ffff:10.1.1.1"));
    cr_assert(ip_allows("::ffff:10.0.0.0/104", "10.1.1.1"));
}

Test(znode_acl, unused_auth_ids_take_no_memory_in_the_normalized_acl)
{
    struct zk_auth auth[100];
    const struct acl_author author = {auth, 100, 0};
    const struct zk_acl acl[] = {make_acl(ZK_PERM_ALL, "digest", "a:1"),
                                 make_acl(ZK_PERM_ALL, "auth", "")};
    struct arena *arena = arena_create(1024);
    const struct zk_acl *fixed;
    size_t count;

    for (size_t i = 0; i < author.auth_count; i++) {
        auth[i] = make_auth("x509", "CN=a");
    }
    cr_assert_eq(
        acl_validate_and_normalize(acl, 2, &author, arena, &fixed, &count),
        ZK_OK);
    cr_assert_eq(count, 2);
    cr_assert_lt(arena_used(arena), 10 * sizeof(struct zk_acl));
    arena_destroy(arena);
}

Test(znode_acl, empty_acl_or_invalid_id_is_rejected_by_validation)
{
    struct arena *arena = arena_create(1024);
    const struct zk_acl *fixed;
    size_t count;

    cr_assert_eq(
        acl_validate_and_normalize(NULL, 0, &nobody, arena, &fixed, &count),
        ZK_INVALID_ACL);
    arena_destroy(arena);
    cr_assert_eq(fix_one("world", "anyone"), ZK_OK);
    cr_assert_eq(fix_one("world", "other"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("world", NULL), ZK_INVALID_ACL);
    cr_assert_eq(fix_one(NULL, "anyone"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("", ""), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("sasl", "a"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("super", "a"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("auth", ""), ZK_INVALID_ACL);
}

Test(znode_acl, digest_id_needs_two_parts_by_java_split_rules)
{
    cr_assert_eq(fix_one("digest", "u:h"), ZK_OK);
    cr_assert_eq(fix_one("digest", ":h"), ZK_OK);
    cr_assert_eq(fix_one("digest", "u:h:"), ZK_OK);
    cr_assert_eq(fix_one("digest", "u:"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("digest", "u"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("digest", ":"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("digest", ""), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("digest", NULL), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("digest", "a:b:c"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("digest", "a::c"), ZK_INVALID_ACL);
}

/* The valid IDs are those that ZooKeeper's KerberosName accepts. */
Test(znode_acl, sasl_id_must_be_a_valid_kerberos_principal)
{
    static const char *const good[] = {"bob", "bob@A", "svc/host@A", "a/b/c",
                                       "",    "@A",    "bob@",       "/h@A"};
    static const char *const bad[] = {"a/b/c@A", "a@B@C", "a@B/c", NULL};

    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        cr_expect_eq(fix_with(ACL_SASL, "sasl", good[i]), ZK_OK, "%s", good[i]);
        cr_expect_eq(fix_one("sasl", good[i]), ZK_INVALID_ACL);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        cr_expect_eq(fix_with(ACL_SASL, "sasl", bad[i]), ZK_INVALID_ACL);
    }
}

/* The valid IDs are those that Java's X500Principal accepts. The check exists
 * to catch typing errors. */
Test(znode_acl, x509_id_must_be_a_valid_distinguished_name)
{
    static const char *const good[] = {
        "CN=bob",
        "CN=bob,O=Acme\\, Inc.,C=DE",
        "OU=b+CN=a+UID=u1,DC=example",
        "cn = bob; o=\"a,b\"",
        "1.2.840.113549.1.9.1=#16056140622e63",
        "OID.2.5.4.3=a\\00\\20",
        "CN=\\ \\#a\\=b=",
        "CN=",
        "",
    };
    static const char *const bad[] = {
        "bob",       "FOO=bob", "CN=bob,",      "CN=a+",  "=a",
        "CN=a<b",    "CN=a\\",  "CN=a\\x",      "CN=\"a", "CN=\"a\"b",
        "CN=#012",   "CN=#",    "2=a",          "2..5=a", "CN",
        "CN=a,,O=b", ",CN=a",   "spiffe://a/b", NULL,
    };

    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        cr_expect_eq(fix_with(ACL_X509, "x509", good[i]), ZK_OK, "%s", good[i]);
        cr_expect_eq(fix_one("x509", good[i]), ZK_INVALID_ACL);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        cr_expect_eq(fix_with(ACL_X509, "x509", bad[i]), ZK_INVALID_ACL, "%s",
                     bad[i]);
    }
    cr_expect_eq(fix_with(ACL_X509 | ACL_X509_ANY, "x509", "spiffe://a/b"),
                 ZK_OK);
}

Test(znode_acl, sasl_user_super_matches_every_sasl_entry)
{
    struct zk_auth super = make_auth("sasl", "super");

    cr_assert(
        allows(make_acl(ZK_PERM_READ, "sasl", "bob"), ZK_PERM_READ, super));
    cr_assert_not(
        allows(make_acl(ZK_PERM_READ, "sasl", "bob"), ZK_PERM_WRITE, super));
    cr_assert_not(
        allows(make_acl(ZK_PERM_ALL, "digest", "a:b"), ZK_PERM_READ, super));
    cr_assert_not(allows(make_acl(ZK_PERM_READ, "sasl", "bob"), ZK_PERM_READ,
                         make_auth("digest", "super")));
}

Test(znode_acl, ip_id_must_be_an_address_with_an_optional_prefix_length)
{
    cr_assert_eq(fix_one("ip", "10.0.0.1"), ZK_OK);
    cr_assert_eq(fix_one("ip", "10.0.0.1/32"), ZK_OK);
    cr_assert_eq(fix_one("ip", "10.0.0.1/0"), ZK_OK);
    cr_assert_eq(fix_one("ip", "fe80::1/128"), ZK_OK);
    cr_assert_eq(fix_one("ip", "10.0.0.1/33"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("ip", "fe80::1/129"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("ip", "10.0.0.1/"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("ip", "10.0.0.1/-1"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("ip", "10.0.0.1/8/8"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("ip", "10.0.0"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("ip", "host"), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("ip", ""), ZK_INVALID_ACL);
    cr_assert_eq(fix_one("ip", NULL), ZK_INVALID_ACL);
}

Test(znode_acl, auth_scheme_expands_to_the_authenticated_ids)
{
    struct arena *arena = arena_create(1024);
    struct zk_auth auth[] = {
        make_auth("ip", "10.0.0.1"), make_auth("digest", "a:1"),
        make_auth("super", ""),      make_auth("digest", "b:1"),
        make_auth("x509", "CN=a"),   make_auth("x509", "CN=\\00a")};
    const struct acl_author users = {auth, 4, 0}, address = {auth, 1, 0},
                            certified = {auth + 3, 3, 0};
    struct zk_acl acl[] = {make_acl(ZK_PERM_READ, "auth", "ignored"),
                           make_acl(ZK_PERM_ALL, "world", "anyone")};
    const struct zk_acl *fixed;
    size_t count;

    cr_assert_eq(
        acl_validate_and_normalize(acl, 2, &users, arena, &fixed, &count),
        ZK_OK);
    cr_assert_eq(count, 3);
    cr_assert(slice_equal(fixed[0].id.id, text("a:1")));
    cr_assert_eq(fixed[0].perms, ZK_PERM_READ);
    cr_assert(slice_equal(fixed[1].id.id, text("b:1")));
    cr_assert(slice_equal(fixed[2].id.id, text("anyone")));
    cr_assert_eq(
        acl_validate_and_normalize(acl, 1, &address, arena, &fixed, &count),
        ZK_INVALID_ACL);
    cr_assert_eq(
        acl_validate_and_normalize(acl, 1, &certified, arena, &fixed, &count),
        ZK_OK);
    cr_assert_eq(count, 2);
    cr_assert(slice_equal(fixed[1].id.id, text("CN=a")));
    arena_destroy(arena);
}

Test(znode_acl, duplicate_entries_are_removed_keeping_the_first)
{
    struct arena *arena = arena_create(1024);
    struct zk_acl acl[] = {
        make_acl(1, "digest", "a:1"), make_acl(2, "digest", "a:1"),
        make_acl(1, "digest", "a:1"), make_acl(1, "digest", "b:1")};
    const struct zk_acl *fixed;
    size_t count;

    cr_assert_eq(
        acl_validate_and_normalize(acl, 4, &nobody, arena, &fixed, &count),
        ZK_OK);
    cr_assert_eq(count, 3);
    cr_assert_eq(fixed[1].perms, 2);
    cr_assert(slice_equal(fixed[2].id.id, text("b:1")));
    arena_destroy(arena);
}

Test(znode_acl, acl_is_limited_to_1000_entries)
{
    struct arena *arena = arena_create(1024);
    struct zk_acl *acl = MEM_ARRAY(struct zk_acl, 1001);
    struct zk_auth auth[] = {make_auth("digest", "a:1"),
                             make_auth("digest", "b:1")};
    const struct acl_author users = {auth, 2, 0};
    const struct zk_acl *fixed;
    size_t count;

    for (int i = 0; i <= 1000; i++) {
        acl[i] = make_acl(i, "digest", "a:1");
    }
    cr_assert_eq(
        acl_validate_and_normalize(acl, 1000, &nobody, arena, &fixed, &count),
        ZK_OK);
    cr_assert_eq(count, 1000);
    cr_assert_eq(
        acl_validate_and_normalize(acl, 1001, &nobody, arena, &fixed, &count),
        ZK_INVALID_ACL);
    for (int i = 0; i <= 1000; i++) {
        acl[i] = make_acl(i, "auth", "");
    }
    cr_assert_eq(
        acl_validate_and_normalize(acl, 500, &users, arena, &fixed, &count),
        ZK_OK);
    cr_assert_eq(count, 1000);
    cr_assert_eq(
        acl_validate_and_normalize(acl, 501, &users, arena, &fixed, &count),
        ZK_INVALID_ACL);
    mem_free(acl);
    arena_destroy(arena);
}

Test(znode_acl, masking_an_acl_hides_only_the_hashes_of_digest_entries)
{
    struct arena *arena = arena_create(1024);
    struct zk_acl acl[] = {make_acl(1, "digest", "user:hash"),
                           make_acl(2, "world", "anyone"),
                           make_acl(4, "ip", "fe80::1")};
    const struct zk_acl *masked = acl_mask_digests(acl, 3, arena);

    cr_assert(slice_equal(masked[0].id.id, text("user:x")));
    cr_assert_eq(masked[0].perms, 1);
    cr_assert(slice_equal(masked[1].id.id, text("anyone")));
    cr_assert(slice_equal(masked[2].id.id, text("fe80::1")));
    arena_destroy(arena);
}

Test(znode_acl, indexed_check_agrees_with_the_linear_check)
{
    static const char *const ids[][2] = {
        {"world", "anyone"},   {"world", "other"},
        {"digest", "a:same="}, {"digest", "long-name:same-suffix="},
        {"digest", ""},        {"digest", "else-name:same-suffix="},
        {"sasl", "a:same="},   {"sasl", "super"},
        {"sasl", "bob"},       {"x509", "CN=bob"},
        {"ip", "10.0.0.1"},    {"ip", "10.0.0.0/8"},
        {"ip", "10.1.2.3"},    {"ip", "::/0"},
        {"ip", "fe80::1"},     {"ip", "malformed"},
    };
    enum { IDS = sizeof(ids) / sizeof(ids[0]) };
    struct budget budget = {0};
    struct prng prng;

    prng_init(&prng, 1);
    for (int round = 0; round < 20000; round++) {
        size_t count = 1 + prng_below(&prng, 8);
        size_t auth_count = prng_below(&prng, 4);
        struct zk_acl acl[8];
        struct zk_auth auth[3];
        struct acl_index *index;

        for (size_t i = 0; i < count; i++) {
            const char *const *id = ids[prng_below(&prng, IDS)];

            acl[i] = make_acl((int32_t)prng_below(&prng, 80) - 8, id[0], id[1]);
        }
        for (size_t i = 0; i < auth_count; i++) {
            const char *const *id = ids[prng_below(&prng, IDS)];

            auth[i] = make_auth(id[0], id[1]);
            auth[i].super = prng_below(&prng, 50) == 0;
        }
        index = acl_index_create(acl, count);
        for (enum zk_perm perm = 1; perm <= ZK_PERM_ALL; perm++) {
            if (acl_index_allows(index, perm, auth, auth_count, &budget) !=
                acl_allows(acl, count, perm, auth, auth_count)) {
                cr_assert_fail("round %d, permissions %d", round, (int)perm);
            }
        }
        mem_free(index);
    }
}
