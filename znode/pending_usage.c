/* Counts proposals against quotas until they are committed. */
#include "znode/pending_usage.h"

#include "base/mem.h"

#define NO_PART SIZE_MAX
#define ACCOUNTS_PER_UNIT 4

struct pending_account {
    struct map_link link;
    struct tree_usage in_flight;
    /* the number of queued changes that refer to this account */
    size_t changes;
    /* The remaining fields describe the current request. */
    /* The link in pending_usage.touched. It is unlinked unless the request
     * changes this account. */
    struct list touched;
    struct tree_limit limit;
    struct tree_usage requested;
    /* The index of the multi operation that last pushed the usage over a hard
     * limit, or NO_PART if the request is within the hard limits. */
    size_t over_since;
};

struct usage_change {
    zxid_t zxid;
    struct pending_account *account;
    struct tree_usage usage;
};

void pending_usage_init(struct pending_usage *usage, const struct tree *tree,
                        uint64_t hash_seed)
{
    *usage = (struct pending_usage){.tree = tree};
    map_init(&usage->accounts, hash_seed);
    list_init(&usage->touched);
    ring_init(&usage->changes, sizeof(struct usage_change));
}

static void free_account_if_unused(struct pending_usage *usage,
                                   struct pending_account *account)
{
    if (account->changes == 0) {
        map_remove(&usage->accounts, &account->link);
        mem_free(account);
    }
}

static struct pending_account *
get_account_for_request(struct pending_usage *usage,
                        const struct tree_limit *limit)
{
    struct map_link *link = map_find_number(&usage->accounts, limit->id);
    struct pending_account *account;

    if (link != NULL) {
        account = MAP_ENTRY(link, struct pending_account, link);
    } else {
        account = MEM_NEW(struct pending_account);
        list_init(&account->touched);
        map_add_number(&usage->accounts, &account->link, limit->id);
    }
    if (list_empty(&account->touched)) {
        list_push_back(&usage->touched, &account->touched);
        account->limit = *limit;
        account->requested = (struct tree_usage){0};
        account->over_since = NO_PART;
    }
    return account;
}

/* Returns true if the requested increase would raise the usage above max. A
 * negative max means that there is no limit. */
static bool exceeds_limit(int64_t used, int64_t requested, int64_t max)
{
    return max >= 0 && requested > 0 && requested > max - used;
}

static bool account_exceeds_limits(const struct pending_account *account,
                                   struct tree_usage max)
{
    struct tree_usage used = account->limit.used, more = account->in_flight;

    return exceeds_limit(used.count + more.count, account->requested.count,
                         max.count) ||
           exceeds_limit(used.bytes + more.bytes, account->requested.bytes,
                         max.bytes);
}

void pending_usage_add(struct pending_usage *usage, struct slice path,
                       struct tree_usage change)
{
    struct tree_limit limit = {0};
    size_t accounts = 0;

    while (tree_next_covering_quota(usage->tree, path, &limit)) {
        struct pending_account *account =
            get_account_for_request(usage, &limit);

        account->requested.count += change.count;
        account->requested.bytes += change.bytes;
        if (!account_exceeds_limits(account, limit.hard)) {
            account->over_since = NO_PART;
        } else if (account->over_since == NO_PART) {
            account->over_since = usage->part;
        }
        accounts++;
    }
    budget_charge(tree_budget(usage->tree), accounts / ACCOUNTS_PER_UNIT);
}

struct usage_excess
pending_usage_exceeded_limit(const struct pending_usage *usage)
{
    struct usage_excess excess = {.part = NO_PART};

    LIST_EACH (&usage->touched, at, after) {
        const struct pending_account *account =
            LIST_ENTRY(at, struct pending_account, touched);

        if (account->over_since < excess.part) {
            excess = (struct usage_excess){account->limit.path, true,
                                           account->over_since};
        } else if (slice_is_absent(excess.path) &&
                   account_exceeds_limits(account, account->limit.soft)) {
            excess.path = account->limit.path;
        }
    }
    return excess;
}

void pending_usage_keep_request(struct pending_usage *usage, zxid_t zxid)
{
    LIST_EACH (&usage->touched, at, after) {
        struct pending_account *account =
            LIST_ENTRY(at, struct pending_account, touched);
        struct usage_change *change = ring_push(&usage->changes);

        *change = (struct usage_change){zxid, account, account->requested};
        account->in_flight.count += account->requested.count;
        account->in_flight.bytes += account->requested.bytes;
        account->changes++;
        list_remove(at);
    }
}

void pending_usage_undo(struct pending_usage *usage)
{
    LIST_EACH (&usage->touched, at, after) {
        list_remove(at);
        free_account_if_unused(usage,
                               LIST_ENTRY(at, struct pending_account, touched));
    }
}

void pending_usage_discard_committed(struct pending_usage *usage, zxid_t zxid)
{
    const struct usage_change *change;

    while ((change = ring_first(&usage->changes)) != NULL &&
           change->zxid <= zxid) {
        change->account->in_flight.count -= change->usage.count;
        change->account->in_flight.bytes -= change->usage.bytes;
        change->account->changes--;
        free_account_if_unused(usage, change->account);
        ring_pop(&usage->changes);
    }
}

void pending_usage_deinit(struct pending_usage *usage)
{
    pending_usage_discard_committed(usage, UINT64_MAX);
    map_deinit(&usage->accounts);
    ring_deinit(&usage->changes);
}
