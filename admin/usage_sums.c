/* Aggregates the figures of "corral usage" and /v1/usage. */
#include "admin/usage_sums.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cJSON.h>

#include "admin/json.h"
#include "base/heavy_hitters.h"
#include "base/mem.h"

/* Buffer size for an identity. Servers truncate the identities in their samples
 * to fit it. */
#define IDENTITY_SIZE (HEAVY_HITTER_KEY_MAX + 1)

/* The names of each enum usage_column for sorting and in JSON. */
const char *const usage_sort_names[USAGE_COLUMNS + 1] = {
    "znodes", "data", "reads", "writes", "connections", "watches"};
static const char *const json_keys[USAGE_COLUMNS] = {
    "nodes",       "data_bytes", "reads_per_second", "writes_per_second",
    "connections", "watches"};

struct usage_connection {
    struct usage_row *row;
    const struct listed_session *session;
};

/* The usage that one session contributes to one child subtree. */
struct session_usage {
    struct slice name;
    int64_t session_id;
    /* Identity from a sample; NULL to rely on the session list. */
    const char *identity;
    double values[USAGE_COLUMNS];
};

static struct usage_row *row_create(struct slice name)
{
    struct usage_row *row = mem_zalloc(sizeof(*row) + name.len + 1);

    memcpy(row->name, name.ptr, name.len);
    return row;
}

static struct usage_row *row_find(const struct usage_rows *rows,
                                  struct slice name)
{
    struct map_link *link = map_find_bytes(&rows->by_name, name);

    return link == NULL ? NULL : MAP_ENTRY(link, struct usage_row, link);
}

static struct usage_row *row_find_or_create(struct usage_rows *rows,
                                            struct slice name)
{
    struct usage_row *row = row_find(rows, name);

    if (row == NULL) {
        row = row_create(name);
        map_add_bytes(&rows->by_name, &row->link,
                      slice_make(row->name, name.len));
        rows->items = mem_grow(rows->items, &rows->capacity, rows->count + 1,
                               sizeof(struct usage_row *));
        rows->items[rows->count++] = row;
        rows->name_bytes += name.len;
    }
    return row;
}

static void usage_rows_deinit(struct usage_rows *rows)
{
    for (size_t i = 0; i < rows->count; i++) {
        mem_free(rows->items[i]);
    }
    mem_free(rows->items);
    map_deinit(&rows->by_name);
}

static int compare_id(const void *key, const void *item)
{
    uint64_t x = (uint64_t) * (const int64_t *)key;
    uint64_t y = (uint64_t)((const struct listed_session *)item)->id;

    return x < y ? -1 : x > y;
}

/* Returns the session with this ID, or NULL if it is unknown or not
 * connected. */
static const struct listed_session *
find_connected_session(const struct session_list *list, int64_t id)
{
    const struct listed_session *session =
        bsearch(&id, list->items, list->count, sizeof(*session), compare_id);

    return session != NULL && session->server != NULL ? session : NULL;
}

static void format_identity(char identity[IDENTITY_SIZE], const char *scheme,
                            const char *id)
{
    id = id == NULL ? "" : id;
    (void)snprintf(identity, IDENTITY_SIZE, "%s%s%s",
                   scheme == NULL ? "" : scheme, id[0] == '\0' ? "" : ":", id);
}

/* Formats the session's first authenticated ID, or its IP address if it has
 * none. */
static void format_session_identity(const struct listed_session *session,
                                    char identity[IDENTITY_SIZE])
{
    const cJSON *id = cJSON_GetArrayItem(session->ids, 0);

    if (id == NULL) {
        format_identity(identity, "ip", session->address);
    } else {
        format_identity(identity, json_get_text(id, "scheme"),
                        json_get_text(id, "id"));
    }
}

static void add_values(struct usage_row *row, const struct session_usage *use)
{
    for (size_t i = 0; i < USAGE_COLUMNS; i++) {
        row->values[i] += use->values[i];
    }
}

static void record_row_connection(struct usage_sums *sums,
                                  struct usage_row *row,
                                  const struct listed_session *session)
{
    if (session != NULL) {
        sums->visits = mem_grow(sums->visits, &sums->visits_capacity,
                                sums->visits_count + 1, sizeof(*sums->visits));
        sums->visits[sums->visits_count++] =
            (struct usage_connection){row, session};
    }
}

