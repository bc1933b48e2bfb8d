/* Calls that go through a whole subtree and report their progress: walks,
 * exports and deletions.
 *
 * All are one walk: nodes that are to be looked at stand in a queue, and a
 * window of them is asked for at once. A node is sent, or noted for deletion,
 * before its children join the queue: so parents come first, and are deleted
 * last. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/map.h"
#include "base/mem.h"
#include "client-lib/acl_text.h"
#include "http/gateway/gateway_internal.h"

enum {
    WINDOW = 64,       /* nodes that are asked for at once */
    WINDOW_EXPORT = 8, /* the same with their data, which are in memory then */
    PROGRESS_MS = 200, /* between two lines of a deletion */
};
#define PATHS_MAX ((size_t)256 << 20) /* bytes of paths that are noted */

enum kind { WALK, EXPORT, DELETE, FIND };

/* The sums of a child, for /v1/du. */
struct sum {
    struct map_link link; /* key: path */
    struct found_sums size;
    char path[];
};

struct walk {
    struct call *call;
    enum kind kind;
    const char *match;
    int64_t limit;
    struct buf queue, to_delete; /* paths, each with a NUL behind it */
    size_t queue_at;             /* bytes of the queue that are done with */
    size_t asked;                /* nodes, or deletions, without an answer */
    int64_t nodes, deleted, progress_ms;
    bool found;                 /* the first node is there */
    bool deleting, begun;       /* the second half of DELETE; the answer */
    struct search_request find; /* FIND; nodes also counts what was found */
    struct found_totals totals;
    struct map sums;
    int code; /* the first error, and of which path */
    char *about;
};

/* A node that is being read. */
struct step {
    struct walk *walk;
    struct buf line; /* the line that is sent about it */
    struct json json;
    size_t missing; /* answers */
    bool ephemeral;
    bool found; /* FIND: it meets the conditions */
    char path[];
};

static void pump(void *arg);

/* Takes find's strings, which live as long as the request. */
static void begin(struct call *call, enum kind kind, int64_t limit,
                  const struct search_request *find)
{
    struct walk *walk = MEM_NEW(struct walk);

    walk->call = call;
    walk->kind = kind;
    walk->match = http_query(call->request, "match");
    walk->limit = limit;
    if (find != NULL) {
        walk->find = *find;
    }
    map_init(&walk->sums, 0);
    buf_append(&walk->queue, slice_make(call->path, strlen(call->path) + 1));
    http_on_drained(call->request, pump, walk);
    http_on_gone(call->request, pump, walk);
    pump(walk);
}

static void start(struct call *call, enum kind kind)
{
    int64_t limit = INT64_MAX;

    if (call_number(call, "limit", 1, INT64_MAX, &limit)) {
        begin(call, kind, limit, NULL);
    }
}

void subtree_find(struct call *call, const struct search_request *asked)
{
    begin(call, FIND, asked->limit, asked);
}

void api_tree_get(struct call *call)
{
    start(call, WALK);
}

void api_export_get(struct call *call)
{
    start(call, EXPORT);
}

void api_tree_delete(struct call *call)
{
    if (strcmp(call->path, "/") == 0) {
        call_refuse(call, 400, "BAD_ARGUMENTS", "/ cannot be deleted");
    } else {
        start(call, DELETE);
    }
}

static void fail(struct walk *walk, int code, const char *path)
{
    if (walk->code == CORRAL_OK) {
        walk->code = code;
        walk->about = mem_copy_text(path);
    }
}

static bool is_stopped(const struct walk *walk)
{
    return walk->code != CORRAL_OK || walk->nodes >= walk->limit ||
           http_is_gone(walk->call->request);
}

static bool has_more(const struct walk *walk)
{
    return walk->deleting ? walk->to_delete.len > 0
                          : walk->queue.len > walk->queue_at;
}

static void hold(const struct walk *walk)
{
    http_hold(walk->call->request,
              walk->queue.capacity + walk->to_delete.capacity);
}

/* Both give a path that lives until another one is noted. */
static const char *take_first(struct walk *walk)
{
    struct buf *queue = &walk->queue;
    const char *path;

    if (walk->queue_at > queue->len / 2) {
        queue->len -= walk->queue_at;
        memmove(queue->data, queue->data + walk->queue_at, queue->len);
        walk->queue_at = 0;
    }
    path = (const char *)queue->data + walk->queue_at;
    walk->queue_at += strlen(path) + 1;
    return path;
}

