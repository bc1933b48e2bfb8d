/* Creates, ranks and deletes the tickets of a queue handle. queue_tickets.h
 * describes the design. */
#include "client-lib/recipes/queue/queue_tickets.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/make_path.h"
#include "client-lib/queue_reads.h"
#include "client-lib/recipes/common/owned_delete.h"
#include "client-lib/recipes/common/retry.h"

/* A ticket is named take-ID-NNNNNNNNNN. The ID consists of the client's wall
 * clock in milliseconds and a serial number, with 8 hex digits each. Each
 * handle starts at a random serial number. A lock under the same parent ignores
 * such names. */
#define TICKET_WORD "take-"

enum {
    PREFIX_LEN = sizeof(TICKET_WORD "0123456789abcdef-") - 1,
    REFUSAL_MS = 3000, /* the time without tickets after a refusal */
    /* A ticket or a listing is old after OLD_MS plus this many round trips, so
     * that slow servers do not make all consumers appear stalled. */
    OLD_MS = 500,
    OLD_ROUND_TRIPS = 4,
    RECENT_SERIALS = 1 << 16, /* see is_abandoned() */
    MISSING_PARENTS_MAX = 3,
    EVICTIONS_MAX = 100 /* the number of deletions in one multi */
};

struct listed_ticket {
    const char *name;
    uint32_t sequence;
    /* The distance from an arbitrary ticket of the same listing, which orders
     * the tickets correctly when the sequence numbers wrap around. */
    int32_t order;
    struct queue_ticket *own; /* NULL for another handle's ticket */
};

/* The search for the tickets that resent create requests have left behind. */
struct duplicate_search {
    struct corral *client;
    char *parent, *prefix;
    char *kept; /* the name of the ticket to keep, or "" */
};

/* ---- deleting tickets ---------------------------------------------------- */

static bool session_may_be_alive(const struct corral *client)
{
    return result_code_for_state(corral_state(client)) == CORRAL_OK;
}

static void delete_znode(struct corral *client, const char *path)
{
    struct owned_node znode = {.path = path};

    if (session_may_be_alive(client)) {
        owned_node_remove(client, &znode, true, NULL, NULL);
    }
}

static void ignore_result(void *arg, const struct corral_result *result)
{
    (void)arg;
    (void)result;
}

/* Syncs first, because the server may lag behind the server that forwarded the
 * create request. */
static int send_search(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct duplicate_search *search = arg;
    int code = corral_sync(search->client, search->parent, ignore_result, NULL);

    return code != CORRAL_OK ? code
                             : corral_children(search->client, search->parent,
                                               NULL, done, done_arg);
}

static void on_search_result(void *arg, const struct corral_result *result)
{
    struct duplicate_search *search = arg;

    for (size_t i = 0; i < result->names_count; i++) {
        const char *name = result->names[i];

        if (strncmp(name, search->prefix, PREFIX_LEN) == 0 &&
            strcmp(name, search->kept) != 0) {
            char *path = recipe_join_path(search->parent, name);

            delete_znode(search->client, path);
            mem_free(path);
        }
    }
    mem_free(search->parent);
    mem_free(search->prefix);
    mem_free(search->kept);
    mem_free(search);
}

static void delete_duplicates(const struct queue_ticket *ticket)
{
    struct duplicate_search *search = MEM_NEW(struct duplicate_search);

    search->client = ticket->client;
    search->parent = recipe_parent_path(ticket->prefix);
    search->prefix = mem_copy_text(recipe_basename(ticket->prefix));
    search->kept = mem_copy_text(
        ticket->path == NULL ? "" : recipe_basename(ticket->path));
    retry_start_detached(search->client, send_search, on_search_result, search);
}

void queue_ticket_forget(struct queue_ticket *ticket)
{
    list_remove(&ticket->link);
    mem_free(ticket->prefix);
    mem_free(ticket->path);
    mem_free(ticket);
}

void queue_ticket_release(struct queue_ticket *ticket, int code)
{
    if (code == CORRAL_NO_AUTH) {
        /* Further tickets would remain until the session ends. */
        ticket->set->disabled_until_ms = INT64_MAX;
    }
    if (ticket->path == NULL) {
        /* on_ticket_reply() deletes and frees the ticket. */
        list_remove(&ticket->link);
        ticket->set = NULL;
        return;
    }
    if (code != CORRAL_NO_NODE) {
        delete_znode(ticket->client, ticket->path);
    }
    queue_ticket_forget(ticket);
}

