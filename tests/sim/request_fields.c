/* Generates the paths, values and ACLs of random requests. */
#include "tests/sim/request_fields.h"

#include <stdio.h>
#include <string.h>

#include "proto/fence.h"
#include "proto/restore_znode.h"

#define QUOTAS "/zookeeper/quota"
#define DEPTH_MAX 4
#define STAT_FIELDS 11
/* Longer than the buffers that the server keeps on the stack for paths. */
#define LONG_NAME_SIZE 300
#define ACL_ENTRIES_MAX 1000 /* the server's limit */

#define TEXT(text)                                \
    {                                             \
        (const uint8_t *)(text), sizeof(text) - 1 \
    }

const struct zk_acl gen_open_acl = {ZK_PERM_ALL,
                                    {TEXT("world"), TEXT("anyone")}};

uint64_t gen_below(struct gen_source *source, uint64_t bound)
{
    uint64_t number = 0;

    if (source->prng != NULL) {
        return prng_below(source->prng, bound);
    }
    for (uint64_t left = bound - 1; left > 0 && source->bytes.len > 0;
         left >>= 8) {
        number = number << 8 | source->bytes.ptr[0];
        source->bytes = slice_after(source->bytes, 1);
    }
    return number % bound;
}

bool gen_one_in(struct gen_source *source, uint64_t times)
{
    return gen_below(source, times) == times - 1;
}

struct slice gen_text(const char *text)
{
    return text == NULL ? (struct slice){0} : slice_from_text(text);
}

struct slice gen_join(struct request_gen *gen, struct slice a, struct slice b)
{
    uint8_t *bytes = ARENA_NEW(gen->arena, uint8_t, a.len + b.len + 1);

    if (a.len > 0) {
        memcpy(bytes, a.ptr, a.len);
    }
    if (b.len > 0) {
        memcpy(bytes + a.len, b.ptr, b.len);
    }
    return slice_make(bytes, a.len + b.len);
}

bool gen_stat(struct request_gen *gen, struct slice path, struct zk_stat *stat)
{
    *stat = (struct zk_stat){0};
    return gen->tree.stat != NULL &&
           gen->tree.stat(gen->tree.context, path, stat);
}

/* ---- Paths */

/* Returns a name with a leading slash. The names "entries" and "taken" form a
 * queue, whose locks are exempt from quotas. */
static struct slice draw_name(struct request_gen *gen)
{
    static const char *const names[] = {
        "/a",  "/a",       "/a",     "/b",          "/b",
        "/a!", "/entries", "/taken", "/\xc3\xa9 %", "/\xe2\x82\xac\"\\",
        "/..."};
    uint8_t *name;

    if (!gen_one_in(&gen->source, 64)) {
        return gen_text(GEN_PICK(gen, names));
    }
    name = ARENA_NEW(gen->arena, uint8_t, LONG_NAME_SIZE);
    memset(name, 'n', LONG_NAME_SIZE);
    name[0] = '/';
    return slice_make(name, LONG_NAME_SIZE);
}

/* Descends up to `depth` levels from GEN_ROOT, along existing znodes if the
 * generator can see the tree. */
static struct slice descend(struct request_gen *gen, uint64_t depth)
{
    struct slice path = SLICE_LITERAL(GEN_ROOT);
    struct zk_stat stat;

    for (; depth > 0; depth--) {
        if (gen->tree.stat == NULL) {
            path = gen_join(gen, path, draw_name(gen));
        } else if (gen_stat(gen, path, &stat) && stat.num_children > 0) {
            path = gen->tree.child(
                gen->tree.context, path,
                gen_below(&gen->source, (uint64_t)stat.num_children));
        }
    }
    return path;
}

struct slice gen_tree_path(struct request_gen *gen)
{
    return descend(gen, gen_below(&gen->source, DEPTH_MAX));
}

static struct slice draw_new_path(struct request_gen *gen)
{
    struct slice parent = descend(gen, gen_below(&gen->source, DEPTH_MAX - 1));

    return gen_join(gen, parent, draw_name(gen));
}

/* Returns an invalid path, or a path with a special meaning. */
static struct slice draw_odd_path(struct request_gen *gen)
{
    static const struct slice paths[] = {
        {NULL, 0},
        TEXT(""),
        TEXT("/"),
        TEXT("t"),
        TEXT("t/a"),
        TEXT("//t"),
        TEXT(GEN_ROOT "/"),
        TEXT(GEN_ROOT "//a"),
        TEXT(GEN_ROOT "/."),
        TEXT(GEN_ROOT "/../a"),
        TEXT(GEN_ROOT "/a\0b"),
        TEXT(GEN_ROOT "/\x01"),
        TEXT(GEN_ROOT "/\xff"),
        TEXT(GEN_ROOT "/\xc2\x80"),
        TEXT(GEN_ROOT "/\xee\x80\x80"),
        TEXT(GEN_ROOT "/\xf0\x9f\x98\x80"),
        TEXT("/missing/a"),
        TEXT("/zookeeper"),
        TEXT(QUOTAS),
        TEXT("/zookeeper/redactions/a"),
        TEXT(FENCES_PATH "/%2"),
        TEXT(FENCES_PATH "/%2Fzookeeper"),
    };