/* code: of a call that asked something for the step. */
static void expect(struct step *step, int code)
{
    if (code == CORRAL_OK) {
        step->missing++;
    } else {
        fail(step->walk, code, step->path);
    }
}

/* Counts an answer; the last one ends the step. */
static void end_answer(struct step *step)
{
    struct walk *walk = step->walk;

    if (--step->missing == 0) {
        buf_finish(&step->line);
        mem_free(step);
        walk->asked--;
        pump(walk);
    }
}

/* Another client may delete nodes during the walk. */
static bool is_sound(struct step *step, int code)
{
    struct walk *walk = step->walk;

    if (code == CORRAL_OK) {
        walk->found = true;
    } else if (code != CORRAL_NO_NODE || !walk->found) {
        fail(walk, code, step->path);
    }
    return code == CORRAL_OK;
}

static void on_content(void *arg, const struct corral_result *result)
{
    struct step *step = arg;
    const struct corral_stat *stat = result->stat;

    if (is_sound(step, result->code)) {
        int64_t next = next_sequence(stat);

        json_bytes(&step->json, "data",
                   slice_make(result->data, result->data_len));
        if (next > 0) {
            json_int(&step->json, "sequence", next);
        }
        if (stat->ephemeral_owner != 0) {
            step->ephemeral = true;
            json_text(&step->json, "kind", "ephemeral");
        }
        if (http_query(step->walk->call->request, "stat") != NULL) {
            json_stat(&step->json, stat);
        }
    }
    end_answer(step);
}

/* Adds a node to the child that it is, or is below. */
static void add_sum(struct walk *walk, const char *path, int64_t bytes)
{
    const char *root = walk->call->path;
    size_t begin = strcmp(root, "/") == 0 ? 0 : strlen(root), len;
    const struct found_sums size = found_sums_of_node(path, bytes);
    struct map_link *link;
    struct sum *sum;

    /* The znode itself is counted when its line is written. */
    walk->totals.found.bytes += size.bytes;
    walk->totals.found.name_bytes += size.name_bytes;
    if (path[begin] == '\0' || path[begin + 1] == '\0') {
        return; /* the node itself */
    }
    len = begin + 1 + strcspn(path + begin + 1, "/");
    link = map_find_bytes(&walk->sums, slice_make(path, len));
    sum = MAP_ENTRY(link, struct sum, link);
    if (link == NULL) {
        sum = mem_zalloc(sizeof(*sum) + len + 1);
        memcpy(sum->path, path, len);
        map_add_bytes(&walk->sums, &sum->link, slice_make(sum->path, len));
    }
    found_sums_add(&sum->size, size);
}

static void on_candidate(void *arg, const struct corral_result *result)
{
    struct step *step = arg;
    struct walk *walk = step->walk;
    const struct corral_stat *stat = result->stat;

    if (result->code == CORRAL_NO_AUTH && walk->found) {
        walk->totals.visited++; /* on_children() counts it as unreadable */
    } else if (is_sound(step, result->code)) {
        walk->totals.visited++;
        step->found = found_matches(&walk->find.find, step->path, stat,
                                    slice_make(result->data, result->data_len));
        if (step->found && walk->find.sums) {
            add_sum(walk, step->path, stat->data_length);
        } else if (step->found) {
            found_json(&step->json, (int32_t)found_kind_of(stat), stat);
        }
    }
    end_answer(step);
}

static void fail_masked(struct step *step)
{
    struct buf about = {0};

    buf_printf(&about, "%s (passwords in its ACL are hidden from you)",
               step->path);
    fail(step->walk, CORRAL_NO_AUTH, buf_text(&about));
    buf_finish(&about);
}

static void on_acl(void *arg, const struct corral_result *result)
{
    struct step *step = arg;

    if (is_sound(step, result->code) &&
        !acl_is_open(result->acl, result->acl_count)) {
        json_acl(&step->json, "acl", result->acl, result->acl_count, true);
        /* An import makes no ephemeral nodes. */
        if (!step->ephemeral && acl_is_masked(result->acl, result->acl_count)) {
            fail_masked(step);
        }
    }
    end_answer(step);
}

