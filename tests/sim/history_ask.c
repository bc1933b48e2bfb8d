/* Asks a server's history, and checks what holds for every entry. */
#include <stdarg.h>

#include "base/check.h"
#include "base/clock.h"
#include "proto/fence.h"
#include "proto/path.h"
#include "tests/sim/history_internal.h"
#include "tests/sim/model.h"
#include "znode/acl.h"

/* Each try does a slice of work, or lets the store begin a chapter. */
#define TRIES_MAX 100

static struct mirror *mirror_of(const struct question *q)
{
    return &q->all->mirrors[q->server->id];
}

/* The store stamps chapters by the real clock. */
void history_advance_on(struct histories *all, struct server *server)
{
    struct mirror *mirror = &all->mirrors[server->id];
    zxid_t applied = replica_durable_zxid(server->replica);

    if (applied > mirror->applied_max) {
        mirror->applied_max = applied;
    }
    history_advance(
        mirror->history,
        (struct history_now){applied, 1 + (int64_t)(all->sim->now_us / SIM_MS),
                             clock_wall_ms() + server->wall_offset_ms});
}

struct question question_make(struct histories *all, struct server *server,
                              const struct identity_of *identity,
                              struct zk_history_request request)
{
    request.options |= ZK_HISTORY_VALUES | ZK_HISTORY_EXACT_ACLS;
    request.limit =
        history_draw(all, 2) == 0 ? 0 : 1 + (int32_t)history_draw(all, 20);
    return (struct question){
        .all = all,
        .server = server,
        .identity = identity,
        .request = request,
        .now = past_at(&all->past, replica_durable_zxid(server->replica))};
}

void question_fail(const struct question *q, const char *format, ...)
{
    static const char *const names[] = {"", "the log", "the state",
                                        "the changes", "the chapters"};
    char text[512];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    sim_fail(q->all->sim,
             "History: server %u at 0x%llx, asked by %s for %s of %.*s at "
             "0x%llx: %s",
             q->server->id, (unsigned long long)q->now->zxid, q->identity->name,
             names[q->request.question], (int)q->request.path.len,
             q->request.path.ptr, (unsigned long long)q->request.zxid, text);
}

static void ask(struct question *q)
{
    struct mirror *mirror = mirror_of(q);
    struct history_client_query question = {.auth = q->identity->auth,
                                            .auth_count = 2,
                                            .now = q->now->zxid,
                                            .session_start = 1,
                                            .administers =
                                                q->identity->administers};
    struct client_reply reply = {.history.outcome = ZK_HISTORY_BUSY};
    struct buf frame = {0}, packet = {0};

    client_request_encode(
        &(struct client_request){.op = ZK_OP_HISTORY, .history = q->request},
        &frame);
    question.frame = slice_after(buf_bytes(&frame), 4);
    memcpy(question.cluster_id, mirror->cluster_id, sizeof(mirror->cluster_id));
    for (unsigned tries = 0; tries < TRIES_MAX; tries++) {
        history_advance_on(q->all, q->server);
        if (history_answer_query(mirror->history, &question, &packet)) {
            CHECK(client_reply_decode(
                      arena_copy(q->all->arena,
                                 slice_after(buf_bytes(&packet), 4)),
                      ZK_OP_HISTORY, q->all->arena, &reply) == 0);
            break;
        }
        (void)mirror_idle(mirror); /* the next tick reports a failure */
    }
    q->code = reply.code;
    q->page = reply.history;
    buf_deinit(&frame);
    buf_deinit(&packet);
}

