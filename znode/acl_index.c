/* Builds and searches the index of an ACL. */
#include "znode/acl_index.h"

#include <stdlib.h>

#include "base/mem.h"
#include "proto/address.h"
#include "znode/acl.h"

#define COMPARISONS_PER_UNIT 16

/* One entry of an ACL must grant all of the permissions that a request needs.
 * The permissions of several entries for one id therefore cannot be combined
 * with OR. Instead, bit N of a grant set is set if some entry has all of the
 * permissions in the mask N. */
typedef uint32_t grant_set;

struct named_grant {
    uint64_t suffix; /* the last 8 bytes of the ID, for fast comparisons */
    const struct zk_id *id;
    grant_set grants;
};

struct address_grant {
    struct address_prefix prefix;
    grant_set grants;
};

struct acl_index {
    grant_set anyone; /* the grants of world:anyone */
    /* The grants of all sasl entries, which apply to the SASL superuser. */
    grant_set any_sasl;
    /* points into this allocation, after names[] */
    struct address_grant *addresses;
    size_t addresses_count;
    size_t names_count;
    struct named_grant names[]; /* sorted, without duplicates */
};

static grant_set grant_set_from_perms(int32_t perms)
{
    grant_set grants = 0;

    for (uint32_t mask = 0; mask <= ZK_PERM_ALL; mask++) {
        if (((uint32_t)perms & mask) == mask) {
            grants |= UINT32_C(1) << mask;
        }
    }
    return grants;
}

/* Returns the last bytes of an ID. Digest IDs end with a hash, so these bytes
 * decide most comparisons. */
static uint64_t id_suffix(struct slice id)
{
    uint64_t suffix = 0;
    size_t len = min_size(id.len, sizeof(suffix));

    if (len > 0) {
        memcpy(&suffix, id.ptr + id.len - len, len);
    }
    return suffix;
}

static int compare_names(const void *left, const void *right)
{
    const struct named_grant *a = left, *b = right;
    int order;

    if (a->suffix != b->suffix) {
        return a->suffix < b->suffix ? -1 : 1;
    }
    order = slice_compare(a->id->id, b->id->id);
    return order != 0 ? order : slice_compare(a->id->scheme, b->id->scheme);
}

static void sort_names(struct acl_index *index)
{
    struct named_grant *names = index->names;
    size_t kept = 0;

    qsort(names, index->names_count, sizeof(*names), compare_names);
    for (size_t i = 0; i < index->names_count; i++) {
        if (kept > 0 && compare_names(&names[kept - 1], &names[i]) == 0) {
            names[kept - 1].grants |= names[i].grants;
        } else {
            names[kept++] = names[i];
        }
    }
    index->names_count = kept;
}

static bool is_ip_scheme(struct slice scheme)
{
    return slice_equal(scheme, SLICE_LITERAL("ip"));
}

static void add_entry(struct acl_index *index, const struct zk_acl *entry)
{
    const struct zk_id *id = &entry->id;
    grant_set grants = grant_set_from_perms(entry->perms);
    struct address_prefix prefix;

    if (acl_id_is_world(id)) {
        index->anyone |= grants;
    } else if (!is_ip_scheme(id->scheme)) {
        index->names[index->names_count++] =
            (struct named_grant){id_suffix(id->id), id, grants};
        if (slice_equal(id->scheme, SLICE_LITERAL("sasl"))) {
            index->any_sasl |= grants;
        }
    } else if (address_prefix_parse(id->id, &prefix)) {
        index->addresses[index->addresses_count++] =
            (struct address_grant){prefix, grants};
    }
}

struct acl_index *acl_index_create(const struct zk_acl *acl, size_t count)
{
    struct acl_index *index;
    size_t addresses = 0;

    for (size_t i = 0; i < count; i++) {
        addresses += is_ip_scheme(acl[i].id.scheme);
    }
    index = mem_zalloc(sizeof(*index) +
                       (count - addresses) * sizeof(struct named_grant) +
                       addresses * sizeof(struct address_grant));
    index->addresses = (void *)&index->names[count - addresses];
    for (size_t i = 0; i < count; i++) {
        add_entry(index, &acl[i]);
    }
    sort_names(index);
    return index;
}

static grant_set grants_for_address(const struct acl_index *index,
                                    struct slice text, struct budget *budget)
{
    struct address_prefix address;
    grant_set grants = 0;

    if (index->addresses_count == 0 || !address_parse(text, &address)) {
        return 0;
    }
    for (size_t i = 0; i < index->addresses_count; i++) {
        if (address_matches(&address, &index->addresses[i].prefix)) {
            grants |= index->addresses[i].grants;
        }
    }
    budget_charge(budget, index->addresses_count / COMPARISONS_PER_UNIT);
    return grants;
}

static grant_set grants_for_name(const struct acl_index *index,
                                 const struct zk_auth *auth,
                                 struct budget *budget)
{
    struct zk_id id = {auth->scheme, auth->id};
    struct named_grant key = {id_suffix(id.id), &id, 0};
    const struct named_grant *found = bsearch(
        &key, index->names, index->names_count, sizeof(key), compare_names);

    budget_charge_bytes(budget, id.id.len);
    return (found != NULL ? found->grants : 0) |
           (acl_is_sasl_super(auth) ? index->any_sasl : 0);
}

bool acl_index_allows(const struct acl_index *index, enum zk_perm perm,
                      const struct zk_auth *auth, size_t auth_count,
                      struct budget *budget)
{
    grant_set wanted = UINT32_C(1) << ((uint32_t)perm & ZK_PERM_ALL);

    if ((index->anyone & wanted) != 0) {
        return true;
    }
    budget_charge(budget, auth_count / 4);
    for (size_t i = 0; i < auth_count; i++) {
        grant_set grants = is_ip_scheme(auth[i].scheme)
                               ? grants_for_address(index, auth[i].id, budget)
                               : grants_for_name(index, &auth[i], budget);

        if ((grants & wanted) != 0 || auth[i].super) {
            return true;
        }
    }
    return false;
}
