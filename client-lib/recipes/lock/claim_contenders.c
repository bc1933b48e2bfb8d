/* Lists the contenders for a lock, and sends revocation requests to its holder.
 * Neither operation joins the wait queue. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/parse.h"
#include "client-lib/reason.h"
#include "client-lib/recipes/children_data.h"
#include "client-lib/recipes/common/retry.h"
#include "client-lib/recipes/lock/claim.h"
#include "client-lib/recipes/lock/claim_queue.h"
#include "client-lib/wait.h"

/* The znodes that may contain contenders or leases, in the order in which they
 * are listed. The path itself comes last, so that a revocation directly follows
 * the listing that has found no LeaderLatch. */
enum parent {
    PARENT_KAZOO_WAITERS,
    PARENT_CURATOR_WAITERS,
    PARENT_CURATOR_LEASES,
    PARENT_PATH,
    PARENT_COUNT
};

/* The suffixes must match set_znode_paths() in claim_api.c. */
static const char *const parent_suffixes[PARENT_COUNT] = {"-__lock__", "/locks",
                                                          "/leases", ""};

/* The state of a pending corral_claim_line() or corral_claim_revoke() call. */
struct queue_listing {
    struct path_call call;
    bool revokes; /* true to revoke the lock, false to list its queue */
    corral_done_fn *line_done;
    corral_code_fn *revoke_done; /* may be NULL */
    void *arg;
    struct retry_writer writer;
    char *maybe_revoked;    /* the target of an unanswered write, or NULL */
    enum parent at;         /* the parent that is being listed */
    bool has_kazoo_waiters; /* PATH-__lock__ exists, even if it is empty */
    char **paths;           /* the paths of the contenders found so far */
    size_t count, capacity;
};

/* Returns the path of the parent to list next. The caller must free the
 * result. */
static char *current_parent_path(const struct queue_listing *listing)
{
    const char *path = listing->call.path, *end = parent_suffixes[listing->at];
    size_t size = strlen(path) + sizeof("-__lock__");
    char *text = mem_alloc(size);

    snprintf(text, size, "%s%s",
             end[0] == '/' && strcmp(path, "/") == 0 ? "" : path, end);
    return text;
}

static struct lock_queue_entry parse_contender_path(const char *path)
{
    const char *name = recipe_basename(path);
    struct lock_queue_entry place = lock_queue_parse_name(name);

    if (lock_queue_is_bare_id(name)) {
        place.role = LOCK_ROLE_LEASE;
    }
    return place;
}

/* Sorts leases first, followed by the waiting contenders in queue order. */
static int compare_contenders(const void *a, const void *b)
{
    const char *left_path = *(char *const *)a, *right_path = *(char *const *)b;
    struct lock_queue_entry left = parse_contender_path(left_path),
                            right = parse_contender_path(right_path);

    if ((left.role == LOCK_ROLE_LEASE) != (right.role == LOCK_ROLE_LEASE)) {
        return left.role == LOCK_ROLE_LEASE ? -1 : 1;
    }
    if (left.number == right.number) {
        return strcmp(left_path, right_path);
    }
    return lock_queue_is_before(left.number, right.number) ? -1 : 1;
}

/* Removes the companion of each pair from the sorted list of contenders. A
 * companion with the short ID prefix stays in the list if the main znode is
 * gone, because it still blocks the queue. */
static void drop_companions(struct queue_listing *listing)
{
    size_t kept = 0;

    for (size_t i = 0; i < listing->count; i++) {
        if (i + 1 < listing->count &&
            lock_queue_is_pair(recipe_basename(listing->paths[i]),
                               recipe_basename(listing->paths[i + 1]))) {
            mem_free(listing->paths[i]);
        } else {
            listing->paths[kept++] = listing->paths[i];
        }
    }
    listing->count = kept;
}

static void clear_paths(struct queue_listing *listing)
{
    for (size_t i = 0; i < listing->count; i++) {
        mem_free(listing->paths[i]);
    }
    mem_free(listing->paths);
    listing->paths = NULL;
    listing->count = listing->capacity = 0;
    listing->at = PARENT_KAZOO_WAITERS;
}