struct queue_ticket *queue_tickets_next(const struct queue_tickets *set,
                                        const struct queue_ticket *after)
{
    struct list *at = after == NULL ? set->own.next : after->link.next;

    for (; at != &set->own; at = at->next) {
        struct queue_ticket *ticket = LIST_ENTRY(at, struct queue_ticket, link);

        if (!ticket->in_use) {
            return ticket;
        }
    }
    return NULL;
}

static void clear_listing(struct queue_tickets *set)
{
    mem_free(set->others);
    set->others = NULL;
    set->other_count = 0;
    corral_result_free(set->names);
    set->names = NULL;
}

void queue_tickets_shrink(struct queue_tickets *set, size_t count)
{
    size_t kept = 0;

    LIST_EACH (&set->own, at, after) {
        struct queue_ticket *ticket = LIST_ENTRY(at, struct queue_ticket, link);

        if (!ticket->in_use && kept++ >= count) {
            queue_ticket_release(ticket, CORRAL_OK);
        }
    }
    if (count == 0) {
        retry_stop(&set->listing);
        recipe_unwatch(&set->predecessor);
    }
    if (list_empty(&set->own)) {
        clear_listing(set);
    }
}

/* Lets the handle continue without tickets after the servers have refused to
 * create, list or watch a ticket. */
static void disable_tickets(struct queue_tickets *set)
{
    if (set->disabled_until_ms != INT64_MAX) {
        set->disabled_until_ms = clock_boot_ms() + REFUSAL_MS;
    }
    queue_tickets_shrink(set, 0);
    set->changed(set->recipe);
}

/* ---- creating tickets ---------------------------------------------------- */

static int send_ticket_request(void *arg, corral_done_fn *done, void *done_arg)
{
    struct corral_create_options options = {.kind =
                                                CORRAL_EPHEMERAL_SEQUENTIAL};
    struct queue_ticket *ticket = arg;

    if (ticket->set == NULL) {
        return CORRAL_CLOSING;
    }
    if (ticket->needs_parent) {
        return make_path_within_chroot(ticket->client, ticket->set->parent,
                                       CORRAL_CONTAINER, done, done_arg);
    }
    return corral_create(ticket->client, ticket->prefix, "", 0, &options, done,
                         done_arg);
}

/* Handles the end of a ticket's creation, which has succeeded if ticket->path
 * is set. */
static void finish_creation(struct queue_ticket *ticket)
{
    struct queue_tickets *set = ticket->set;

    if (ticket->path == NULL) {
        queue_ticket_forget(ticket);
        if (set != NULL) {
            disable_tickets(set);
        }
    } else if (set == NULL) {
        queue_ticket_release(ticket, CORRAL_OK);
    } else if (set->listing == NULL) {
        /* A pending listing would include the ticket. */
        set->changed(set->recipe);
    }
}

static void on_ticket_reply(void *arg, enum write_outcome outcome,
                            const struct corral_result *result)
{
    struct queue_ticket *ticket = arg;
    int code = result->code;

    if (code == CORRAL_OK && !ticket->needs_parent) {
        ticket->path = mem_copy_text(result->path);
    }
    if (outcome == WRITE_UNCERTAIN && !ticket->needs_parent &&
        code != CORRAL_NO_NODE && session_may_be_alive(ticket->client)) {
        delete_duplicates(ticket);
    }
    if (outcome == WRITE_INTERRUPTED) {
        /* Start again in the new session. */
        ticket->needs_parent = false;
    } else if (ticket->needs_parent) {
        ticket->needs_parent = false;
        if (code != CORRAL_OK) {
            finish_creation(ticket);
            return;
        }
    } else {
        if (code != CORRAL_NO_NODE ||
            ticket->missing_parents++ == MISSING_PARENTS_MAX) {
            finish_creation(ticket);
            return;
        }
        ticket->needs_parent = true;
    }
    retry_write(&ticket->writer, WRITE_REPEATABLE, send_ticket_request,
                on_ticket_reply, ticket);
}

