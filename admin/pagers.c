/* Implements the paging of children and of the history. */
#include "admin/pagers.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/wait.h"
#include "proto/path.h"

/* ---- children ------------------------------------------------------------ */

static void on_children(void *arg, const struct corral_result *result)
{
    struct children_pager *pager = arg;
    struct corral_result outcome = *result;

    if (result->code == CORRAL_MARSHALLING_ERROR && !pager->paged &&
        pager->watch == NULL) {
        pager->paged = true;
        outcome.code = children_pager_next(pager, pager->done, pager->arg);
        if (outcome.code == CORRAL_OK) {
            return;
        }
    }
    if (pager->paged && outcome.code == CORRAL_UNIMPLEMENTED) {
        outcome.code = CORRAL_MARSHALLING_ERROR;
    }
    pager->done(pager->arg, &outcome);
}

int children_pager_next(struct children_pager *pager, corral_done_fn *done,
                        void *arg)
{
    pager->done = done;
    pager->arg = arg;
    return pager->paged ? corral_children_page(pager->client, pager->path,
                                               pager->after, on_children, pager)
                        : corral_children(pager->client, pager->path,
                                          pager->watch, on_children, pager);
}

int children_pager_next_wait(struct children_pager *pager,
                             struct corral_result **result)
{
    struct corral *client = pager->client;

    WAIT_FOR(result,
             children_pager_next(pager, waiter_complete_with_result, waiting));
}

/* ---- history ------------------------------------------------------------- */

struct corral_page history_pager_advance(struct history_pager *pager,
                                         const struct corral_page *page)
{
    bool checks_paths = pager->options.question == CORRAL_HISTORY_STATE &&
                        strcmp(pager->path, "/") != 0;

    history_pager_deinit(pager);
    for (size_t i = 0; checks_paths && i < page->entries_count; i++) {
        if (!path_is_within(slice_from_text(page->entries[i].path),
                            slice_from_text(pager->path))) {
            return (struct corral_page){
                .code = CORRAL_DATA_INCONSISTENCY,
                .reason = "invalid reply: the server returned a znode outside "
                          "the requested subtree"};
        }
    }
    if (page->code == CORRAL_OK && page->next != NULL) {
        pager->options.next = pager->next = mem_copy_text(page->next);
        (void)snprintf(pager->cluster, CLUSTER_TEXT_SIZE, "%s", page->cluster);
        pager->options.cluster = pager->cluster;
    }
    return *page;
}

static void on_history_page(void *arg, const struct corral_page *page)
{
    struct history_pager *pager = arg;
    const struct corral_page checked = history_pager_advance(pager, page);

    pager->done(pager->arg, &checked);
}

int history_pager_next(struct history_pager *pager, corral_page_fn *done,
                       void *arg)
{
    pager->done = done;
    pager->arg = arg;
    return corral_history(pager->client, pager->path, &pager->options,
                          on_history_page, pager);
}

struct corral_page history_pager_next_wait(struct history_pager *pager,
                                           struct corral_page **kept)
{
    struct corral_page failed = {.reason = ""};

    corral_page_free(*kept);
    failed.code =
        corral_history_wait(pager->client, pager->path, &pager->options, kept);
    return history_pager_advance(pager, *kept != NULL ? *kept : &failed);
}

void history_pager_deinit(struct history_pager *pager)
{
    mem_free(pager->next);
    pager->options.next = pager->next = NULL;
}
