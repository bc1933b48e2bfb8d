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
/* Converts the units of base/budget.h to those of index_take_work(). */
#define WORK_PER_BUDGET_UNIT 256

void asking_init(struct asking *asking, struct sources *sources,
                 const struct history_question *question)
{
    struct client_request request;

    *asking = (struct asking){
        .sources = sources,
        .question = question,
        .super = acl_is_super(question->auth, question->auth_count),
        .arena = arena_create(ARENA_SIZE),
        .scratch = arena_create(SCRATCH_SIZE),
        .window.fd = -1,
        .response.cluster =
            slice_make(question->cluster_id, sizeof(question->cluster_id))};
    CHECK(client_request_decode(question->frame, asking->arena, &request) == 0);
    asking->request = request.history;
}

void asking_finish(struct asking *asking)
{
    if (asking->window.fd >= 0) {
        /* Nothing was written, so ignore errors. */
        (void)close(asking->window.fd);
    }
    buf_finish(&asking->window.bytes);
    buf_finish(&asking->parent.path);
    buf_finish(&asking->unfenced_then.path);
    buf_finish(&asking->unfenced_now.path);
    buf_finish(&asking->deleted);
    mem_free(asking->entries);
    arena_destroy(asking->scratch);
    arena_destroy(asking->arena);
}

struct index *asking_index(struct asking *asking, struct chapter *chapter)
{
    struct sources *sources = asking->sources;
    zxid_t now = sources->shelf.now.zxid;

    if (asking->err != 0) {
        return NULL;
    }
    sources->shelf.changed |= !chapter_is_indexed(chapter, now);
    asking->err = chapter_index(chapter, now, &sources->indexing);
    return asking->err == 0 ? chapter->index : NULL;
}

bool asking_find_live(struct asking *asking)
{
    struct shelf *shelf = &asking->sources->shelf;

    asking->live = shelf_live(shelf);
    if (asking->live != NULL && shelf->now.zxid >= asking->question->now &&
        asking_index(asking, asking->live) != NULL &&
        shelf_live(shelf) != NULL) {
        return true;
    }
    asking->err = asking->err != 0 ? asking->err : ERR_BUSY;
    return false;
}

void asking_check(struct asking *asking)
{
    struct sources *sources = asking->sources;

    for (struct chapter *c = sources->shelf.oldest; c != NULL; c = c->newer) {
        int err = chapter_check_index(c, &sources->indexing);

        if (err != 0) {
            asking->err = err;
            /* A walk may have skipped znodes that the index failed to read. */
            for (size_t i = 0; i < SAVED_WALKS; i++) {
                sources->saved_walks[i].expires_ms = 0;
            }
        } else if (c->index != NULL) {
            chapter_trim_index(c);
        }
    }
}

uint64_t asking_work(struct asking *asking)
{
    for (struct chapter *c = asking->sources->shelf.oldest; c != NULL;
         c = c->newer) {
        asking->work += c->index == NULL ? 0 : index_take_work(c->index);
    }
    return asking->work;
}

bool asking_has_worked(struct asking *asking, unsigned pages)
{
    return asking_work(asking) > pages * PAGE_WORK;
}

bool asking_acl_allows(struct asking *asking, const struct zk_acl *acl,
                       size_t count, enum zk_perm perm)
{
    const struct history_question *question = asking->question;

    asking->work += WORK_PER_BUDGET_UNIT *
                    acl_allows_cost(count, acl_stored_bytes(acl, count),
                                    question->auth_count);
    return acl_allows(acl, count, perm, question->auth, question->auth_count);
}

bool asking_covers(const struct asking *asking, struct slice path)
{
    struct slice top = asking->request.path;

    if (asking->request.depth == 0) {
        return slice_equal(path, top);
    }
    return top.len == 1 || path_is_within(path, top);
}

void asking_unknown(struct asking *asking, const char *reason)
{
    asking->response.outcome = ZK_HISTORY_UNKNOWN;
    asking->response.reason = slice_from_text(reason);
}