static void create_ticket(struct queue_tickets *set)
{
    struct queue_ticket *ticket = MEM_NEW(struct queue_ticket);
    char name[PREFIX_LEN + 1];

    (void)snprintf(name, sizeof(name),
                   TICKET_WORD "%08" PRIx32 "%08" PRIx32 "-",
                   (uint32_t)clock_wall_ms(), ++set->serial);
    ticket->set = set;
    ticket->client = ticket->writer.client = set->recipe->client;
    ticket->prefix = recipe_join_path(set->parent, name);
    list_push_back(&set->own, &ticket->link);
    retry_write(&ticket->writer, WRITE_REPEATABLE, send_ticket_request,
                on_ticket_reply, ticket);
}

bool queue_tickets_grow(struct queue_tickets *set, size_t count)
{
    size_t spare = 0;

    if (clock_boot_ms() < set->disabled_until_ms) {
        return false;
    }
    LIST_EACH (&set->own, at, after) {
        spare += !LIST_ENTRY(at, struct queue_ticket, link)->in_use;
    }
    for (size_t i = spare; i < count; i++) {
        create_ticket(set);
    }
    return spare < count;
}

/* ---- ranking tickets ----------------------------------------------------- */

static struct listed_ticket parse_ticket(const char *name, uint32_t origin)
{
    uint32_t sequence = (uint32_t)strtoll(name + PREFIX_LEN, NULL, 10);

    return (struct listed_ticket){.name = name,
                                  .sequence = sequence,
                                  .order = (int32_t)(sequence - origin)};
}

static int compare_tickets(const void *a, const void *b)
{
    const struct listed_ticket *left = a, *right = b;

    if (left->order != right->order) {
        return left->order < right->order ? -1 : 1;
    }
    return strcmp(left->name, right->name);
}

/* Fills set->others with all tickets in set->names, in order. Returns the
 * sequence number from which their order is measured. */
static uint32_t sort_listing(struct queue_tickets *set)
{
    uint32_t origin = 0;

    set->others = MEM_ARRAY(struct listed_ticket, set->names->names_count + 1);
    for (size_t i = 0; i < set->names->names_count; i++) {
        const char *name = set->names->names[i];

        if (strncmp(name, TICKET_WORD, strlen(TICKET_WORD)) != 0 ||
            strlen(name) <= PREFIX_LEN) {
            continue;
        }
        if (set->other_count == 0) {
            origin = parse_ticket(name, 0).sequence;
        }
        set->others[set->other_count++] = parse_ticket(name, origin);
    }
    qsort(set->others, set->other_count, sizeof(*set->others), compare_tickets);
    return origin;
}

/* Returns true if this handle has recently created a ticket that it does not
 * use. Such a ticket is about to be deleted, and must not make the handle skip
 * an entry. A coincidence costs at most a lost race. */
static bool is_abandoned(const struct queue_tickets *set,
                         const struct listed_ticket *ticket)
{
    uint32_t serial =
        (uint32_t)strtoull(ticket->name + strlen(TICKET_WORD), NULL, 16);

    return ticket->own == NULL && set->serial - serial < RECENT_SERIALS;
}

/* Marks this handle's tickets in the sorted listing, and forgets the tickets
 * that another client has deleted. */
static void find_own_tickets(struct queue_tickets *set, uint32_t origin,
                             bool partial)
{
    LIST_EACH (&set->own, at, after) {
        struct queue_ticket *ticket = LIST_ENTRY(at, struct queue_ticket, link);
        struct listed_ticket key, *found;

        if (ticket->path == NULL) {
            continue;
        }
        key = parse_ticket(recipe_basename(ticket->path), origin);
        found = bsearch(&key, set->others, set->other_count, sizeof(key),
                        compare_tickets);
        if (found != NULL) {
            found->own = ticket;
        } else if (!ticket->in_use && (!partial || ticket->named)) {
            queue_ticket_forget(ticket);
        }
    }
}

/* Ranks this handle's tickets and removes them from set->others. Moves those
 * with an exact rank to the front of set->own in order. The others must not
 * pass the tickets that a sample has omitted. */
static void rank_own_tickets(struct queue_tickets *set, bool partial)
{
    struct list *previous = &set->own;
    size_t others = 0;

    for (size_t i = 0; i < set->other_count; i++) {
        struct queue_ticket *ticket = set->others[i].own;

        if (is_abandoned(set, &set->others[i])) {
            continue;
        }
        if (ticket == NULL) {
            set->others[others++] = set->others[i];
            continue;
        }
        ticket->ranked = true;
        ticket->approximate = partial && i >= set->sample_count;
        ticket->ahead = others;
        if (!ticket->approximate) {
            list_remove(&ticket->link);
            list_push_front(previous, &ticket->link);
            previous = &ticket->link;
        }
    }
    set->other_count = others;
}

