/* Produces the usage report (the load request with the query "usage PATH"),
 * which shows the clients of this server that use PATH and each of its
 * children. The pages list the sampled requests of the last minute, then the
 * watches, and then the subtree ACLs. docs/internals/wire-protocol.md describes
 * the format. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "base/parse.h"
#include "proto/path.h"
#include "replica/read/report.h"
#include "replica/replica_internal.h"
#include "replica/stats/activity.h"

#define CURSOR_DIGITS_MAX 18
/* The approximate size of a line, excluding its strings. */
#define LINE_BYTES 48
#define PATH_BYTES_PER_UNIT 64

/* An entry of the usage report: how one session uses one child of the queried
 * path. */
struct usage_entry {
    /* The name of the child, or absent for the queried path itself. */
    struct slice name;
    uint64_t session_id;
    struct slice identity, address; /* Set only for sampled requests. */
    uint64_t reads, writes, watches;
};

struct usage_page {
    struct replica *r;
    const struct conn *requester;
    struct slice path;
    struct usage_entry *uses;
    size_t count;
    size_t units; /* The remaining units of work for this page. */
    size_t bytes; /* The approximate number of bytes left in the reply. */
};

static bool page_has_capacity(const struct usage_page *page)
{
    return page->units > 0 && page->bytes > 0;
}

static void charge_page_budget(struct usage_page *page, size_t units,
                               size_t bytes)
{
    page->units -= min_size(units, page->units);
    page->bytes -= min_size(bytes, page->bytes);
}

/* Returns true if path is root or a descendant of it. Sets *name to the child
 * of root that contains path, or to an absent slice if path is root. */
static bool find_containing_child(struct slice root, struct slice path,
                                  struct slice *name)
{
    *name = (struct slice){0};
    if (slice_equal(path, root)) {
        return true;
    }
    root.len -= root.len == 1;
    if (path.len <= root.len || path.ptr[root.len] != '/' ||
        !slice_starts_with(path, root)) {
        return false;
    }
    *name = parse_until(slice_after(path, root.len + 1), '/');
    return true;
}

/* Adds a use of path to the page, if the path is within the report's subtree
 * and the client may read it. */
static void add_usage_entry(struct usage_page *page, struct slice path,
                            struct usage_entry use)
{
    path.len = min_size(path.len, SAMPLE_PATH_MAX);
    charge_page_budget(page, 1 + path.len / PATH_BYTES_PER_UNIT, 0);
    if (find_containing_child(page->path, path, &use.name) &&
        fence_permits(page->r, page->requester, path, ZK_PERM_READ)) {
        page->uses[page->count++] = use;
        charge_page_budget(page, 0,
                           LINE_BYTES + use.name.len + use.identity.len);
    }
}

/* ---- Report sections. Each function returns the cursor of the next page. */

static struct slice format_cursor(struct replica *r, char part, uint64_t number)
{
    char *text = ARENA_NEW(r->arena, char, 24);

    return slice_make(text,
                      (size_t)snprintf(text, 24, "%c%" PRIu64, part, number));
}

/* Adds sampled requests to the page. `at` is the starting position, computed as
 * the period number times SAMPLES_MAX plus the sample index. */
static struct slice add_samples(struct usage_page *page, uint64_t at)
{
    const struct activity *activity = page->r->activity;
    uint64_t first = activity_first_period(page->r) * SAMPLES_MAX;

    for (at = at < first ? first : at;
         at / SAMPLES_MAX < activity->periods_begun; at++) {
        const struct samples *samples =
            &activity_period_at(activity, at / SAMPLES_MAX)->kept;
        const struct sample *sample;

        if (at % SAMPLES_MAX >= samples->count) {
            continue;
        }
        if (!page_has_capacity(page)) {
            return format_cursor(page->r, 's', at);
        }
        sample = samples->items[at % SAMPLES_MAX];
        add_usage_entry(page, sample->path,
                        (struct usage_entry){
                            .session_id = sample->session_id,
                            .identity = sample->identity,
                            .address = sample->address,
                            .reads = sample->writes ? 0 : sample->requests,
                            .writes = sample->writes ? sample->requests : 0});
    }
    return format_cursor(page->r, 'w', 0);
}

static struct slice add_watches(struct usage_page *page, uint64_t at)
{
    const struct watch_table *watches = page->r->watches;

    for (; at < watch_slot_count(watches); at++) {
        const struct conn *conn = NULL;
        struct watch_view watch;

        if (!page_has_capacity(page)) {
            return format_cursor(page->r, 'w', at);
        }
        if (watch_in_slot(watches, at, &watch)) {
            conn = conn_find(page->r, watch.conn_id);
        }
        if (conn == NULL) {
            charge_page_budget(page, 1, 0);
        } else {
            add_usage_entry(page, watch.path,
                            (struct usage_entry){.session_id = conn->session_id,
                                                 .watches = 1});
        }
    }
    return format_cursor(page->r, 'f', 0);
}

/* Writes a line for a subtree ACL if it is attached to the queried path, to an
 * ancestor of that path, or to one of its children. */