bool question_next_page(struct question *q)
{
    struct zk_history_entry *entries;

    if (!slice_is_absent(q->page.next)) {
        q->request.next = q->page.next;
        q->request.zxid = q->page.zxid;
        q->request.options &= ~ZK_HISTORY_BY_TIME;
    }
    ask(q);
    /* Ask for less, so that the rest of the answer can still be checked. */
    if (q->code == ZK_OK && q->page.outcome == ZK_HISTORY_UNKNOWN &&
        (q->page.notes & ZK_HISTORY_VALUES_WITHHELD) != 0 &&
        slice_is_absent(q->request.subscription)) {
        q->request.options &= q->request.question == ZK_HISTORY_LOG
                                  ? ~ZK_HISTORY_EXACT_ACLS
                                  : ~ZK_HISTORY_VALUES;
        ask(q);
    }
    if (q->code != ZK_OK || q->page.outcome != ZK_HISTORY_ANSWERED) {
        if (q->code == ZK_OK && q->page.outcome != ZK_HISTORY_UNKNOWN) {
            sim_count(q->all->sim, "questions while a history is busy or off");
        }
        return false;
    }
    entries = ARENA_NEW(q->all->arena, struct zk_history_entry,
                        q->count + q->page.entries_count);
    for (size_t i = 0; i < q->count + q->page.entries_count; i++) {
        entries[i] =
            i < q->count ? q->entries[i] : q->page.entries[i - q->count];
    }
    q->entries = entries;
    q->count += q->page.entries_count;
    return true;
}

bool question_all_pages(struct question *q)
{
    while (question_next_page(q)) {
        if (slice_is_absent(q->page.next)) {
            return true;
        }
    }
    return false;
}

zxid_t question_reach(const struct question *q, zxid_t zxid)
{
    struct history_status status;
    zxid_t first = UINT64_MAX;

    history_status(mirror_of(q)->history, &status);
    for (size_t i = status.chapters_count; i-- > 0;) {
        const struct zk_history_chapter *chapter = &status.chapters[i];

        if (first == UINT64_MAX
                ? chapter->first <= zxid && zxid <= chapter->last
                : chapter->last == first) {
            first = chapter->first;
        }
    }
    return first;
}

void past_trace(struct histories *all, const struct moment *from,
                const struct moment *to, struct slice path)
{
    for (; from <= to && sim_tracing(all->sim); from++) {
        for (size_t i = 0; i < from->changes_count; i++) {
            const struct happening *change = &from->changes[i];
            const struct was *was = past_find(from, change->path);
            struct zk_acl last =
                was == NULL
                    ? (struct zk_acl){0, {SLICE_LITERAL(""), SLICE_LITERAL("")}}
                    : was->acl[was->acl_count - 1];

            if (path_is_within(path, change->path) ||
                path_is_within(change->path, SLICE_LITERAL(FENCES_PATH))) {
                sim_trace(all->sim, 0, "! 0x%llx: kind %d %.*s, then %.*s:%d",
                          (unsigned long long)from->zxid, (int)change->kind,
                          (int)change->path.len, change->path.ptr,
                          (int)min_size(last.id.id.len, 3), last.id.id.ptr,
                          last.perms);
            }
        }
    }
}

static bool is_same(struct slice a, struct slice b)
{
    return slice_is_absent(a) == slice_is_absent(b) && slice_equal(a, b);
}

static bool has_data(const struct question *q,
                     const struct zk_history_entry *entry, struct slice data)
{
    if (past_is_computed(entry->path)) {
        return (entry->flags & ZK_HISTORY_NOT_RECORDED) != 0 &&
               slice_is_absent(entry->data);
    }
    if ((entry->flags & ZK_HISTORY_WITHHELD) != 0) {
        return slice_is_absent(entry->data);
    }
    if ((q->request.options & ZK_HISTORY_VALUES) == 0 &&
        slice_is_absent(entry->data)) {
        return true;
    }
    return (entry->flags & ZK_HISTORY_DATA_LOST) != 0
               ? mirror_of(q)->damaged && slice_is_absent(entry->data)
               : is_same(entry->data, data);
}

static bool has_stat(const struct zk_history_entry *entry,
                     const struct zk_stat *b)
{
    const struct zk_stat *a = &entry->stat;
    bool withheld = (entry->flags & ZK_HISTORY_WITHHELD) != 0;

    return a->czxid == b->czxid && a->mzxid == b->mzxid &&
           a->pzxid == b->pzxid && a->ctime == b->ctime &&
           a->mtime == b->mtime && a->version == b->version &&
           a->cversion == b->cversion && a->aversion == b->aversion &&
           a->ephemeral_owner == b->ephemeral_owner &&
           a->data_length == (withheld ? 0 : b->data_length) &&
           a->num_children == b->num_children;
}