/* Ranks the tickets that a sample has omitted behind its oldest tickets. The
 * first ticket stays without a rank, so that the owner reads another sample,
 * which names that ticket. */
static void rank_omitted_tickets(struct queue_tickets *set)
{
    struct queue_ticket *ticket = queue_tickets_next(set, NULL);

    while (ticket != NULL &&
           (ticket = queue_tickets_next(set, ticket)) != NULL) {
        if (!ticket->ranked && ticket->path != NULL) {
            ticket->ranked = ticket->approximate = true;
            ticket->ahead = min_size(set->other_count, QUEUE_SAMPLE_TICKETS);
        }
    }
}

static void on_listed(void *arg, const struct corral_result *result)
{
    struct queue_tickets *set = arg;
    bool partial = set->sample_count > 0 && result->number > 0;

    if (result->code != CORRAL_OK && result->code != CORRAL_NO_NODE) {
        disable_tickets(set);
        return;
    }
    /* A ticket that is in use keeps no rank if the listing omits it. */
    LIST_EACH (&set->own, at, after) {
        LIST_ENTRY(at, struct queue_ticket, link)->ranked = false;
    }
    clear_listing(set);
    set->names = result_copy(result);
    find_own_tickets(set, sort_listing(set), partial);
    rank_own_tickets(set, partial);
    if (partial) {
        rank_omitted_tickets(set);
    }
    set->fresh = true;
    set->latency_ms = clock_boot_ms() - set->listing_ms;
}

static int send_listing(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct queue_tickets *set = arg;
    const struct queue_ticket *first = queue_tickets_next(set, NULL);
    const char *name = NULL;

    if (set->sample_count == 0) {
        return corral_children(set->recipe->client, set->parent, NULL, done,
                               done_arg);
    }
    LIST_EACH (&set->own, at, after) {
        struct queue_ticket *ticket = LIST_ENTRY(at, struct queue_ticket, link);

        ticket->named = ticket == first && ticket->path != NULL;
        name = ticket->named ? recipe_basename(ticket->path) : name;
    }
    return client_children_sample(set->recipe->client, set->parent,
                                  (int)set->sample_count, name, NULL, done,
                                  done_arg);
}

bool queue_tickets_list(struct queue_tickets *set, bool sample)
{
    const struct queue_ticket *first = queue_tickets_next(set, NULL);
    size_t count = QUEUE_SAMPLE_TICKETS;
    int64_t now_ms;

    set->fresh = false;
    recipe_unwatch(&set->predecessor);
    retry_stop(&set->listing);
    if (first == NULL) {
        return false;
    }
    LIST_EACH (&set->own, at, after) {
        count++;
    }
    now_ms = clock_boot_ms();
    set->sample_count =
        sample && !set->needs_all && count <= ZK_SAMPLE_COUNT_MAX ? count : 0;
    set->pause_ms =
        first->ranked ? 0 : now_ms - set->listing_ms - set->latency_ms;
    set->listing_ms = now_ms;
    retry_start(&set->listing, set->recipe, send_listing, on_listed, set);
    return true;
}

/* ---- waiting for other consumers ----------------------------------------- */

static void on_predecessor(void *arg, const struct corral_result *result)
{
    struct queue_tickets *set = arg;

    if (result->code == CORRAL_NO_NODE) {
        recipe_unwatch(&set->predecessor);
        set->changed(set->recipe);
    } else if (result->code != CORRAL_OK) {
        disable_tickets(set);
    }
}

void queue_tickets_watch_predecessor(const struct queue_ticket *ticket)
{
    struct queue_tickets *set = ticket->set;
    char *path;

    if (set->predecessor != NULL) {
        return;
    }
    path = recipe_join_path(set->parent, set->others[ticket->ahead - 1].name);
    recipe_watch(&set->predecessor, ticket->client, RECIPE_GET, path,
                 on_predecessor, set);
    /* The owner polls the queue while it waits, which covers a lost event. */
    recipe_watch_disable_polling(set->predecessor);
    mem_free(path);
}

struct eviction {
    struct corral *client;
    const struct corral_op *ops;
    size_t count;
};