static void write_subtree_acl_line(struct usage_page *page,
                                   const struct fence *fence, struct buf *out)
{
    struct json json = {.out = out};
    struct slice path = fence_path(fence), name = {0};

    charge_page_budget(page, 1 + path.len / PATH_BYTES_PER_UNIT, 0);
    if (!path_is_within(page->path, fence->link.key.bytes)) {
        if (!slice_equal(path_parent(path), page->path)) {
            return;
        }
        name = path_name(path);
    }
    json_open(&json, NULL, '{');
    json_slice(&json, "name", name);
    json_bool(&json, "fenced", fence->nodes[FENCE_ENFORCED] != NULL);
    json_bool(&json, "trial", fence->nodes[FENCE_TRIAL] != NULL);
    json_bool(&json, "passes",
              fence_permits(page->r, page->requester, path, ZK_PERM_READ));
    json_close(&json, '}');
    buf_append_text(out, "\n");
    charge_page_budget(page, COST_USAGE_LINE, LINE_BYTES + name.len);
}

/* Writes the subtree ACLs, skipping the first `at` of them, which earlier pages
 * covered. A path would be a more stable cursor, but could reveal a subtree ACL
 * that another one hides. */
static struct slice write_subtree_acl_lines(struct usage_page *page,
                                            uint64_t at, struct buf *out)
{
    const struct map *map = &page->r->fences.table->by_path;
    uint64_t number = 0;

    for (struct map_link *link = map_first(map); link != NULL;
         link = map_next(map, link), number++) {
        if (!page_has_capacity(page)) {
            return format_cursor(page->r, 'f', number);
        }
        if (number >= at) {
            write_subtree_acl_line(page, MAP_ENTRY(link, struct fence, link),
                                   out);
        }
    }
    return (struct slice){NULL, 0};
}

/* ---- The reply ----------------------------------------------------------- */

static int compare_uses(const void *a, const void *b)
{
    const struct usage_entry *x = a, *y = b;
    int order;

    if (x->session_id != y->session_id) {
        return x->session_id < y->session_id ? -1 : 1;
    }
    order = slice_compare(x->name, y->name);
    return order != 0 ? order : slice_compare(x->identity, y->identity);
}

static void write_usage_line(const struct usage_entry *use, struct buf *out)
{
    struct json json = {.out = out};
    char session[24];

    (void)snprintf(session, sizeof(session), "0x%" PRIx64, use->session_id);
    json_open(&json, NULL, '{');
    json_slice(&json, "name", use->name);
    json_text(&json, "session", session);
    if (use->watches > 0) {
        json_int(&json, "watches", (int64_t)use->watches);
    } else {
        json_slice(&json, "identity", use->identity);
        json_slice(&json, "address", use->address);
        json_int(&json, "reads", (int64_t)use->reads);
        json_int(&json, "writes", (int64_t)use->writes);
    }
    json_close(&json, '}');
    buf_append_text(out, "\n");
}

/* Writes one line for each combination of session and child, merging duplicate
 * entries. */
static void write_usage_lines(struct usage_page *page, struct buf *out)
{
    qsort(page->uses, page->count, sizeof(*page->uses), compare_uses);
    for (size_t i = 0; i < page->count; i++) {
        struct usage_entry *use = &page->uses[i];

        if (i + 1 < page->count && compare_uses(use, use + 1) == 0) {
            use[1].reads += use->reads;
            use[1].writes += use->writes;
            use[1].watches += use->watches;
        } else {
            write_usage_line(use, out);
            budget_charge(&page->r->budget, COST_USAGE_LINE);
        }
    }
}

static void write_sampling_period(const struct replica *r, struct buf *out)
{
    const struct activity_period *first =
        activity_period_at(r->activity, activity_first_period(r));

    buf_printf(out, "{\"period_ms\":%" PRId64 "}\n",
               r->now_ms - first->begin_ms);
}

/* Parses the position that follows the section letter in a cursor. Returns
 * false if it is invalid. */
static bool parse_cursor(struct slice after, uint64_t *at)
{
    *at = 0;
    return after.len <= 1 ||
           (after.len <= 1 + CURSOR_DIGITS_MAX &&
            parse_uint(slice_after(after, 1), 10, UINT64_MAX, at));
}

enum zk_code usage_report(struct replica *r, struct report_page *report)
{
    size_t units = max_size(max_znodes_per_step(r), 1);
    struct usage_page page = {.r = r,
                              .requester = report->conn,
                              .path = report->query,
                              .units = units,
                              .bytes = report->bytes_max};
    struct buf *lines = report->lines;
    uint8_t part = report->after.len == 0 ? 's' : report->after.ptr[0];
    uint64_t at;

    if (page.path.len >= SAMPLE_PATH_MAX || !path_is_valid(page.path) ||
        (part != 's' && part != 'w' && part != 'f') ||
        !parse_cursor(report->after, &at)) {
        return ZK_BAD_ARGUMENTS;
    }
    if (!fence_permits(r, page.requester, page.path, ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    page.uses = ARENA_NEW(r->arena, struct usage_entry, units);
    if (report->after.len == 0) {
        write_sampling_period(r, lines);
    }
    report->next = part == 's'   ? add_samples(&page, at)
                   : part == 'w' ? add_watches(&page, at)
                                 : write_subtree_acl_lines(&page, at, lines);
    write_usage_lines(&page, lines);
    budget_charge(&r->budget, units - page.units);
    return ZK_OK;
}