static void add_session_usage(struct usage_sums *sums, struct session_usage use)
{
    const struct listed_session *session =
        find_connected_session(sums->sessions, use.session_id);
    struct usage_row *child = row_find(&sums->children, use.name), *user;
    char identity[IDENTITY_SIZE] = "";

    if (session != NULL) {
        format_session_identity(session, identity);
    }
    if (session != NULL || use.identity == NULL) {
        use.identity = identity;
    }
    user = row_find_or_create(&sums->identities, slice_from_text(use.identity));
    add_values(user, &use);
    record_row_connection(sums, user, session);
    /* Clear the znode and data counts, because the subtree totals already
     * include them. */
    use.values[USAGE_NODES] = use.values[USAGE_DATA] = 0;
    add_values(sums->whole, &use);
    record_row_connection(sums, sums->whole, session);
    if (child != NULL) {
        add_values(child, &use);
        record_row_connection(sums, child, session);
    }
}

static void record_subtree_acl_flags(struct usage_sums *sums, struct slice name,
                                     const cJSON *line)
{
    struct usage_row *row =
        name.len == 0 ? sums->whole : row_find(&sums->children, name);

    if (row != NULL) {
        row->fenced |= cJSON_IsTrue(json_get(line, "fenced"));
        row->trial |= cJSON_IsTrue(json_get(line, "trial"));
        row->closed |= cJSON_IsFalse(json_get(line, "passes"));
    }
}

/* Adds one line of a server's report. seconds is the length of the server's
 * sampling period. */
static void add_report_line(struct usage_sums *sums, const cJSON *line,
                            double seconds)
{
    const char *name = json_get_text(line, "name");
    const char *session = json_get_text(line, "session");
    struct session_usage use = {
        .name = slice_from_text(name == NULL ? "" : name),
        .identity = json_get_text(line, "identity"),
        .values = {[USAGE_READS] = json_get_number(line, "reads", 0) / seconds,
                   [USAGE_WRITES] =
                       json_get_number(line, "writes", 0) / seconds,
                   [USAGE_WATCHES] = json_get_number(line, "watches", 0)}};
    char address[IDENTITY_SIZE];

    if (use.identity != NULL && use.identity[0] == '\0') {
        format_identity(address, "ip", json_get_text(line, "address"));
        use.identity = address;
    }
    if (json_get(line, "fenced") != NULL) {
        record_subtree_acl_flags(sums, use.name, line);
    } else if (session != NULL && session_id_parse(session, &use.session_id)) {
        add_session_usage(sums, use);
    }
}

static int compare_row_connections(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct usage_connection));
}

/* Orders rows by descending value of the column that arg points to. Ties are
 * broken by each column in turn, and then by name. */
static int compare_rows(const void *a, const void *b, void *arg)
{
    const struct usage_row *x = *(const struct usage_row *const *)a;
    const struct usage_row *y = *(const struct usage_row *const *)b;

    for (size_t i = 0; i <= USAGE_COLUMNS; i++) {
        size_t column = i == 0 ? *(const enum usage_column *)arg : i - 1;

        if (x->values[column] != y->values[column]) {
            return x->values[column] < y->values[column] ? 1 : -1;
        }
    }
    return strcmp(x->name, y->name);
}

static void sort_rows(struct usage_rows *rows, enum usage_column column)
{
    if (rows->count > 0) {
        qsort_r(rows->items, rows->count, sizeof(struct usage_row *),
                compare_rows, &column);
    }
}

void usage_sums_init(struct usage_sums *sums, const char *path,
                     const struct session_list *sessions)
{
    *sums = (struct usage_sums){.path = path,
                                .sessions = sessions,
                                .whole = row_create(SLICE_LITERAL(""))};
    map_init(&sums->children.by_name, 0);
    map_init(&sums->identities.by_name, 0);
}

void usage_sums_deinit(struct usage_sums *sums)
{
    usage_rows_deinit(&sums->children);
    usage_rows_deinit(&sums->identities);
    mem_free(sums->whole);
    mem_free(sums->visits);
}

/* Returns the name of the child of root that contains path, or "" if path is
 * root. */
static struct slice child_name(const char *root, const char *path)
{
    path += strcmp(root, "/") == 0 ? 0 : strlen(root);
    path += path[0] == '/';
    return slice_make(path, strcspn(path, "/"));
}

