/* Checks and normalizes ACLs. */
#include "znode/acl.h"

#include "base/check.h"
#include "base/hash.h"
#include "proto/address.h"
#include "znode/x500.h"

/* The maximum number of entries in an ACL. The length is limited because each
 * permission check may read the entire list. ZooKeeper limits it only by the
 * frame size. */
#define ENTRIES_MAX ((size_t)1000)
/* Approximate size of a stored entry without its scheme and id. */
#define ENTRY_OVERHEAD 8
/* The cost model of a permission check: comparing COMPARED_BYTES_PER_UNIT bytes
 * costs one unit of the work budget, and each comparison counts as
 * COMPARISON_BYTES additional bytes. */
#define COMPARED_BYTES_PER_UNIT 4096
#define COMPARISON_BYTES 256

static bool is_scheme(struct slice scheme, const char *name)
{
    return slice_equal(scheme, slice_from_text(name));
}

bool acl_is_sasl_super(const struct zk_auth *auth)
{
    return is_scheme(auth->id, "super") && is_scheme(auth->scheme, "sasl");
}

static bool ip_matches(struct slice id, const struct zk_auth *auth,
                       size_t auth_count)
{
    struct address_prefix prefix, address;

    if (!address_prefix_parse(id, &prefix)) {
        return false;
    }
    for (size_t i = 0; i < auth_count; i++) {
        if (is_scheme(auth[i].scheme, "ip") &&
            address_parse(auth[i].id, &address) &&
            address_matches(&address, &prefix)) {
            return true;
        }
    }
    return false;
}

bool acl_id_is_world(const struct zk_id *id)
{
    return is_scheme(id->scheme, "world") && is_scheme(id->id, "anyone");
}

static bool id_matches_auth(const struct zk_id *id, const struct zk_auth *auth,
                            size_t auth_count)
{
    if (acl_id_is_world(id)) {
        return true;
    }
    if (is_scheme(id->scheme, "ip")) {
        return ip_matches(id->id, auth, auth_count);
    }
    for (size_t i = 0; i < auth_count; i++) {
        if (slice_equal(auth[i].scheme, id->scheme) &&
            (slice_equal(auth[i].id, id->id) || acl_is_sasl_super(&auth[i]))) {
            return true;
        }
    }
    return false;
}

bool acl_auth_is_superuser(const struct zk_auth *auth, size_t auth_count)
{
    for (size_t i = 0; i < auth_count; i++) {
        if (auth[i].super) {
            return true;
        }
    }
    return false;
}

const struct zk_auth acl_anybody[ACL_ANYBODY_COUNT] = {
    {.scheme = {(const uint8_t *)"ip", 2},
     .id = {(const uint8_t *)"0.0.0.0", 7}},
    {.scheme = {(const uint8_t *)"ip", 2}, .id = {(const uint8_t *)"::", 2}},
};

bool acl_auth_is_listed(struct slice names, const struct zk_auth *auth,
                        size_t auth_count)
{
    while (names.len > 0) {
        const uint8_t *colon = memchr(names.ptr, ':', names.len);
        const uint8_t *end = memchr(names.ptr, '\n', names.len);
        struct zk_id id;

        CHECK(colon != NULL && end != NULL && colon < end);
        id.scheme = slice_make(names.ptr, (size_t)(colon - names.ptr));
        id.id = slice_make(colon + 1, (size_t)(end - colon) - 1);
        if (id_matches_auth(&id, auth, auth_count)) {
            return true;
        }
        names = slice_after(names, (size_t)(end - names.ptr) + 1);
    }
    return acl_auth_is_superuser(auth, auth_count);
}

bool acl_allows(const struct zk_acl *acl, size_t count, enum zk_perm perm,
                const struct zk_auth *auth, size_t auth_count)
{
    uint32_t required = (uint32_t)perm;

    if (count == 0) {
        return true;
    }
    for (size_t i = 0; i < count; i++) {
        if (((uint32_t)acl[i].perms & required) == required &&
            id_matches_auth(&acl[i].id, auth, auth_count)) {
            return true;
        }
    }
    return acl_auth_is_superuser(auth, auth_count);
}