    if (gen->unrestricted && gen_one_in(&gen->source, 8)) {
        return SLICE_LITERAL("/zookeeper/config");
    }
    return GEN_PICK(gen, paths);
}

/* Returns the shortest prefix of the path that does not exist, or the whole
 * path. The search starts after the first `known` bytes. */
static struct slice first_missing(struct request_gen *gen, struct slice path,
                                  size_t known)
{
    struct zk_stat stat;

    for (size_t len = known + 1; len < path.len; len++) {
        struct slice prefix = slice_make(path.ptr, len);

        if (path.ptr[len] == '/' &&
            (gen->tree.stat == NULL ? gen_one_in(&gen->source, 3)
                                    : !gen_stat(gen, prefix, &stat))) {
            return prefix;
        }
    }
    return path;
}

static const char *const rule_targets[] = {GEN_ROOT, GEN_ROOT "/a",
                                           GEN_ROOT "/a/a", GEN_ROOT "/b",
                                           GEN_ROOT "/\xc3\xa9 %"};

struct slice gen_quota_path(struct request_gen *gen)
{
    static const char *const leaves[] = {
        "/zookeeper_limits", "/zookeeper_limits", "/zookeeper_stats"};
    struct slice path = gen_join(gen, SLICE_LITERAL(QUOTAS),
                                 gen_text(GEN_PICK(gen, rule_targets)));

    path = gen_join(gen, path, gen_text(GEN_PICK(gen, leaves)));
    return first_missing(gen, path, strlen(QUOTAS));
}

struct slice gen_fence_path(struct request_gen *gen)
{
    const char *target =
        gen_one_in(&gen->source, 12) ? "/" : GEN_PICK(gen, rule_targets);
    enum fence_kind kind =
        gen_one_in(&gen->source, 4) ? FENCE_TRIAL : FENCE_ENFORCED;

    return first_missing(gen,
                         fence_node_path(gen_text(target), kind, gen->arena),
                         strlen("/zookeeper"));
}

struct slice gen_read_path(struct request_gen *gen)
{
    static const char *const others[] = {
        "/", "/", "/q", "/l", "/r0", "/zookeeper/config", "corral:history"};
    uint64_t choice = gen_below(&gen->source, 32);

    if (choice < 20) {
        return gen_tree_path(gen);
    }
    if (choice < 24) {
        return draw_new_path(gen);
    }
    if (choice < 27) {
        return gen_text(GEN_PICK(gen, others));
    }
    if (choice < 29) {
        return gen_quota_path(gen);
    }
    return choice < 30 ? gen_fence_path(gen) : draw_odd_path(gen);
}

struct slice gen_create_path(struct request_gen *gen)
{
    static const char *const queue[] = {
        GEN_ROOT "/entries/a", GEN_ROOT "/taken/a", GEN_ROOT "/taken/b"};
    uint64_t choice = gen_below(&gen->source, 16);

    if (choice == 15) {
        return draw_odd_path(gen);
    }
    return first_missing(
        gen, choice == 14 ? gen_text(GEN_PICK(gen, queue)) : draw_new_path(gen),
        0);
}

struct slice gen_change_path(struct request_gen *gen)
{
    uint64_t choice = gen_below(&gen->source, 16);

    if (choice < 14) {
        return gen_tree_path(gen);
    }
    return choice == 14 ? draw_new_path(gen) : draw_odd_path(gen);
}

struct slice gen_delete_path(struct request_gen *gen)
{
    return gen->tree.stat == NULL || gen_one_in(&gen->source, 4)
               ? gen_change_path(gen)
               : descend(gen, DEPTH_MAX);
}

/* ---- Values */

struct slice gen_data(struct request_gen *gen)
{
    uint64_t choice = gen_below(&gen->source, 256);
    size_t padding = 0, len;
    char tag[48], *data;

    if (choice >= 224) {
        return choice >= 240 ? (struct slice){0} : SLICE_LITERAL("");
    }
    if (choice >= 208) {
        padding = gen_below(&gen->source, choice == 223 ? 100000 : 3000);
    }
    len = (size_t)snprintf(tag, sizeof(tag), "g%u.%llu %s", gen->author,
                           (unsigned long long)++gen->values,
                           choice % 2 == 0 ? GEN_NEEDLE : "");
    data = ARENA_NEW(gen->arena, char, padding + len);
    memset(data, 'x', padding);
    memcpy(data + padding, tag, len);
    return slice_make(data, padding + len);
}