static bool administers(const struct question *q, const struct was *was)
{
    return was == NULL || acl_allows(was->acl, was->acl_count, ZK_PERM_ADMIN,
                                     q->identity->auth, 2);
}

static bool has_acl(const struct question *q,
                    const struct zk_history_entry *entry, const struct was *was)
{
    bool masked = (entry->flags & ZK_HISTORY_ACL_MASKED) != 0;
    const struct zk_acl *acl =
        masked ? acl_mask_digests(was->acl, was->acl_count, q->all->arena)
               : was->acl;
    bool same = entry->acl_count == was->acl_count &&
                !(masked && q->identity == history_identities);

    for (size_t i = 0; same && i < was->acl_count; i++) {
        same = entry->acl[i].perms == acl[i].perms &&
               slice_equal(entry->acl[i].id.scheme, acl[i].id.scheme) &&
               slice_equal(entry->acl[i].id.id, acl[i].id.id) &&
               (masked || !slice_equal_text(acl[i].id.scheme, "digest") ||
                (administers(q, was) &&
                 administers(q, past_find(q->now, was->path))));
    }
    return same;
}

static bool names_identity(const struct question *q, const struct was *was)
{
    for (size_t i = 0; i < was->acl_count; i++) {
        if (slice_equal_text(was->acl[i].id.scheme, "digest") &&
            (was->acl[i].perms & ZK_PERM_READ) != 0 &&
            slice_equal(was->acl[i].id.id, q->identity->auth[1].id)) {
            return true;
        }
    }
    return false;
}

static bool holds_value(const struct moment *moment, const struct was *was)
{
    const struct was *other = past_find(moment, was->path);

    return other != NULL && other->stat.czxid == was->stat.czxid &&
           other->stat.mzxid == was->stat.mzxid &&
           is_same(other->data, was->data);
}

/* Returns true if the entry's value is withheld exactly if it is private.
 * Accepts both if a subtree ACL might name the identity. */
static bool has_privacy(const struct question *q,
                        const struct zk_history_entry *entry,
                        const struct moment *then, const struct was *was)
{
    struct history_subscription subscription =
        history_subscription_decode(q->request.subscription);
    bool withheld = (entry->flags & ZK_HISTORY_WITHHELD) != 0;
    bool has_name = slice_equal_text(q->identity->auth[1].scheme, "digest");

    if (q->identity->administers || names_identity(q, was) ||
        holds_value(q->now, was) || past_is_computed(was->path)) {
        return !withheld;
    }
    if (q->request.subscription.len > 0) {
        const struct moment *began = past_at(&q->all->past, subscription.began);

        if (then >= began || holds_value(began, was)) {
            return !withheld;
        }
    }
    return withheld ||
           (has_name &&
            (past_find(then, SLICE_LITERAL(FENCES_PATH)) != NULL ||
             past_find(q->now, SLICE_LITERAL(FENCES_PATH)) != NULL));
}

void question_check_node(const struct question *q,
                         const struct zk_history_entry *entry,
                         const struct moment *then)
{
    const struct was *was = past_find(then, entry->path);
    const char *wrong =
        was == NULL ? "was not there"
        : past_right(then, q->now, q->request.path, entry->path, q->identity) ==
                PAST_HIDDEN
            ? "may not be read"
        : !has_privacy(q, entry, then, was) ? "is wrongly withheld or revealed"
        : !has_data(q, entry, was->data)    ? "had other data"
        : !has_stat(entry, &was->stat) || entry->owner != was->owner
            ? "had another stat"
        : (uint64_t)entry->flags >> ZK_HISTORY_SEQUENCE_SHIFT !=
                was->sequence >> 31
            ? "had another sequence counter"
        : !has_acl(q, entry, was) ? "had another ACL, or one with fewer hashes"
                                  : NULL;

    if (wrong != NULL) {
        question_fail(q, "%.*s of 0x%llx (kind %d) %s", (int)entry->path.len,
                      entry->path.ptr, (unsigned long long)then->zxid,
                      entry->kind, wrong);
        past_trace(q->all, q->all->past.moments, q->now, entry->path);
    }
}