size_t acl_stored_bytes(const struct zk_acl *acl, size_t count)
{
    size_t bytes = 0;

    if (count == 1 && acl_id_is_world(&acl[0].id)) {
        return 0;
    }
    for (size_t i = 0; i < count; i++) {
        bytes += ENTRY_OVERHEAD + acl[i].id.scheme.len + acl[i].id.id.len;
    }
    return bytes;
}

uint64_t acl_check_cost(size_t count, size_t stored_bytes, size_t auth_count)
{
    return (uint64_t)auth_count * (count * COMPARISON_BYTES + stored_bytes) /
           COMPARED_BYTES_PER_UNIT;
}

/* Returns true if a digest ID has exactly two colon-separated parts. Like
 * Java's id.split(":"), this ignores trailing empty parts, so "a:b:" is valid
 * and "a:" is not. */
static bool digest_id_is_valid(struct slice id)
{
    const uint8_t *colon;

    while (id.len > 0 && id.ptr[id.len - 1] == ':') {
        id.len--;
    }
    colon = id.len == 0 ? NULL : memchr(id.ptr, ':', id.len);
    if (colon == NULL) {
        return false;
    }
    id = slice_after(id, (size_t)(colon - id.ptr) + 1);
    return memchr(id.ptr, ':', id.len) == NULL;
}

/* Returns true if the ID has the form user[/host]@REALM or contains no "@".
 * ZooKeeper's KerberosName applies the same rule. */
static bool principal_is_valid(struct slice id)
{
    const uint8_t *at = id.len == 0 ? NULL : memchr(id.ptr, '@', id.len);
    size_t slashes = 0;

    if (at == NULL) {
        return !slice_is_absent(id);
    }
    for (const uint8_t *c = id.ptr; c < at; c++) {
        slashes += *c == '/' ? 1 : 0;
    }
    for (const uint8_t *c = at + 1; c < id.ptr + id.len; c++) {
        if (*c == '/' || *c == '@') {
            return false;
        }
    }
    return slashes <= 1;
}

/* Returns true if the ID may appear in an ACL, given the enabled optional
 * schemes. The scheme "super" is never valid in an ACL. */
static bool id_is_valid(const struct zk_id *id, unsigned schemes)
{
    struct address_prefix prefix;

    if (acl_id_is_world(id)) {
        return true;
    }
    if (is_scheme(id->scheme, "digest")) {
        return digest_id_is_valid(id->id);
    }
    if (is_scheme(id->scheme, "sasl")) {
        return (schemes & ACL_SASL) != 0 && principal_is_valid(id->id);
    }
    if (is_scheme(id->scheme, "x509")) {
        return (schemes & ACL_X509) != 0 &&
               ((schemes & ACL_X509_ANY) != 0 || x500_is_valid(id->id));
    }
    return is_scheme(id->scheme, "ip") && address_prefix_parse(id->id, &prefix);
}

static bool acl_equal(const struct zk_acl *a, const struct zk_acl *b)
{
    return a->perms == b->perms && slice_equal(a->id.scheme, b->id.scheme) &&
           slice_equal(a->id.id, b->id.id);
}

/* Copies the ACL to `to`, keeping only the first of any equal entries, and
 * returns the number of entries copied. A client may send many entries, so
 * duplicates are found with an open-addressing hash table that is at most half
 * full. */
static size_t copy_without_duplicates(const struct zk_acl *acl, size_t count,
                                      struct zk_acl *to, struct arena *arena)
{
    size_t slots = 4, made = 0;
    /* Each slot holds an index into `to` plus 1, or 0 if the slot is free. */
    uint16_t *table;
    /* The hashes of the entries in `to`. */
    uint64_t *hashes = ARENA_NEW(arena, uint64_t, count);

    while (slots < count * 2) {
        slots *= 2;
    }
    table = ARENA_NEW(arena, uint16_t, slots);
    memset(table, 0, slots * sizeof(*table));
    for (size_t i = 0; i < count; i++) {
        uint64_t seed = hash_bytes((uint32_t)acl[i].perms, acl[i].id.scheme);
        uint64_t hash = hash_bytes(seed, acl[i].id.id);
        size_t at = hash & (slots - 1);

        while (table[at] != 0 && (hashes[table[at] - 1] != hash ||
                                  !acl_equal(&to[table[at] - 1], &acl[i]))) {
            at = (at + 1) & (slots - 1);
        }
        if (table[at] == 0) {
            hashes[made] = hash;
            to[made++] = acl[i];
            table[at] = (uint16_t)made;
        }
    }
    return made;
}

