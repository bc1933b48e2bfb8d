/* Counts proposals against quotas until they are committed. */
#include "znode/pending_usage.h"

#include "base/mem.h"

#define NO_PART SIZE_MAX
#define ACCOUNTS_PER_UNIT 4

struct account {
    struct map_link link;
    struct tree_usage in_flight;
    /* the number of queued changes that refer to this account */
    size_t changes;
    /* The remaining fields describe the current request. */
    /* The link in pending_usage.touched. It is unlinked unless the request
     * changes this account. */
    struct list touched;
    struct tree_limit limit;
    struct tree_usage asked;
    /* The index of the multi operation that last pushed the usage over a hard
     * limit, or NO_PART if the request is within the hard limits. */
    size_t over_since;
};

struct change {
    zxid_t zxid;
    struct account *account;
    struct tree_usage usage;
};

void pending_usage_init(struct pending_usage *usage, const struct tree *tree,
                        uint64_t hash_seed)
{
    *usage = (struct pending_usage){.tree = tree};
    map_init(&usage->accounts, hash_seed);
    list_init(&usage->touched);
    ring_init(&usage->changes, sizeof(struct change));
}

static void release(struct pending_usage *usage, struct account *account)
{
    if (account->changes == 0) {
        map_remove(&usage->accounts, &account->link);
        mem_free(account);
    }
}

static struct account *touch(struct pending_usage *usage,
                             const struct tree_limit *limit)
{
    struct map_link *link = map_find_number(&usage->accounts, limit->id);
    struct account *account;

    if (link != NULL) {
        account = MAP_ENTRY(link, struct account, link);
    } else {
        account = MEM_NEW(struct account);
        list_init(&account->touched);
        map_add_number(&usage->accounts, &account->link, limit->id);
    }
    if (list_empty(&account->touched)) {
        list_push_back(&usage->touched, &account->touched);
        account->limit = *limit;
        account->asked = (struct tree_usage){0};
        account->over_since = NO_PART;
    }
    return account;
}

/* Returns true if the requested increase would raise the usage above max. A
 * negative max means that there is no limit. */
static bool exceeds(int64_t used, int64_t asked, int64_t max)
{
    return max >= 0 && asked > 0 && asked > max - used;
}

static bool is_over(const struct account *account, struct tree_usage max)
{
    struct tree_usage used = account->limit.used, more = account->in_flight;

    return exceeds(used.count + more.count, account->asked.count, max.count) ||
           exceeds(used.bytes + more.bytes, account->asked.bytes, max.bytes);
}

void pending_usage_add(struct pending_usage *usage, struct slice path,
                       struct tree_usage change)
{
    struct tree_limit limit = {0};
    size_t accounts = 0;

    while (tree_limit_next(usage->tree, path, &limit)) {
        struct account *account = touch(usage, &limit);

        account->asked.count += change.count;
        account->asked.bytes += change.bytes;
        if (!is_over(account, limit.hard)) {
            account->over_since = NO_PART;
        } else if (account->over_since == NO_PART) {
            account->over_since = usage->part;
        }
        accounts++;
    }
    budget_charge(tree_budget(usage->tree), accounts / ACCOUNTS_PER_UNIT);
}

struct usage_excess pending_usage_excess(const struct pending_usage *usage)
{
    struct usage_excess excess = {.part = NO_PART};

    LIST_EACH (&usage->touched, at, after) {
        const struct account *account = LIST_ENTRY(at, struct account, touched);

        if (account->over_since < excess.part) {
            excess = (struct usage_excess){account->limit.path, true,
                                           account->over_since};
        } else if (slice_is_absent(excess.path) &&
                   is_over(account, account->limit.soft)) {
            excess.path = account->limit.path;
        }
    }
    return excess;
}

void pending_usage_keep(struct pending_usage *usage, zxid_t zxid)
{
    LIST_EACH (&usage->touched, at, after) {
        struct account *account = LIST_ENTRY(at, struct account, touched);
        struct change *change = ring_push(&usage->changes);

        *change = (struct change){zxid, account, account->asked};
        account->in_flight.count += account->asked.count;
        account->in_flight.bytes += account->asked.bytes;
        account->changes++;
        list_remove(at);
    }
}

void pending_usage_undo(struct pending_usage *usage)
{
    LIST_EACH (&usage->touched, at, after) {
        list_remove(at);
        release(usage, LIST_ENTRY(at, struct account, touched));
    }
}

void pending_usage_committed(struct pending_usage *usage, zxid_t zxid)
{
    const struct change *change;

    while ((change = ring_first(&usage->changes)) != NULL &&
           change->zxid <= zxid) {
        change->account->in_flight.count -= change->usage.count;
        change->account->in_flight.bytes -= change->usage.bytes;
        change->account->changes--;
        release(usage, change->account);
        ring_pop(&usage->changes);
    }
}

void pending_usage_finish(struct pending_usage *usage)
{
    pending_usage_committed(usage, UINT64_MAX);
    map_finish(&usage->accounts);
    ring_finish(&usage->changes);
}