/* A server whose history begins after the who was said does not know it. */
static bool has_who(const struct question *q,
                    const struct zk_history_entry *entry,
                    const struct moment *moment)
{
    if (!q->identity->administers) {
        return entry->session == 0 && slice_is_absent(entry->who);
    }
    if (slice_is_absent(entry->who) && !slice_is_absent(moment->who) &&
        question_reach(q, moment->zxid - 1) >= moment->who_zxid) {
        sim_count(q->all->sim, "changes whose who is before a history");
        return entry->session == moment->session_id;
    }
    return entry->session == moment->session_id &&
           is_same(entry->who, moment->who);
}

static bool has_happened(const struct question *q,
                         const struct zk_history_entry *entry,
                         const struct moment *moment)
{
    for (size_t i = 0; i < moment->changes_count; i++) {
        const struct happening *change = &moment->changes[i];

        if ((int32_t)change->kind == entry->kind &&
            slice_equal(change->path, entry->path) &&
            (change->kind > ZK_HISTORY_SET ||
             has_data(q, entry, change->data))) {
            return true;
        }
    }
    return entry->kind == ZK_HISTORY_APPEARED || entry->kind == ZK_HISTORY_GONE;
}

void question_check_change(const struct question *q,
                           const struct zk_history_entry *entry)
{
    const struct moment *moment = past_at(&q->all->past, entry->zxid);
    bool removes = entry->kind == ZK_HISTORY_DELETED ||
                   entry->kind == ZK_HISTORY_EXPIRED ||
                   entry->kind == ZK_HISTORY_GONE;

    if (moment->zxid != entry->zxid || moment > q->now ||
        moment->time_ms != entry->time || !has_happened(q, entry, moment) ||
        !question_covers(q, entry->path)) {
        question_fail(q, "0x%llx made no such change (%d) of %.*s",
                      (unsigned long long)entry->zxid, entry->kind,
                      (int)entry->path.len, entry->path.ptr);
    } else if (!has_who(q, entry, moment)) {
        question_fail(q, "0x%llx is not to be told with who \"%.*s\"",
                      (unsigned long long)entry->zxid, (int)entry->who.len,
                      entry->who.len == 0 ? "" : (const char *)entry->who.ptr);
    } else if ((entry->flags & ZK_HISTORY_NAME_ONLY) == 0 &&
               !moment->is_multi) {
        question_check_node(q, entry, removes ? moment - 1 : moment);
    }
    sim_count(q->all->sim, "changes compared");
}

bool question_covers(const struct question *q, struct slice path)
{
    struct slice top = q->request.path;

    return q->request.depth == 0 ? slice_equal(path, top)
                                 : top.len == 1 || path_is_within(path, top);
}

static uint64_t hash_of(zxid_t zxid, int32_t kind, struct slice path)
{
    return (model_hash(path) + (uint64_t)kind) * (2 * zxid + 1);
}

void question_check_complete(const struct question *q, zxid_t after,
                             zxid_t last)
{
    uint64_t sum = 0;
    bool restored = false;

    for (const struct moment *at = past_at(&q->all->past, after) + 1;
         at <= q->now && at->zxid <= last; at++) {
        restored = restored || !at->is_txn;
        for (size_t i = 0; i < at->changes_count; i++) {
            if (question_covers(q, at->changes[i].path)) {
                sum += hash_of(at->zxid, (int32_t)at->changes[i].kind,
                               at->changes[i].path);
            }
        }
    }
    for (size_t i = 0; i < q->count; i++) {
        const struct zk_history_entry *entry = &q->entries[i];

        if (entry->zxid > after && entry->zxid <= last &&
            entry->kind != ZK_HISTORY_GAP) {
            sum -= hash_of(entry->zxid, entry->kind, entry->path);
        }
    }
    if (sum != 0 || restored) {
        question_fail(q, "from 0x%llx to 0x%llx %s", (unsigned long long)after,
                      (unsigned long long)last,
                      restored ? "is a restore, but no gap"
                               : "changes are missing or told twice");
    }
}