/* Removes the contenders for which matches() returns true. */
static void drop_paths(struct queue_listing *listing,
                       bool (*matches)(const struct queue_listing *listing,
                                       const char *path))
{
    size_t kept = 0;

    for (size_t i = 0; i < listing->count; i++) {
        if (matches(listing, listing->paths[i])) {
            mem_free(listing->paths[i]);
        } else {
            listing->paths[kept++] = listing->paths[i];
        }
    }
    listing->count = kept;
}

static void finish_listing(struct queue_listing *listing, int code)
{
    struct corral_result result = {.code = code};

    if (!listing->revokes) {
        listing->line_done(listing->arg, &result);
    } else if (listing->revoke_done != NULL) {
        listing->revoke_done(listing->arg, code);
    }
    clear_paths(listing);
    mem_free(listing->maybe_revoked);
    mem_free(listing);
}

static int send_list_children(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct queue_listing *listing = arg;
    char *path = current_parent_path(listing);
    int code =
        corral_children(listing->call.client, path, NULL, done, done_arg);

    mem_free(path);
    return code;
}

static int send_revoke(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct queue_listing *listing = arg;

    return corral_set(listing->call.client, listing->paths[0], CLAIM_REVOKE,
                      strlen(CLAIM_REVOKE), -1, done, done_arg);
}

/* Returns true if path starts with the listed path followed by `parent`. */
static bool is_below(const struct queue_listing *listing, const char *path,
                     const char *parent)
{
    const char *root = listing->call.path;
    size_t len = parent[0] == '/' && strcmp(root, "/") == 0 ? 0 : strlen(root);

    return strncmp(path + len, parent, strlen(parent)) == 0;
}

static bool is_curator_waiter(const struct queue_listing *listing,
                              const char *path)
{
    return is_below(listing, path, "/locks/");
}

static bool has_bare_id(const struct queue_listing *listing, const char *path)
{
    (void)listing;
    return lock_queue_is_bare_id(recipe_basename(path));
}

/* Returns true if path is in the wait queue of a semaphore. */
static bool waits_for_lease(const struct queue_listing *listing,
                            const char *path)
{
    return is_below(listing, path, "-__lock__/") ||
           is_curator_waiter(listing, path);
}

/* Returns true if the semaphore lease at index `at` of the sorted contender
 * list exists but is not held yet. In a Curator semaphore, the first waiter
 * creates its lease znode before a lease is free, and stays in the wait queue
 * until one is. Leases sort before waiters, so a pending lease is directly
 * followed by its owner's znode in the wait queue. */
static bool is_pending_lease(const struct corral_result *line, size_t at)
{
    const struct corral_stat *lease = line->parts[at].stat, *first;

    if (at + 1 == line->parts_count ||
        lock_queue_parse_name(line->names[at]).role != LOCK_ROLE_LEASE) {
        return false;
    }
    first = line->parts[at + 1].stat;
    return lease != NULL && first != NULL &&
           parse_contender_path(line->parts[at + 1].path).role !=
               LOCK_ROLE_LEASE &&
           lease->ephemeral_owner == first->ephemeral_owner &&
           lease->czxid > first->czxid;
}

/* Determines which contenders hold the lock, and passes the list to the
 * caller. */
static void on_contender_data(void *arg, const struct corral_result *result)
{
    struct queue_listing *listing = arg;
    struct corral_result complete = *result;
    struct corral_result *parts =
        MEM_ARRAY(struct corral_result, result->parts_count + 1);
    bool empty = true, writers = false;

    for (size_t i = 0; i < result->parts_count; i++) {
        enum lock_role role = parse_contender_path(result->parts[i].path).role;

        parts[i] = result->parts[i];
        if (role == LOCK_ROLE_LEASE) {
            parts[i].number = !is_pending_lease(result, i);
        } else if (!waits_for_lease(listing, parts[i].path)) {
            parts[i].number = role == LOCK_ROLE_READER ? !writers : empty;
            writers |= role == LOCK_ROLE_WRITER;
            empty = false;
        }
    }
    complete.parts = parts;
    listing->line_done(listing->arg, &complete);
    mem_free(parts);
    clear_paths(listing);
    mem_free(listing);
}

