/* Fuzzes the parsers of the text that clients send inside requests or store in
 * znodes. */
#include <fnmatch.h>
#include <inttypes.h>

#include "admin/members.h"
#include "base/parse.h"
#include "client-lib/quota_text.h"
#include "client-lib/recipes/lock/claim_queue.h"
#include "proto/address.h"
#include "proto/fence.h"
#include "proto/find.h"
#include "proto/members_text.h"
#include "proto/quota_limits.h"
#include "proto/redaction.h"
#include "tests/fuzz/parsers/targets.h"
#include "znode/x500.h"

/* ---- A membership must survive a round trip as text and as a log record. */

static void check_same_members(const struct member_list *a,
                               const struct member_list *b)
{
    CHECK(a->count == b->count);
    for (size_t i = 0; i < a->count; i++) {
        const struct member *x = &a->items[i], *y = &b->items[i];

        CHECK(x->id == y->id && x->weight == y->weight && x->group == y->group);
        CHECK(slice_equal(x->address, y->address));
    }
}

static void check_members(const struct member_list *list, zxid_t version,
                          struct arena *arena)
{
    struct buf text = {0}, record = {0};
    struct members again;
    size_t voters = 0;

    for (size_t i = 0; i < list->count; i++) {
        CHECK(i == 0 || list->items[i - 1].id < list->items[i].id);
        voters += list->items[i].weight > 0;
    }
    members_text_print(list, version, &text);
    CHECK(members_text_parse(buf_bytes(&text), arena, &again.now) == NULL);
    check_same_members(list, &again.now);
    CHECK(members_text_version(buf_bytes(&text)) == version);
    CHECK(members_count_voters(buf_text(&text)) ==
          (members_have_groups(list) ? 0 : voters));
    if (voters > 0 && list->count <= MEMBERS_RECORD_MAX) {
        members_encode(&(struct members){.now = *list}, &record);
        CHECK(members_decode(buf_bytes(&record), arena, &again) == 0);
        check_same_members(list, &again.now);
    }
    buf_deinit(&text);
    buf_deinit(&record);
}

static void run_reconfig(struct slice input)
{
    struct arena *arena = arena_create(8192);
    char *text = text_copy(input);
    struct member_list list;
    struct member member;
    struct buf out = {0};

    if (members_text_parse(input, arena, &list) == NULL) {
        check_members(&list, members_text_version(input), arena);
        CHECK(list.count > 1 || members_find_unreachable(&list) == NULL);
        CHECK(list.count != 1 || !members_address_conflicts(list.items, &list));
    }
    if (members_text_parse_server(input, arena, &member) == NULL) {
        members_text_set_role(&member, member.weight > 0, arena);
        check_members(&(struct member_list){&member, 1}, 1, arena);
    }
    (void)members_text_replace_local_host(input, 1, "a.example", &out);
    buf_clear(&out);
    (void)members_client_addresses(text, "a:2181", input.len % 2 == 0, &out);
    CHECK(out.len > 0);
    (void)members_find_server_id(text, "a:2181");
    (void)members_contain_address(text, "a:2181");
    CHECK(members_text_to_list(text) != NULL || strchr(text, '\n') == NULL);
    buf_deinit(&out);
    mem_free(text);
    arena_destroy(arena);
}

const struct fuzz_target fuzz_reconfig = {
    .run = run_reconfig,
    .texts = FUZZ_TEXTS(
        "3=a.group.example:2888:3888:observer;[::1]:2181",
        "server.1=0.0.0.0:1:2;2181\nserver.0=[::2]:1:2:participant;a:2181\n"
        "version=10000001f",
        "server.1=[::observer]:1:2,server.2=b:1:2;[::observer]:2181",
        "server.3=ab:11:2,weight.3=0",
        "server.1=a:1:2,server.2=b:1:2,group.7=1:2,weight.2=0,# c")};

/* ---- Addresses must survive a round trip, and match bit by bit. */

static bool starts_with_prefix(const struct address_prefix *address,
                               const struct address_prefix *prefix)
{
    for (unsigned i = 0; i < prefix->bits; i++) {
        if (((address->bytes[i / 8] ^ prefix->bytes[i / 8]) & 0x80 >> i % 8) !=
            0) {
            return false;
        }
    }
    return address->v4 == prefix->v4;
}