struct slice gen_limits(struct request_gen *gen)
{
    static const char *const counts[] = {"countHardLimit=", "countHardLimit=+",
                                         "count=", "countHardLimit=-", "x="};
    static const char *const sizes[] = {
        ",byteHardLimit=", ";byteHardLimit=", ",bytes=", ",byteHardLimit=x"};
    static const char *const ends[] = {"", "", "=", "99999999999999999999",
                                       ",countHardLimit="};
    const char *count_key = GEN_PICK(gen, counts);
    const char *size_key = GEN_PICK(gen, sizes), *end = GEN_PICK(gen, ends);
    unsigned count = (unsigned)gen_below(&gen->source, 40);
    unsigned size = 16U << gen_below(&gen->source, 13);
    char text[128];

    (void)snprintf(text, sizeof(text), "%s%u%s%u%s", count_key, count, size_key,
                   size, end);
    return arena_copy(gen->arena, slice_from_text(text));
}

int32_t gen_version(struct request_gen *gen, int32_t current)
{
    static const int32_t wrong[] = {1, 7, -2, INT32_MAX, INT32_MIN};
    uint64_t choice = gen_below(&gen->source, 16);

    if (choice < 15) {
        return choice < 10 ? -1 : current;
    }
    return GEN_PICK(gen, wrong);
}

/* The changes to the fields of a stat, with one bit for each field. */
struct variation {
    uint64_t ignored, wrong;
};

/* Varies the next field. A wrong value is too low, so that it cannot be the
 * zxid that the request itself gets. */
static int64_t vary(struct variation *variation, int64_t value)
{
    if ((variation->wrong & 1) != 0) {
        value -= value == 0 ? 2 : 1;
    } else if ((variation->ignored & 1) != 0) {
        value = -1;
    }
    variation->wrong >>= 1;
    variation->ignored >>= 1;
    return value;
}

void gen_vary_stat(struct request_gen *gen, struct zk_stat *stat)
{
    uint64_t field = UINT64_C(1) << gen_below(&gen->source, STAT_FIELDS);
    const struct variation variations[] = {
        {0},
        {0},
        {.wrong = field},
        {.ignored = ~field},
        {.ignored = gen_below(&gen->source, 1U << STAT_FIELDS)}};
    struct variation v = GEN_PICK(gen, variations);

    stat->czxid = (uint64_t)vary(&v, (int64_t)stat->czxid);
    stat->mzxid = (uint64_t)vary(&v, (int64_t)stat->mzxid);
    stat->pzxid = (uint64_t)vary(&v, (int64_t)stat->pzxid);
    stat->ephemeral_owner = (uint64_t)vary(&v, (int64_t)stat->ephemeral_owner);
    stat->ctime = vary(&v, stat->ctime);
    stat->mtime = vary(&v, stat->mtime);
    stat->version = (int32_t)vary(&v, stat->version);
    stat->cversion = (int32_t)vary(&v, stat->cversion);
    stat->aversion = (int32_t)vary(&v, stat->aversion);
    stat->data_length = (int32_t)vary(&v, stat->data_length);
    stat->num_children = (int32_t)vary(&v, stat->num_children);
}

/* ---- ACLs */

static struct zk_acl draw_entry(struct request_gen *gen)
{
    static const struct zk_id common[] = {
        {TEXT("world"), TEXT("anyone")},
        {TEXT("digest"), TEXT(GEN_ALICE_ID)},
        {TEXT("digest"), TEXT(GEN_BOB_ID)},
        {TEXT("ip"), TEXT("10.0.0.1")},
        {TEXT("ip"), TEXT("10.0.0.2/31")},
        {TEXT("ip"), TEXT("10.0.0.0/28")},
        {TEXT("auth"), TEXT("")},
    };
    /* These IDs are invalid, match no client, or need an optional scheme. */
    static const struct zk_id rare[] = {
        {TEXT("sasl"), TEXT(GEN_SASL_ID)},
        {TEXT("sasl"), TEXT(GEN_SASL_ID)},
        {TEXT("sasl"), TEXT("zk/host@REALM")},
        {TEXT("sasl"), TEXT("a/b/c@REALM")},
        {TEXT("sasl"), TEXT("a@REALM/b")},
        {TEXT("x509"), TEXT("CN=a\\,b\\41+OU=\"x, \\\"y\"; O = #0c0141")},
        {TEXT("x509"), TEXT("OID.2.5.4.3=a, 1.2.3=b,DC=")},
        {TEXT("x509"), TEXT("invalid")},
        {TEXT("x509"), TEXT("invalid=a")},
        {TEXT("x509"), TEXT("CN=\"invalid")},
        {TEXT("x509"), TEXT("CN=#invalid")},
        {TEXT("x509"), TEXT("CN=invalid\\")},
        {TEXT("x509"), TEXT("1..2=invalid")},
        {TEXT("digest"), TEXT("a:b:")},
        {TEXT("digest"), TEXT("a:")},
        {TEXT("digest"), TEXT("a:b:c")},
        {TEXT("digest"), {NULL, 0}},
        {TEXT("ip"), TEXT("fe80::/10")},
        {TEXT("ip"), TEXT("10.0.0.1/33")},
        {TEXT("ip"), TEXT("host")},
        {TEXT("world"), TEXT("everyone")},
        {TEXT("super"), TEXT("")},
        {{NULL, 0}, {NULL, 0}},
    };
    struct zk_acl entry = {.perms = ZK_PERM_ALL};