/* A waiting LeaderLatch does not renew its watch after a write to the preceding
 * znode, and would never notice that the leader has resigned. */
static bool has_waiting_latch(const struct queue_listing *listing)
{
    for (size_t i = 1; i < listing->count; i++) {
        if (lock_queue_is_curator_latch(recipe_basename(listing->paths[i]))) {
            return true;
        }
    }
    return false;
}

static void on_children_listed(void *arg, const struct corral_result *result);

static void on_revoked(void *arg, enum write_outcome outcome,
                       const struct corral_result *result)
{
    struct queue_listing *listing = arg;

    if (listing->writer.in_doubt && listing->maybe_revoked == NULL) {
        listing->maybe_revoked = mem_copy_text(listing->paths[0]);
    }
    /* Start over if the holder has just left, or if a LeaderLatch may have
     * joined during a disconnection. */
    if (result->code == CORRAL_NO_NODE || outcome == WRITE_INTERRUPTED) {
        clear_paths(listing);
        retry_until_session_lost(listing->call.client, send_list_children,
                                 on_children_listed, listing);
    } else {
        finish_listing(listing, result->code);
    }
}

/* Reads the contenders' data or sends the revocation request. */
static void use_contenders(struct queue_listing *listing)
{
    struct corral *client = listing->call.client;

    if (listing->count > 0) {
        qsort(listing->paths, listing->count, sizeof(char *),
              compare_contenders);
        drop_companions(listing);
    }
    if (!listing->revokes) {
        children_read_each(client, NULL,
                           &(struct corral_result){
                               .names = (const char *const *)listing->paths,
                               .names_count = listing->count},
                           (struct children_read_options){.omits_deleted = true,
                                                          .with_paths = true,
                                                          .retries = true},
                           on_contender_data, listing);
    } else if (listing->maybe_revoked != NULL &&
               (listing->count == 0 ||
                strcmp(listing->paths[0], listing->maybe_revoked) != 0)) {
        /* The holder has left, so do not revoke the successor too. */
        finish_listing(listing, CORRAL_OK);
    } else if (listing->count == 0) {
        finish_listing(listing, CORRAL_NO_NODE);
    } else if (has_waiting_latch(listing)) {
        reason_set("cannot revoke while a Curator LeaderLatch is a waiting "
                   "candidate (stop the leader instead)");
        finish_listing(listing, CORRAL_INVALID_STATE);
    } else {
        retry_write(&listing->writer, WRITE_VERIFIED, send_revoke, on_revoked,
                    listing);
    }
}

/* Returns true if the first child with a bare ID is a semaphore's lease. It
 * could also be a member of a barrier or group, or an ordinary znode. */
static bool is_lease(const struct queue_listing *listing,
                     const struct corral_result *parent,
                     const struct corral_result *child)
{
    int64_t limit;

    if (child->stat != NULL && child->stat->ephemeral_owner == 0) {
        return false;
    }
    /* The servers delete libcorral's empty wait queue, and the parent can have
     * other data than a limit. Only the text of recipe_describe_process() then
     * identifies a lease. */
    return listing->has_kazoo_waiters ||
           parse_int(slice_make(parent->data, parent->data_len), 0, 1,
                     INT32_MAX, &limit) ||
           (child->data_len > 0 &&
            memmem(child->data, child->data_len, " pid ", 5) != NULL);
}

static void on_bare_id_read(void *arg, const struct corral_result *result)
{
    struct queue_listing *listing = arg;

    if (result->code != CORRAL_OK) {
        finish_listing(listing, result->code);
        return;
    }
    if (!is_lease(listing, &result->parts[0], &result->parts[1])) {
        drop_paths(listing, has_bare_id);
    }
    use_contenders(listing);
}

/* Reads only one child with a bare ID, because an ordinary znode can have many.
 * That child is the one to which a revocation would write. */