static void run_address(struct slice input)
{
    struct address_prefix prefix, address, again;
    bool has_prefix = address_prefix_parse(parse_field(&input, '|'), &prefix);
    char text[ADDRESS_TEXT_MAX];

    CHECK(!has_prefix || prefix.bits <= 128);
    if (!address_parse(input, &address)) {
        return;
    }
    CHECK(address.bits == 128);
    CHECK(address_parse(address_format(&address, text), &again));
    CHECK(memcmp(address.bytes, again.bytes, 16) == 0);
    CHECK(address.v4 == again.v4);
    CHECK(address_host_is_local(text) == address_is_local(address.bytes));
    CHECK(!has_prefix || address_matches(&address, &prefix) ==
                             starts_with_prefix(&address, &prefix));
}

const struct fuzz_target fuzz_address = {
    .run = run_address,
    .texts = FUZZ_TEXTS("10.1.0.0/15|10.0.3.4", "fe80::/10|fe80::1%eth0",
                        "::ffff:127.0.0.0/104|::ffff:127.0.0.1")};

/* ---- Valid X.500 names can be joined, and any value can be escaped. */

static bool is_valid_with_suffix(struct slice name, const char *separator,
                                 struct slice suffix)
{
    struct buf text = {0};
    bool valid;

    buf_append(&text, name);
    buf_append_text(&text, separator);
    buf_append(&text, suffix);
    valid = x500_is_valid(buf_bytes(&text));
    buf_deinit(&text);
    return valid;
}

static void run_x500(struct slice input)
{
    struct slice first = parse_field(&input, '|');
    struct buf escaped = {0};

    if (x500_is_valid(first) && first.len > 0) {
        CHECK(is_valid_with_suffix(first, ",", input) ==
              (x500_is_valid(input) && input.len > 0));
        CHECK(!is_valid_with_suffix(first, "+CN=", SLICE_LITERAL("\"")));
    }
    buf_append_text(&escaped, "CN=");
    for (size_t i = 0; i < min_size(input.len, 16); i++) {
        buf_printf(&escaped, "\\%02x", input.ptr[i]);
    }
    CHECK(x500_is_valid(buf_bytes(&escaped)));
    buf_deinit(&escaped);
}

const struct fuzz_target fuzz_x500 = {
    .run = run_x500,
    .texts = FUZZ_TEXTS("CN=bob, o=\"A, B\" +OU=a\\,\\c3|OID.2.5.4=#04ff",
                        "1.2=x;emailAddress=|DC=a")};

/* ---- A quota that the tools read and write back must keep its limits. */

static bool is_same_limit(int64_t a, int64_t b)
{
    return a == b || (a < 0 && b < 0);
}

static void check_same_quota(struct slice text, const struct quota *quota)
{
    struct quota_limits limits;

    quota_limits_parse(text, &limits);
    CHECK(is_same_limit(limits.count_soft, quota->count));
    CHECK(is_same_limit(limits.bytes_soft, quota->bytes));
    CHECK(is_same_limit(limits.count_hard, quota->hard_count));
    CHECK(is_same_limit(limits.bytes_hard, quota->hard_bytes));
}

static void run_quota(struct slice input)
{
    struct buf text = {0};
    struct quota quota;

    quota_parse(input, &quota);
    check_same_quota(input, &quota);
    quota_format(&quota, &text);
    check_same_quota(buf_bytes(&text), &quota);
    buf_deinit(&text);
}

const struct fuzz_target fuzz_quota = {
    .run = run_quota,
    .texts = FUZZ_TEXTS("count=1,bytes=-1=;byteHardLimit=5;countHardLimit=+7",
                        "bytes=9223372036854775807,count=12,count=3")};

/* ---- The patterns of find must match like fnmatch(). */

/* Returns true if the pattern and the name are ASCII, and POSIX specifies the
 * pattern's meaning without reference to character classes. */