static int compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void push_children(struct step *step, const struct corral_result *result)
{
    struct walk *walk = step->walk;
    bool root = strcmp(step->path, "/") == 0;
    const char **names;

    if (is_stopped(walk)) {
        return;
    }
    names = MEM_ARRAY(const char *, result->names_count + 1);
    for (size_t i = 0; i < result->names_count; i++) {
        names[i] = result->names[i];
    }
    qsort(names, result->names_count, sizeof(*names), compare);
    for (size_t i = 0; i < result->names_count; i++) {
        if (walk->kind == EXPORT && root &&
            strcmp(names[i], "zookeeper") == 0) {
            continue; /* the servers' own */
        }
        buf_printf(&walk->queue, "%s/%s", root ? "" : step->path, names[i]);
        buf_append(&walk->queue, slice_make("", 1));
    }
    mem_free(names);
    hold(walk);
    if (walk->queue.len + walk->to_delete.len > PATHS_MAX) {
        fail(walk, CORRAL_MARSHALLING_ERROR, step->path);
    }
}

static void on_page(void *arg, const struct corral_result *result)
{
    struct step *step = arg;

    if (is_sound(step, result->code)) {
        push_children(step, result);
    }
    if (result->code == CORRAL_OK && result->number > 0 &&
        result->names_count > 0) {
        expect(step,
               corral_children_page(step->walk->call->client, step->path,
                                    result->names[result->names_count - 1],
                                    on_page, step));
    }
    end_answer(step);
}

/* Sends the line, and frees it. */
static void write_line(struct walk *walk, struct buf *line)
{
    struct http_request *request = walk->call->request;

    if (!walk->begun) {
        walk->begun = true;
        http_begin(request, 200, "application/x-ndjson");
        if (walk->kind == EXPORT) {
            struct buf first = {0};
            struct json json = {.out = &first};

            json_open(&json, NULL, '{');
            json_int(&json, "corral_export", 1);
            json_text(&json, "root", walk->call->path);
            json_close(&json, '}');
            write_line(walk, &first);
        }
    }
    buf_append_text(line, "\n");
    http_write(request, buf_bytes(line));
    buf_finish(line);
}

static void write_progress(struct walk *walk, bool done)
{
    int64_t now_ms = clock_monotonic_ms();
    struct buf line = {0};
    struct json json = {.out = &line};

    if (!done && now_ms - walk->progress_ms < PROGRESS_MS) {
        return;
    }
    walk->progress_ms = now_ms;
    json_open(&json, NULL, '{');
    json_int(&json, "found", walk->nodes);
    json_int(&json, "deleted", walk->deleted);
    if (done) {
        json_bool(&json, "done", true);
    }
    json_close(&json, '}');
    write_line(walk, &line);
}

static void write_node(struct step *step)
{
    struct walk *walk = step->walk;

    if (walk->kind == DELETE) {
        buf_append(&walk->to_delete,
                   slice_make(step->path, strlen(step->path) + 1));
        walk->nodes++;
        write_progress(walk, false);
        return;
    }
    if (is_stopped(walk) || (walk->kind == FIND && !step->found) ||
        (walk->match != NULL &&
         strcasestr(strrchr(step->path, '/') + 1, walk->match) == NULL)) {
        return;
    }
    walk->nodes++;
    if (!walk->find.sums) {
        json_close(&step->json, '}');
        write_line(walk, &step->line);
    }
}

static void on_children(void *arg, const struct corral_result *result)
{
    struct step *step = arg;
    struct corral *client = step->walk->call->client;
    int code = result->code;

    if (code == CORRAL_MARSHALLING_ERROR) { /* too long for one reply */
        write_node(step);
        expect(step,
               corral_children_page(client, step->path, NULL, on_page, step));
    } else if (code == CORRAL_NO_AUTH &&
               (step->walk->kind == WALK || step->walk->kind == FIND)) {
        step->walk->totals.unreadable++;
        write_node(step);
    } else if (is_sound(step, code)) {
        write_node(step);
        push_children(step, result);
    }
    end_answer(step);
}

static void ask_node(struct walk *walk)
{
    struct corral *client = walk->call->client;
    const char *path = take_first(walk);
    size_t size = strlen(path) + 1;
    struct step *step = mem_zalloc(sizeof(*step) + size);

    step->walk = walk;
    step->json.out = &step->line;
    memcpy(step->path, path, size);
    json_open(&step->json, NULL, '{');
    json_text(&step->json, "path", step->path);
    if (walk->kind == EXPORT) {
        expect(step, corral_get(client, step->path, NULL, on_content, step));
        expect(step, corral_get_acl(client, step->path, on_acl, step));
    }
    if (walk->kind == FIND) {
        expect(
            step,
            walk->find.find.text.len > 0
                ? corral_get(client, step->path, NULL, on_candidate, step)
                : corral_exists(client, step->path, NULL, on_candidate, step));
    }
    /* Answers come in the order of the calls: this one ends the line. */
    expect(step, corral_children(client, step->path, NULL, on_children, step));
    if (step->missing > 0) {
        walk->asked++;
    } else {
        buf_finish(&step->line);
        mem_free(step);
    }
}