static void check_bare_ids(struct queue_listing *listing)
{
    const char *paths[] = {listing->call.path, NULL};

    for (size_t i = 0; i < listing->count; i++) {
        if (has_bare_id(listing, listing->paths[i]) &&
            (paths[1] == NULL ||
             compare_contenders(&listing->paths[i], &paths[1]) < 0)) {
            paths[1] = listing->paths[i];
        }
    }
    if (paths[1] == NULL) {
        use_contenders(listing);
        return;
    }
    children_read_each(
        listing->call.client, NULL,
        &(struct corral_result){.names = paths, .names_count = 2},
        (struct children_read_options){.retries = true}, on_bare_id_read,
        listing);
}

/* Returns true if a recipe on the listed path creates such a name in the
 * current parent. */
static bool belongs_to_parent(const struct queue_listing *listing,
                              const char *name)
{
    enum lock_role role = lock_queue_parse_name(name).role;

    if (role == LOCK_ROLE_NONE) {
        return listing->at == PARENT_PATH && lock_queue_is_bare_id(name);
    }
    return !lock_queue_is_companion(name) &&
           (listing->at == PARENT_PATH ||
            (role == LOCK_ROLE_LEASE) ==
                (listing->at == PARENT_CURATOR_LEASES));
}

/* Collects the contenders under one parent, treating a missing parent as
 * empty. */
static void on_children_listed(void *arg, const struct corral_result *result)
{
    struct queue_listing *listing = arg;
    size_t count_before = listing->count;
    bool is_barrier = false;
    char *path;

    if (result->code != CORRAL_OK && result->code != CORRAL_NO_NODE) {
        finish_listing(listing, result->code);
        return;
    }
    path = current_parent_path(listing);
    for (size_t i = 0; i < result->names_count; i++) {
        is_barrier |= strcmp(result->names[i], "ready") == 0;
        if (belongs_to_parent(listing, result->names[i])) {
            listing->paths = mem_grow(listing->paths, &listing->capacity,
                                      listing->count + 1, sizeof(char *));
            listing->paths[listing->count++] =
                recipe_join_path(path, result->names[i]);
        }
    }
    mem_free(path);
    if (listing->at == PARENT_KAZOO_WAITERS) {
        listing->has_kazoo_waiters = result->code == CORRAL_OK;
    } else if (listing->at == PARENT_CURATOR_LEASES &&
               listing->count == count_before) {
        /* Without a lease, PATH/locks is an unrelated lock. */
        drop_paths(listing, is_curator_waiter);
    } else if (is_barrier) {
        drop_paths(listing, has_bare_id);
    }
    if (++listing->at < PARENT_COUNT) {
        retry_until_session_lost(listing->call.client, send_list_children,
                                 on_children_listed, listing);
    } else {
        check_bare_ids(listing);
    }
}

int corral_claim_line(struct corral *client, const char *path,
                      corral_done_fn *done, void *arg)
{
    struct queue_listing listing = {.call = {.client = client, .path = path},
                                    .line_done = done,
                                    .arg = arg};

    if (done == NULL) {
        return reason_null_argument("done");
    }
    return path_call_start(&listing.call, sizeof(listing), send_list_children,
                           on_children_listed);
}

int corral_claim_line_wait(struct corral *client, const char *path,
                           struct corral_result **result)
{
    WAIT_FOR(result, corral_claim_line(client, path,
                                       waiter_complete_with_result, waiting));
}

int corral_claim_revoke(struct corral *client, const char *path,
                        corral_code_fn *done, void *arg)
{
    struct queue_listing listing = {
        .call = {.client = client, .path = path},
        .revokes = true,
        .revoke_done = done,
        .writer = {.client = client, .until_lost = true},
        .arg = arg};

    return path_call_start(&listing.call, sizeof(listing), send_list_children,
                           on_children_listed);
}

int corral_claim_revoke_wait(struct corral *client, const char *path)
{
    WAIT_FOR(NULL, corral_claim_revoke(client, path, waiter_complete_with_code,
                                       waiting));
}
