/* Orders the consumers of a queue, so that they do not all compete for the same
 * item. A take that competes with others or has to wait has a *ticket*, which
 * is an ephemeral sequential znode. With k tickets ahead of it, the take locks
 * the (k+1)th free item, and deletes its ticket in the same multi.
 *
 * Tickets only avoid wasted requests. An item belongs to whoever creates its
 * lock, so a consumer that has no ticket, or whose ticket has been deleted, can
 * still take any item.
 *
 * A handle normally reads only a *sample* of the tickets: the oldest and the
 * newest ones, and its own first ticket with its predecessor. That is enough to
 * take one of the first free items, or to wait. The handle lists all tickets
 * only while it competes for more free items than the sample can assign.
 *
 * A queue handle has one set of tickets. The tickets that are not in use belong
 * to its waiting takes in order. These functions must be called on the client's
 * thread. */
#ifndef CORRAL_RECIPES_QUEUE_TICKETS_H
#define CORRAL_RECIPES_QUEUE_TICKETS_H

#include "client-lib/recipes/common/retry.h"

/* Consumers are considered stalled if they leave their entries unlocked for
 * this long. */
enum { QUEUE_STALL_MS = 200 };

/* The number of other handles' tickets at each end of a sample. */
enum { QUEUE_SAMPLE_TICKETS = 16 };

/* The state of the queue when free entries were reserved for other consumers.
 * The names may be truncated, and are empty if there is no such observation. */
struct queue_observation {
    int64_t at_ms;
    char first_ticket[48];
    char last_entry[48];    /* the last of the reserved entries */
    uint32_t last_sequence; /* that of the last ticket ahead of this handle */
    bool evicted;           /* this handle has tried to delete the tickets */
};

struct queue_ticket {
    struct list link;
    struct queue_tickets *set; /* NULL once the ticket has been released */
    struct corral *client;
    char *prefix; /* the path without the sequence number; has a unique ID */
    char *path;   /* NULL until the znode has been created */
    struct retry_writer writer;
    int missing_parents; /* the number of times that the parent was missing */
    bool needs_parent;

    bool in_use; /* a take is locking an item with this ticket */
    bool ranked; /* a listing has included this ticket, so `ahead` is valid */
    bool named;  /* the latest request for a sample has named this ticket */
    /* The latest sample may have omitted tickets that precede this ticket, so
     * `ahead` is only a lower bound. */
    bool approximate;
    /* The number of other handles' tickets that preceded this ticket in the
     * latest listing. The actual number can only have decreased since then. */
    size_t ahead;
};

struct queue_tickets {
    struct recipe *recipe;
    const char *parent;
    /* Called when the tickets must be listed again. May destroy the recipe. */
    void (*changed)(void *recipe);

    struct list own;           /* struct queue_ticket, in the order of rank */
    int64_t disabled_until_ms; /* no tickets are created before this time */
    uint32_t serial;           /* the number in the ID of the latest ticket */
    struct retry *listing;
    struct recipe_watch *predecessor;
    size_t
        sample_count; /* the count of the latest sample, or 0 for a listing */
    bool needs_all;   /* a sample is not sufficient */
    /* True after a listing. The owner clears it after using the ranks. */
    bool fresh;
    /* The time at which the latest listing was requested, the time that its
     * reply took, and the time since the reply before it. The pause is 0 unless
     * the listing was the first of a new ticket. */
    int64_t listing_ms, latency_ms, pause_ms;
    /* The other handles' tickets in the latest listing, in order. The names
     * point into `names`. */
    struct listed_ticket *others;
    size_t other_count;
    struct corral_result *names;
    struct queue_observation observed;
};

/* Initializes a zeroed set. Does not copy parent. */
void queue_tickets_init(struct queue_tickets *set, struct recipe *recipe,
                        const char *parent, void (*changed)(void *recipe));

/* Creates tickets until `count` are not in use, and returns true if it created
 * any. Creates none for a while after the servers have refused a ticket, for
 * example because of an ACL, a quota or a full disk. */
bool queue_tickets_grow(struct queue_tickets *set, size_t count);

/* Deletes the last tickets until at most `count` are not in use. */
void queue_tickets_shrink(struct queue_tickets *set, size_t count);

/* Returns the next ticket after `after` that is not in use, or the first such
 * ticket if `after` is NULL. Returns NULL if there is none. */
struct queue_ticket *queue_tickets_next(const struct queue_tickets *set,
                                        const struct queue_ticket *after);

/* Starts a listing that updates the ranks, or returns false if the set is
 * empty. If `sample` is true, the listing may be a sample. */
bool queue_tickets_list(struct queue_tickets *set, bool sample);

/* Watches the other handle's ticket that directly precedes `ticket`, and
 * reports its deletion as a change. The next listing removes the watch. */
void queue_tickets_watch_predecessor(const struct queue_ticket *ticket);

/* Looks for stalled consumers ahead of this handle, given the first `count`
 * free entries. If there are any, starts deleting the tickets that reserve
 * those entries. Returns true if the handle should not skip any entry, because
 * it would otherwise have to wait or because the tickets have remained. */
bool queue_tickets_evict_stalled(struct queue_tickets *set,
                                 const char *const *entries, size_t count);

/* Returns true if the handle has returned after a pause, and finds a first
 * ticket that is much older than its own. Its owner may be stalled, and this
 * handle may not look again soon, so it should not skip any entry. */
bool queue_tickets_first_is_old(const struct queue_tickets *set);

/* Frees a ticket whose znode is known to be deleted. */
void queue_ticket_forget(struct queue_ticket *ticket);

/* Frees a ticket, and deletes its znode in the background. code is the error
 * with which a multi failed to delete the ticket, or OK. */
void queue_ticket_release(struct queue_ticket *ticket, int code);

#endif