/* Returns the row of the child that contains path, or the row of the whole
 * subtree if path is its root. */
static struct usage_row *containing_row(struct usage_sums *sums,
                                        const char *path)
{
    struct slice name = child_name(sums->path, path);

    return name.len == 0 ? sums->whole
                         : row_find_or_create(&sums->children, name);
}

void usage_add_unreadable(struct usage_sums *sums, const char *path)
{
    struct slice name = child_name(sums->path, path);

    /* An unreadable descendant does not hide the rest of a child's subtree. */
    if (name.ptr[name.len] == '\0') {
        containing_row(sums, path)->unreadable = true;
    }
}

void usage_add_subtree(struct usage_sums *sums, const struct found *found)
{
    const struct session_usage use = {
        .values = {[USAGE_NODES] = (double)found->size.nodes,
                   [USAGE_DATA] = (double)found->size.bytes}};
    struct usage_row *row = containing_row(sums, found->path);

    add_values(sums->whole, &use);
    if (row != sums->whole) {
        add_values(row, &use);
    }
    if (found->stat == NULL) {
        usage_add_unreadable(sums, found->path);
    }
}

void usage_add_ephemeral(struct usage_sums *sums, const struct found *found)
{
    if (found->stat != NULL) {
        add_session_usage(
            sums, (struct session_usage){
                      .name = child_name(sums->path, found->path),
                      .session_id = found->stat->ephemeral_owner,
                      .values = {[USAGE_NODES] = 1,
                                 [USAGE_DATA] = found->stat->data_length}});
    }
}

void usage_add_report(struct usage_sums *sums, struct report *report)
{
    char *rest = buf_text(&report->lines), *text;
    /* The server's sampling period, by which counts are divided to get rates.
     * It is at least one second, even if the server has just started. */
    double seconds = 1;

    while ((text = strsep(&rest, "\n")) != NULL) {
        cJSON *line = cJSON_Parse(text);
        double period_ms = json_get_number(line, "period_ms", 0);

        seconds = period_ms > 1000 ? period_ms / 1000 : seconds;
        add_report_line(sums, line, seconds);
        cJSON_Delete(line);
    }
}

void usage_add_all_connections(struct usage_sums *sums)
{
    for (size_t i = 0; i < sums->sessions->count; i++) {
        const struct listed_session *session = &sums->sessions->items[i];

        if (session->server != NULL) {
            add_session_usage(
                sums, (struct session_usage){.session_id = session->id});
        }
    }
}

void usage_sums_count_and_sort(struct usage_sums *sums,
                               enum usage_column column)
{
    struct usage_connection *visits = sums->visits;

    if (sums->visits_count > 0) {
        qsort(visits, sums->visits_count, sizeof(*visits),
              compare_row_connections);
    }
    for (size_t i = 0; i < sums->visits_count; i++) {
        if (i == 0 ||
            compare_row_connections(&visits[i - 1], &visits[i]) != 0) {
            visits[i].row->values[USAGE_CONNECTIONS]++;
        }
    }
    for (size_t i = 0; i < sums->children.count; i++) {
        sums->children.items[i]->fenced |= sums->whole->fenced;
        sums->children.items[i]->trial |= sums->whole->trial;
    }
    sort_rows(&sums->children, column);
    sort_rows(&sums->identities, column);
}

char *usage_row_path(const char *path, const struct usage_row *row)
{
    bool slash = row->name[0] != '\0' && strcmp(path, "/") != 0;

    return text_printf("%s%s%s", path, slash ? "/" : "", row->name);
}

bool usage_is_known(const struct usage_row *row, size_t column)
{
    return !row->closed &&
           !(column <= USAGE_DATA ? row->unreadable : row->sizes_only);
}

bool usage_is_rate(size_t column)
{
    return column == USAGE_READS || column == USAGE_WRITES;
}

void usage_write_values_json(const struct usage_row *row, struct json *json)
{
    for (size_t i = 0; i < USAGE_COLUMNS; i++) {
        if (!usage_is_known(row, i)) {
            json_null(json, json_keys[i]);
        } else if (usage_is_rate(i)) {
            json_double(json, json_keys[i],
                        (double)(int64_t)(row->values[i] * 100 + 0.5) / 100);
        } else {
            json_int(json, json_keys[i], (int64_t)row->values[i]);
        }
    }
}