    if (gen_one_in(&gen->source, 2)) {
        entry.perms = (int32_t)gen_below(&gen->source, 64);
    } else if (gen_one_in(&gen->source, 8)) {
        /* An eighth of these entries count as temporary. */
        entry.perms = ZK_PERM_UNFINISHED | (int32_t)gen_below(&gen->source, 16);
    }
    entry.id = gen_one_in(&gen->source, 8) ? GEN_PICK(gen, rare)
                                           : GEN_PICK(gen, common);
    return entry;
}

/* Returns an ACL whose length is near the limit or long enough to be indexed.
 * Some of its entries are duplicates. */
static const struct zk_acl *draw_long_acl(struct request_gen *gen,
                                          size_t *count)
{
    struct zk_acl *acl;

    *count = gen_one_in(&gen->source, 16)
                 ? ACL_ENTRIES_MAX + gen_below(&gen->source, 2)
                 : 8 + gen_below(&gen->source, 60);
    acl = ARENA_NEW(gen->arena, struct zk_acl, *count);
    for (size_t i = 0; i < *count; i++) {
        bool ip = i % 4 == 0;
        char id[32];

        (void)snprintf(id, sizeof(id), ip ? "10.1.%zu.0/24" : "other%zu:hash",
                       i % (ip ? 48 : 900));
        acl[i] = (struct zk_acl){ZK_PERM_ALL,
                                 {gen_text(ip ? "ip" : "digest"),
                                  arena_copy(gen->arena, gen_text(id))}};
    }
    for (int i = 0; i < 4; i++) {
        size_t at = gen_below(&gen->source, *count);

        acl[at] = draw_entry(gen);
    }
    return acl;
}

/* Returns true if the znode's ACL affects clients outside GEN_ROOT. */
static bool is_shared(struct slice path)
{
    return slice_equal_text(path, "/zookeeper") ||
           slice_starts_with(path, SLICE_LITERAL(QUOTAS)) ||
           slice_equal_text(path, FENCES_PATH "/%2F");
}

const struct zk_acl *gen_acl(struct request_gen *gen, struct slice path,
                             size_t *count)
{
    /* This ACL of the root must not make Alice an administrator. */
    static const struct zk_acl owned_root[] = {
        {ZK_PERM_ALL & ~ZK_PERM_ADMIN, {TEXT("world"), TEXT("anyone")}},
        {ZK_PERM_ALL, {TEXT("digest"), TEXT(GEN_ALICE_ID)}}};
    uint64_t choice = gen_below(&gen->source, 64);
    struct zk_acl *acl;

    *count = 1;
    if (slice_equal_text(path, FENCES_PATH) && choice < 60) {
        return &fence_parent_acl;
    }
    if (choice < (slice_starts_with(path, gen_text(FENCES_PATH)) ? 4U : 32U) ||
        (is_shared(path) && !gen->unrestricted)) {
        return &gen_open_acl;
    }
    if (slice_equal_text(path, "/") && (!gen->unrestricted || choice < 48)) {
        *count = 2;
        return owned_root;
    }
    if (choice == 63) {
        *count = 0;
        return gen_one_in(&gen->source, 2) ? NULL : &gen_open_acl;
    }
    if (choice >= 59) {
        return draw_long_acl(gen, count);
    }
    *count = 1 + gen_below(&gen->source, 5);
    acl = ARENA_NEW(gen->arena, struct zk_acl, *count);
    for (size_t i = 0; i < *count; i++) {
        acl[i] =
            i > 0 && gen_one_in(&gen->source, 8) ? acl[0] : draw_entry(gen);
    }
    return acl;
}