static int send_eviction(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct eviction *eviction = arg;

    return corral_multi(eviction->client, eviction->ops, eviction->count, done,
                        done_arg);
}

/* Deletes those of the first `count` tickets that the observation included. The
 * multi fails if any of them is gone, which means that the consumers are making
 * progress or have been evicted already. The multi is never retried, because
 * the next poll decides again. */
static void send_evictions(const struct queue_tickets *set, size_t count)
{
    struct corral_op ops[EVICTIONS_MAX];
    char *paths[EVICTIONS_MAX];
    size_t n = 0;

    for (;
         n < count && n < EVICTIONS_MAX &&
         (int32_t)(set->others[n].sequence - set->observed.last_sequence) <= 0;
         n++) {
        paths[n] = recipe_join_path(set->parent, set->others[n].name);
        ops[n] = (struct corral_op){
            .type = CORRAL_OP_DELETE, .path = paths[n], .version = -1};
    }
    if (n > 0) {
        (void)retry_write_pipelined(
            WRITE_ONCE, send_eviction, ignore_result,
            &(struct eviction){set->recipe->client, ops, n});
    }
    while (n > 0) {
        mem_free(paths[--n]);
    }
}

/* Returns true if the consumers ahead of this handle have made no progress
 * since the observation. A new first ticket is not progress for a take that
 * still has to wait, because another consumer may merely have evicted the old
 * ticket. */
static bool is_unchanged(const struct queue_tickets *set, bool must_wait,
                         const char *const *entries, size_t count)
{
    const struct queue_observation *observed = &set->observed;

    for (size_t i = 0; must_wait && i < count; i++) {
        if (strncmp(observed->last_entry, entries[i],
                    sizeof(observed->last_entry) - 1) == 0) {
            return true;
        }
    }
    return strncmp(observed->first_ticket, set->others[0].name,
                   sizeof(observed->first_ticket) - 1) == 0;
}

bool queue_tickets_evict_stalled(struct queue_tickets *set,
                                 const char *const *entries, size_t count)
{
    const struct queue_ticket *first = queue_tickets_next(set, NULL);
    struct queue_observation *observed = &set->observed;
    size_t ahead = first != NULL && first->ranked ? first->ahead : 0;
    size_t reserved = ahead < count ? ahead : count;
    bool overtake;

    if (count == 0) {
        *observed = (struct queue_observation){.at_ms = 0};
    }
    if (reserved == 0 || !set->fresh) {
        return false;
    }
    if (!is_unchanged(set, reserved == count, entries, count)) {
        observed->at_ms = clock_boot_ms();
        observed->evicted = false;
        observed->last_sequence = set->others[ahead - 1].sequence;
        (void)snprintf(observed->first_ticket, sizeof(observed->first_ticket),
                       "%s", set->others[0].name);
        (void)snprintf(observed->last_entry, sizeof(observed->last_entry), "%s",
                       entries[reserved - 1]);
    }
    if (clock_boot_ms() - observed->at_ms < QUEUE_STALL_MS) {
        return false;
    }
    send_evictions(set, reserved);
    overtake = reserved == count || observed->evicted;
    observed->evicted = true;
    return overtake;
}

static uint32_t creation_time(const char *name)
{
    char digits[9];

    (void)snprintf(digits, sizeof(digits), "%.8s", name + strlen(TICKET_WORD));
    return (uint32_t)strtoul(digits, NULL, 16);
}

/* A clock that is wrong in either direction makes a ticket appear old, which
 * costs at most one lost race. */
bool queue_tickets_first_is_old(const struct queue_tickets *set)
{
    const struct queue_ticket *own = queue_tickets_next(set, NULL);
    int64_t limit_ms = OLD_MS + OLD_ROUND_TRIPS * set->latency_ms;
    int32_t age_ms;

    if (!set->fresh || set->pause_ms <= limit_ms || own == NULL ||
        !own->ranked || own->ahead == 0) {
        return false;
    }
    age_ms = (int32_t)(creation_time(recipe_basename(own->path)) -
                       creation_time(set->others[0].name));
    return llabs(age_ms) > limit_ms;
}

void queue_tickets_init(struct queue_tickets *set, struct recipe *recipe,
                        const char *parent, void (*changed)(void *recipe))
{
    set->recipe = recipe;
    set->serial = (uint32_t)recipe_random();
    set->parent = parent;
    set->changed = changed;
    list_init(&set->own);
}
