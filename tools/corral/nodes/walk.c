/* Walks over a subtree level by level, many requests at once. Answers come in
 * the order of the requests, so visits are in order, too. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/result.h"
#include "tools/corral/pipeline.h"
#include "tools/corral/text.h"

struct walker;

/* A node whose requests are under way. */
struct step {
    struct step *next;
    struct walker *walker;
    struct corral_result *acl;
    bool is_root;
    bool paged; /* a page of its children was received */
    char path[];
};

struct walker {
    const struct cli_walk *walk;
    struct corral *client;
    struct cli_pipe pipe;
    struct step *first, **end; /* not yet requested; under the pipe's mutex */
};

static void push(struct walker *walker, const char *parent, const char *name)
{
    bool top = parent == NULL || strcmp(parent, "/") == 0;
    size_t size = (parent == NULL ? 0 : strlen(parent)) + strlen(name) + 2;
    struct step *step;

    if (parent != NULL &&
        (name[0] == '\0' ||
         strchr(name, '/') != NULL || /* no server sends such names */
         (walker->walk->without_system && top &&
          strcmp(name, "zookeeper") == 0))) {
        return;
    }
    step = mem_zalloc(sizeof(*step) + size);
    step->walker = walker;
    step->is_root = parent == NULL;
    (void)snprintf(step->path, size, "%s%s%s", top ? "" : parent,
                   parent == NULL ? "" : "/", name);
    (void)pthread_mutex_lock(&walker->pipe.mutex);
    *walker->end = step;
    walker->end = &step->next;
    (void)pthread_mutex_unlock(&walker->pipe.mutex);
}

/* Takes the next node; waits while answers may add more. NULL: the walk is
 * done. */
static struct step *pop(struct walker *walker)
{
    struct cli_pipe *pipe = &walker->pipe;
    struct step *step = NULL;