/* Frees the sums; sends them unless there was an error. */
static void write_sums(struct walk *walk)
{
    struct map_link *link;

    while ((link = map_first(&walk->sums)) != NULL) {
        struct sum *sum = MAP_ENTRY(link, struct sum, link);
        struct buf line = {0};
        struct json json = {.out = &line};

        if (walk->code == CORRAL_OK) {
            json_open(&json, NULL, '{');
            json_text(&json, "path", sum->path);
            found_json_sums(&json, &sum->size);
            json_close(&json, '}');
            write_line(walk, &line);
        }
        map_remove(&walk->sums, link);
        mem_free(sum);
    }
    map_finish(&walk->sums);
}

static void finish(struct walk *walk)
{
    struct call *call = walk->call;
    struct buf line = {0};
    struct json json = {.out = &line};

    http_on_gone(call->request, NULL, NULL);
    write_sums(walk);
    if (walk->code != CORRAL_OK && !walk->begun) {
        call_fail(call, walk->code, walk->about);
    } else {
        if (walk->kind == DELETE && walk->code == CORRAL_OK) {
            write_progress(walk, true);
        } else {
            json_open(&json, NULL, '{');
            if (walk->code != CORRAL_OK) {
                json_error(&json, walk->code, walk->about);
            } else if (walk->kind == FIND) {
                if (walk->find.sums) {
                    json_text(&json, "path", call->path);
                }
                walk->totals.found.nodes = walk->nodes;
                found_json_end(&json, &walk->find, &walk->totals);
            } else {
                json_int(&json, "nodes", walk->nodes);
                if (walk->nodes >= walk->limit) {
                    json_bool(&json, "limited", true);
                }
            }
            json_close(&json, '}');
            write_line(walk, &line);
        }
        http_end(call->request);
        call_free(call);
    }
    buf_finish(&walk->queue);
    buf_finish(&walk->to_delete);
    mem_free(walk->about);
    mem_free(walk);
}

static const char *take_last_to_delete(struct walk *walk)
{
    struct buf *paths = &walk->to_delete;
    const uint8_t *before = memrchr(paths->data, '\0', paths->len - 1);

    paths->len = before == NULL ? 0 : (size_t)(before - paths->data) + 1;
    return (const char *)paths->data + paths->len;
}

static void on_deleted(void *arg, const struct corral_result *result)
{
    struct walk *walk = arg;

    if (result->code == CORRAL_OK || result->code == CORRAL_NO_NODE) {
        walk->deleted++;
        write_progress(walk, false);
    } else {
        fail(walk, result->code, walk->call->path);
    }
    walk->asked--;
    pump(walk);
}

/* Requests of one client are carried out in their order: children first. */
static void ask_deletion(struct walk *walk)
{
    const char *path = take_last_to_delete(walk);
    int code = corral_delete(walk->call->client, path, -1, on_deleted, walk);

    if (code == CORRAL_OK) {
        walk->asked++;
    } else {
        fail(walk, code, path);
    }
}

/* Goes on: asks for as much as may be asked at once. */
static void pump(void *arg)
{
    struct walk *walk = arg;
    size_t window = walk->kind == EXPORT ? WINDOW_EXPORT : WINDOW;

    while (!is_stopped(walk) && has_more(walk) && walk->asked < window &&
           http_waiting(walk->call->request) < HTTP_WAITING_MAX) {
        if (walk->deleting) {
            ask_deletion(walk);
        } else {
            ask_node(walk);
        }
    }
    if (is_stopped(walk)) { /* answers that are missing may take long */
        buf_finish(&walk->queue);
        buf_finish(&walk->to_delete);
        walk->queue_at = 0;
        hold(walk);
    }
    if (walk->asked > 0 || (!is_stopped(walk) && has_more(walk))) {
        return;
    }
    if (walk->kind == DELETE && !walk->deleting && !is_stopped(walk)) {
        walk->deleting = true;
        pump(walk);
    } else {
        finish(walk);
    }
}