/* Expands an "auth" entry into one entry for each authenticated ID of the
 * connection, except its address and "super". Only the first x509 ID is used,
 * because the other IDs of a certificate may be shared with other subjects.
 * Returns the number of entries written, or 0 if there are no such IDs or they
 * do not fit. If `to` is NULL, only counts the entries. */
static size_t expand_auth(int32_t perms, const struct zk_auth *auth,
                          size_t auth_count, struct zk_acl *to, size_t capacity)
{
    size_t made = 0;
    bool certified = false;

    for (size_t i = 0; i < auth_count; i++) {
        bool certificate = is_scheme(auth[i].scheme, "x509");

        if (is_scheme(auth[i].scheme, "ip") ||
            is_scheme(auth[i].scheme, "super") || (certificate && certified)) {
            continue;
        }
        certified |= certificate;
        if (made == capacity) {
            return 0;
        }
        if (to != NULL) {
            to[made] = (struct zk_acl){perms, {auth[i].scheme, auth[i].id}};
        }
        made++;
    }
    return made;
}

/* Returns the number of entries after the expansion of "auth" entries, up to
 * ENTRIES_MAX. The number must be exact, because a multi keeps the ACLs of all
 * operations in memory and only the entries count toward the multi's size
 * limit. */
static size_t count_expanded(const struct zk_acl *acl, size_t count,
                             const struct acl_author *author)
{
    size_t auths = 0, ids = 0;

    for (size_t i = 0; i < count; i++) {
        auths += is_scheme(acl[i].id.scheme, "auth");
    }
    if (auths > 0) {
        ids = expand_auth(0, author->auth, author->auth_count, NULL, SIZE_MAX);
    }
    return min_size(count - auths + auths * ids, ENTRIES_MAX);
}

enum zk_code acl_validate_and_normalize(const struct zk_acl *acl, size_t count,
                                        const struct acl_author *author,
                                        struct arena *arena,
                                        const struct zk_acl **fixed,
                                        size_t *fixed_count)
{
    size_t auth_count = author->auth_count;
    struct zk_acl *unique, *list;
    size_t made = 0, unique_count, capacity;

    if (count == 0 || count > ENTRIES_MAX) {
        return ZK_INVALID_ACL;
    }
    if (count == 1 && acl_id_is_world(&acl[0].id)) {
        /* Fast path: nearly every request has a single world:anyone entry,
         * which needs no normalization. */
        *fixed = acl;
        *fixed_count = 1;
        return ZK_OK;
    }
    unique = ARENA_NEW(arena, struct zk_acl, count);
    unique_count = copy_without_duplicates(acl, count, unique, arena);
    capacity = count_expanded(unique, unique_count, author);
    list = ARENA_NEW(arena, struct zk_acl, capacity);
    for (size_t i = 0; i < unique_count; i++) {
        size_t added = 1;

        if (is_scheme(unique[i].id.scheme, "auth")) {
            added = expand_auth(unique[i].perms, author->auth, auth_count,
                                list + made, capacity - made);
        } else if (made < capacity &&
                   id_is_valid(&unique[i].id, author->schemes)) {
            list[made] = unique[i];
        } else {
            added = 0;
        }
        if (added == 0) {
            return ZK_INVALID_ACL;
        }
        made += added;
    }
    *fixed = list;
    *fixed_count = made;
    return ZK_OK;
}

const struct zk_acl *acl_mask_digests(const struct zk_acl *acl, size_t count,
                                      struct arena *arena)
{
    struct zk_acl *masked = ARENA_NEW(arena, struct zk_acl, count);

    for (size_t i = 0; i < count; i++) {
        struct slice id = acl[i].id.id;
        const uint8_t *colon = id.len == 0 ? NULL : memchr(id.ptr, ':', id.len);

        masked[i] = acl[i];
        if (colon != NULL && is_scheme(acl[i].id.scheme, "digest")) {
            size_t user_len = (size_t)(colon - id.ptr);
            uint8_t *text = ARENA_NEW(arena, uint8_t, user_len + 2);

            memcpy(text, id.ptr, user_len);
            text[user_len] = ':';
            text[user_len + 1] = 'x';
            masked[i].id.id = slice_make(text, user_len + 2);
        }
    }
    return masked;
}