    (void)pthread_mutex_lock(&pipe->mutex);
    while (walker->first == NULL && pipe->outstanding > 0 && !pipe->stop) {
        cli_pipe_pause(pipe);
    }
    if (!pipe->stop && walker->first != NULL) {
        step = walker->first;
        walker->first = step->next;
        if (walker->first == NULL) {
            walker->end = &walker->first;
        }
        step->next = NULL;
    }
    (void)pthread_mutex_unlock(&pipe->mutex);
    return step;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const char **cli_sorted_names(const struct corral_result *result)
{
    const char **names = MEM_ARRAY(const char *, result->names_count + 1);

    for (size_t i = 0; i < result->names_count; i++) {
        names[i] = result->names[i];
    }
    qsort(names, result->names_count, sizeof(*names), compare_names);
    return names;
}

/* Visits the node before its children are requested: parents come first. */
static void visit_plain(const struct step *step)
{
    const struct cli_walk *walk = step->walker->walk;

    if (!walk->with_content && !walk->with_stat) {
        walk->visit(walk->arg, &(struct cli_walk_node){.path = step->path});
    }
}

static void finish_step(struct step *step, int code)
{
    struct walker *walker = step->walker;

    if (code == CORRAL_NO_NODE && !step->is_root) {
        code = CORRAL_OK;
    }
    corral_result_free(step->acl);
    step->acl = NULL;
    cli_pipe_answered(&walker->pipe, code, step->path, 0);
    mem_free(step);
}

/* If the server has no pages, its error says nothing about the node. */
static void take_page(void *arg, const struct corral_result *result)
{
    struct step *step = arg;
    struct walker *walker = step->walker;
    int code = result->code;

    if (code == CORRAL_OK) {
        if (!step->paged) {
            visit_plain(step);
            step->paged = true;
        }
        for (size_t i = 0; i < result->names_count; i++) {
            push(walker, step->path, result->names[i]);
        }
        if (result->number > 0 && result->names_count > 0) {
            code = corral_children_page(walker->client, step->path,
                                        result->names[result->names_count - 1],
                                        take_page, step);
            if (code == CORRAL_OK) {
                return;
            }
        }
    }
    finish_step(step,
                code == CORRAL_UNIMPLEMENTED ? CORRAL_MARSHALLING_ERROR : code);
}

static void take_children(void *arg, const struct corral_result *result)
{
    struct step *step = arg;
    struct walker *walker = step->walker;
    const char **names;

    /* The list was too long for a reply. */
    if (result->code == CORRAL_MARSHALLING_ERROR &&
        corral_children_page(walker->client, step->path, NULL, take_page,
                             step) == CORRAL_OK) {
        return;
    }
    if (result->code == CORRAL_OK) {
        names = cli_sorted_names(result);
        for (size_t i = 0; i < result->names_count; i++) {
            push(walker, step->path, names[i]);
        }
        mem_free(names);
    }
    if (result->code == CORRAL_OK || result->code == CORRAL_NO_AUTH) {
        visit_plain(step);
    }
    finish_step(step, result->code);
}

static void take_content(void *arg, const struct corral_result *result)
{
    struct step *step = arg;
    struct walker *walker = step->walker;
    int code = result->code;

    if (code == CORRAL_OK && step->acl != NULL) {
        code = step->acl->code;
    }
    if (code == CORRAL_OK) {
        walker->walk->visit(
            walker->walk->arg,
            &(struct cli_walk_node){step->path, result, step->acl});
        if (result->stat->children_count > 0) {
            code = corral_children(walker->client, step->path, NULL,
                                   take_children, step);
            if (code == CORRAL_OK) {
                return;
            }
        }
    }
    finish_step(step, code);
}

/* The requests of one node come one after the other, so a step never waits for
 * two answers. Different nodes' requests run in parallel. */
static void take_acl(void *arg, const struct corral_result *result)
{
    struct step *step = arg;
    int code;

    step->acl = result_copy(result);
    code =
        corral_get(step->walker->client, step->path, NULL, take_content, step);
    if (code != CORRAL_OK) {
        finish_step(step, code);
    }
}

static void ask(struct step *step)
{
    const struct cli_walk *walk = step->walker->walk;
    struct corral *client = step->walker->client;
    int code;

    if (walk->with_content) {
        code = corral_get_acl(client, step->path, take_acl, step);
    } else if (walk->with_stat) {
        code = corral_exists(client, step->path, NULL, take_content, step);
    } else {
        code = corral_children(client, step->path, NULL, take_children, step);
    }
    if (code != CORRAL_OK) {
        finish_step(step, code);
    }
}

int cli_walk(struct cli *cli, struct corral *client,
             const struct cli_walk *walk)
{
    struct walker walker = {.walk = walk, .client = client};
    struct step *step;
    int status;

    cli_pipe_init(&walker.pipe, cli, walk->what);
    walker.pipe.reads = true;
    walker.end = &walker.first;
    push(&walker, NULL, walk->path);
    while ((step = pop(&walker)) != NULL) {
        if (!cli_pipe_send(&walker.pipe, 0)) {
            mem_free(step);
            break;
        }
        ask(step);
    }
    status = cli_pipe_finish(&walker.pipe);
    while ((step = walker.first) != NULL) {
        walker.first = step->next;
        mem_free(step);
    }
    return status;
}

/* ---- all paths ----------------------------------------------------------- */

void cli_paths_add(struct cli_paths *paths, struct slice text)
{
    char *copy = mem_zalloc(text.len + 2);

    memcpy(copy, text.ptr, text.len);
    paths->items = mem_grow(paths->items, &paths->capacity, paths->count + 1,
                            sizeof(*paths->items));
    paths->items[paths->count++] = copy;
}

static void keep_path(void *arg, const struct cli_walk_node *node)
{
    cli_paths_add(arg, slice_from_text(node->path));
}

int cli_paths_below(struct cli *cli, struct corral *client, const char *path,
                    struct cli_paths *paths)
{
    const struct cli_walk walk = {
        .path = path,
        .what = "list",
        .visit = keep_path,
        .arg = paths,
    };

    return cli_walk(cli, client, &walk);
}

void cli_paths_finish(struct cli_paths *paths)
{
    for (size_t i = 0; i < paths->count; i++) {
        mem_free(paths->items[i]);
    }
    mem_free(paths->items);
    *paths = (struct cli_paths){0};
}