static bool is_comparable_with_fnmatch(const char *pattern, const char *name)
{
    const char *set = strrchr(pattern, '[');
    size_t len = strlen(pattern);

    for (size_t i = 0; i < len + strlen(name); i++) {
        if ((uint8_t)(i < len ? pattern[i] : name[i - len]) >= 0x80) {
            return false;
        }
    }
    if (set == NULL) {
        return len == 0 || pattern[len - 1] != '\\';
    }
    set += set[1] == '!' || set[1] == '^' ? 2 : 1;
    return *set != '\0' && strchr(set + 1, ']') != NULL &&
           strstr(pattern, "\\]") == NULL && pattern[len - 1] != '\\' &&
           strstr(pattern, "[:") == NULL && strstr(pattern, "[.") == NULL &&
           strstr(pattern, "[=") == NULL;
}

static void run_glob(char *pattern)
{
    const char *name = fuzz_split(pattern);
    struct buf literal = {0};
    bool matches;

    if (strlen(pattern) > FIND_PATTERN_MAX || strlen(name) > FIND_NAME_MAX) {
        return;
    }
    matches =
        find_glob_matches(slice_from_text(pattern), slice_from_text(name));
    CHECK(!is_comparable_with_fnmatch(pattern, name) ||
          matches == (fnmatch(pattern, name, 0) == 0));
    for (const char *at = name; *at != '\0'; at++) {
        buf_append_text(&literal, strchr("*?[\\", *at) != NULL ? "\\" : "");
        buf_append(&literal, slice_make(at, 1));
    }
    CHECK(find_glob_matches(buf_bytes(&literal), slice_from_text(name)));
    buf_deinit(&literal);
}

const struct fuzz_target fuzz_glob = {
    .run_text = run_glob,
    .texts = FUZZ_TEXTS("*a?\\**[!0-9x]|bbaa*12z", "[]a-]*[^b]|]-c",
                        "?[\xc3\xa0-\xc3\xbf][|\xe2\x82\xac\xc3\xa9[")};

/* ---- Subtree ACLs, redactions and locks encode their fields in names. */

static void check_fence_name(struct slice name, struct arena *arena)
{
    enum fence_kind kind;
    struct slice path;

    if (fence_name_parse(name, arena, &path, &kind)) {
        /* Two znodes must never define the same subtree ACL. */
        CHECK(slice_equal(slice_after(fence_node_path(path, kind, arena),
                                      strlen(FENCES_PATH "/")),
                          name));
    }
}

static void check_redaction(struct slice id, struct arena *arena)
{
    const struct zk_acl acl[REDACTION_ACL_COUNT] = {
        redaction_parent_acl[0],
        redaction_parent_acl[1],
        {ZK_PERM_READ, {SLICE_LITERAL("digest"), id}}};
    struct redaction first, again;

    if (redaction_decode(acl, REDACTION_ACL_COUNT, &first)) {
        CHECK(redaction_decode(redaction_encode(&first, arena),
                               REDACTION_ACL_COUNT, &again));
        CHECK(slice_equal(first.path, again.path));
        CHECK(first.zxid == again.zxid && first.subtree == again.subtree);
    }
}

static void check_lock_name(const char *name)
{
    struct lock_queue_entry entry = lock_queue_parse_name(name);
    char *digits = text_printf("%09" PRIdMAX, imaxabs(entry.number));

    /* Numbers of 19 digits may exceed the range, and are then reduced. */
    CHECK(entry.role == LOCK_ROLE_NONE || strlen(name) >= 19 + 5 ||
          slice_ends_with(slice_from_text(name), slice_from_text(digits)));
    mem_free(digits);
}

static void run_znode_name(char *text)
{
    struct arena *arena = arena_create(2048);

    /* A znode name cannot contain a slash. */
    if (strchr(text, '/') == NULL) {
        check_fence_name(slice_from_text(text), arena);
    }
    check_redaction(slice_from_text(text), arena);
    check_lock_name(text);
    arena_destroy(arena);
}

const struct fuzz_target fuzz_znode_name = {
    .run_text = run_znode_name,
    .texts = FUZZ_TEXTS("try:%2Fa%25%2Fb", "redaction:s,0000000100000002,/a/b",
                        "a__lock__0000000012", "lock--000000001")};
