/* Sets up and tears down a history query, provides the indexes that it needs,
 * and accounts for its work. */
#include "server/history/query.h"

#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/path.h"
#include "znode/acl.h"

#define ARENA_SIZE ((size_t)16 << 10)
#define SCRATCH_SIZE 512
/* Converts the units of base/budget.h to those of index_consume_work_count().
 */
#define WORK_PER_BUDGET_UNIT 256

void query_context_init(struct query_context *query,
                        struct query_sources *sources,
                        const struct history_client_query *question)
{
    struct client_request request;

    *query = (struct query_context){
        .sources = sources,
        .question = question,
        .super = acl_auth_is_superuser(question->auth, question->auth_count),
        .followed_since = ZK_HISTORY_NOW,
        .arena = arena_create(ARENA_SIZE),
        .scratch = arena_create(SCRATCH_SIZE),
        .window.fd = -1,
        .response.cluster =
            slice_make(question->cluster_id, sizeof(question->cluster_id))};
    CHECK(client_request_decode(question->frame, query->arena, &request) == 0);
    query->request = request.history;
    query->has_scope = scope_from_request(&query->request, &query->scope);
}

void query_context_deinit(struct query_context *query)
{
    if (query->window.fd >= 0) {
        /* Nothing was written, so ignore errors. */
        (void)close(query->window.fd);
    }
    buf_deinit(&query->window.bytes);
    buf_deinit(&query->parent.path);
    buf_deinit(&query->unfenced_then.path);
    buf_deinit(&query->unfenced_now.path);
    buf_deinit(&query->deleted);
    mem_free(query->entries);
    arena_destroy(query->scratch);
    arena_destroy(query->arena);
}

int query_update_index(struct query_sources *sources, struct chapter *chapter,
                       const struct index_scope *scope)
{
    zxid_t now = sources->retention.now.zxid;

    chapter_select_index(chapter, scope, now, &sources->indexing);
    sources->retention.changed |= !chapter_is_indexed(chapter, now);
    return chapter_update_index(chapter, now, &sources->indexing);
}

struct index *query_get_index(struct query_context *query,
                              struct chapter *chapter)
{
    if (query->err != 0) {
        return NULL;
    }
    query->err = query_update_index(query->sources, chapter,
                                    query->has_scope ? &query->scope : NULL);
    query->awaited = query->err == ERR_BUSY ? chapter : NULL;
    return query->err == 0 ? chapter->index : NULL;
}

const struct chapter_summary *query_get_summary(struct query_context *query,
                                                struct chapter *chapter)
{
    struct query_sources *sources = query->sources;

    if (query->err != 0 || chapter->newer == NULL) {
        return NULL;
    }
    query->err = chapter_update_summary(chapter, sources->retention.now.zxid,
                                        &sources->indexing);
    if (query->err != 0) {
        sources->retention.changed = true;
        query->awaited = chapter;
        query->awaits_summary = true;
    }
    return query->err != 0 || chapter->summary.failed ? NULL
                                                      : &chapter->summary;
}

bool query_find_current_chapter(struct query_context *query)
{
    struct retention *retention = &query->sources->retention;

    query->live = retention_current_chapter(retention);
    if (query->live != NULL && retention->now.zxid >= query->question->now &&
        query_get_index(query, query->live) != NULL &&
        retention_current_chapter(retention) != NULL) {
        return true;
    }
    query->err = query->err != 0 ? query->err : ERR_BUSY;
    return false;
}

void query_check_indexes(struct query_context *query)
{
    struct query_sources *sources = query->sources;

    for (struct chapter *c = sources->retention.oldest; c != NULL;
         c = c->newer) {
        int err = chapter_check_index(c, &sources->indexing);

        if (err != 0) {
            query->err = err;
            /* A walk may have skipped znodes that the index failed to read. */
            for (size_t i = 0; i < SAVED_WALKS; i++) {
                sources->saved_walks[i].expires_ms = 0;
            }
        } else if (c->index != NULL) {
            chapter_trim_index(c);
        }
    }
}

uint64_t query_total_work(struct query_context *query)
{
    for (struct chapter *c = query->sources->retention.oldest; c != NULL;
         c = c->newer) {
        query->work +=
            c->index == NULL ? 0 : index_consume_work_count(c->index);
    }
    return query->work;
}

bool query_exceeds_work_limit(struct query_context *query, unsigned pages)
{
    return query_total_work(query) > pages * PAGE_WORK;
}

/* Returns true if the client's IP address decides whether the ACL lets the
 * client read. */
static bool read_depends_on_address(const struct history_client_query *question,
                                    const struct zk_acl *acl, size_t count)
{
    bool depends = false;

    for (size_t i = 0; i < count; i++) {
        if (slice_equal_text(acl[i].id.scheme, "ip")) {
            depends |= (acl[i].perms & ZK_PERM_READ) != 0;
        } else if (acl_allows(&acl[i], 1, ZK_PERM_READ, question->auth,
                              question->auth_count)) {
            return false;
        }
    }
    return depends;
}

bool query_acl_allows(struct query_context *query, const struct zk_acl *acl,
                      size_t count, enum zk_perm perm)
{
    const struct history_client_query *question = query->question;

    query->work += WORK_PER_BUDGET_UNIT *
                   acl_check_cost(count, acl_stored_bytes(acl, count),
                                  question->auth_count);
    query->address_matters |= query->address_changed && perm == ZK_PERM_READ &&
                              read_depends_on_address(question, acl, count);
    return acl_allows(acl, count, perm, question->auth, question->auth_count);
}

bool query_acl_names_client(struct query_context *query,
                            const struct zk_acl *acl, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!acl_id_is_world(&acl[i].id) &&
            !slice_equal_text(acl[i].id.scheme, "ip") &&
            query_acl_allows(query, &acl[i], 1, ZK_PERM_READ)) {
            return true;
        }
    }
    return false;
}

bool query_covers_path(const struct query_context *query, struct slice path)
{
    struct slice top = query->request.path;

    if (query->request.depth == 0) {
        return slice_equal(path, top);
    }
    return top.len == 1 || path_is_within(path, top);
}

void query_set_outcome_unknown(struct query_context *query, const char *reason)
{
    query->response.outcome = ZK_HISTORY_UNKNOWN;
    query->response.reason = slice_from_text(reason);
}
