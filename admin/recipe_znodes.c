/* Reads the znodes of a recipe. Each request is sent only if the earlier
 * results suggest the layout to which it belongs. A queue's waiting items are
 * counted but never listed, unless they are the children of the path itself. */
#include "admin/recipe_znodes.h"

#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client-lib/queue_reads.h"
#include "client-lib/recipes/children_data.h"
#include "client-lib/recipes/common/retry.h"
#include "client-lib/recipes/lock/claim_queue.h"
#include "client-lib/recipes/queue/queue_order.h"
#include "client-lib/walk.h"

enum {
    LIMIT_DIGITS_MAX = 10,
    MEMBER_SAMPLE = 16,
    FAILED_LISTED_MAX = 100,
    /* These two values limit the memory that the members' data can use. */
    MEMBER_WINDOW = 32,
    MEMBER_BYTES_MAX = 4 << 20
};

struct reader {
    struct path_call call;
    struct recipe_znodes *znodes;
    enum recipe_read read; /* the request in progress */
    /* The path and the kind of that request, if it reads a single znode. */
    char *target;
    enum recipe_watch_kind kind;
    bool lists_all_failed; /* the server lacks firstChildren */
    recipe_znodes_fn *done;
    void *arg;
};

void recipe_znodes_free(struct recipe_znodes *znodes)
{
    for (size_t i = 0; i < READ_COUNT; i++) {
        corral_result_free(znodes->results[i]);
    }
    mem_free(znodes->path);
    mem_free(znodes);
}

const struct corral_result *
recipe_znodes_get(const struct recipe_znodes *znodes, enum recipe_read read)
{
    const struct corral_result *result = znodes->results[read];

    return result != NULL && result->code == CORRAL_OK ? result : NULL;
}

bool recipe_name_is_uuid(const char *name)
{
    static const size_t groups[] = {8, 4, 4, 4, 12};

    for (size_t i = 0; i < 5; i++) {
        if (strspn(name, "0123456789abcdef") != groups[i] ||
            name[groups[i]] != (i < 4 ? '-' : '\0')) {
            return false;
        }
        name += groups[i] + 1;
    }
    return true;
}

bool recipe_znodes_are_ephemeral(const struct corral_result *list)
{
    bool found = false;

    for (size_t i = 0; list != NULL && i < list->parts_count; i++) {
        if (list->parts[i].stat != NULL) {
            if (list->parts[i].stat->ephemeral_owner == 0) {
                return false;
            }
            found = true;
        }
    }
    return found;
}

static void survey_children(struct recipe_znodes *znodes,
                            const struct corral_result *children)
{
    bool has_entries = false, has_taken = false, has_ready = false,
         has_id = false;

    for (size_t i = 0; i < children->names_count; i++) {
        const char *name = children->names[i];

        znodes->may_have_contenders |=
            lock_queue_parse_name(name).role != LOCK_ROLE_NONE ||
            lock_queue_is_bare_id(name) || strcmp(name, "leases") == 0;
        has_id |= lock_queue_is_bare_id(name) || recipe_name_is_uuid(name);
        has_ready |= strcmp(name, "ready") == 0;
        znodes->plain_items += queue_is_plain_item(name);
        has_entries |= strcmp(name, "entries") == 0;
        has_taken |= strcmp(name, "taken") == 0;
    }
    znodes->has_ready = has_ready && has_id;
    znodes->is_queue = has_entries && has_taken;
}

/* ---- Sending one request ----
 *
 * Each read_*() function returns true if it has started a request. The reader
 * may then have been freed. */

static void on_result(void *arg, const struct corral_result *result);

static int send_read(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct reader *reader = arg;

    if (reader->read == READ_FAILED_NAMES && !reader->lists_all_failed) {
        return client_first_entries(reader->call.client, reader->target,
                                    FAILED_LISTED_MAX, false, done, done_arg);
    }
    return recipe_send_read(reader->call.client, reader->kind, reader->target,
                            NULL, done, done_arg);
}

/* Takes ownership of path. */
static bool read_znode(struct reader *reader, enum recipe_watch_kind kind,
                       char *path)
{
    mem_free(reader->target);
    reader->target = path;
    reader->kind = kind;
    retry_until_session_lost(reader->call.client, send_read, on_result, reader);
    return true;
}

static bool read_below(struct reader *reader, enum recipe_watch_kind kind,
                       const char *name)
{
    return read_znode(reader, kind, recipe_join_path(reader->call.path, name));
}

/* Reads the stats of the first `max` names, which are the children of `parent`
 * below the path. */
static bool read_stats(struct reader *reader, const char *parent,
                       const struct corral_result *list, size_t max)
{
    const char **names;
    char *path;

    if (list == NULL || list->names_count == 0) {
        return false;
    }
    names = walk_sorted_names(list);
    path = recipe_join_path(reader->call.path, parent);
    children_read_each(
        reader->call.client, path,
        &(struct corral_result){
            .names = names,
            .names_count = list->names_count < max ? list->names_count : max},
        (struct children_read_options){.stat_only = true,
                                       .omits_deleted = true,
                                       .with_paths = true,
                                       .retries = true},
        on_result, reader);
    mem_free(path);
    mem_free(names);
    return true;
}

/* The znodes inside a queue resemble other recipes. For example, `entries` has
 * the layout of kazoo's Queue, and `puts` has the layout of a barrier. */
static bool read_queue_sibling(struct reader *reader)
{
    const char *name = recipe_basename(reader->call.path);
    char *parent, *path;

    if (!text_has_word("entries taken puts waiting", name)) {
        return false;
    }
    parent = recipe_parent_path(reader->call.path);
    path = recipe_join_path(parent,
                            strcmp(name, "taken") == 0 ? "entries" : "taken");
    mem_free(parent);
    return read_znode(reader, RECIPE_EXISTS, path);
}

static bool read_contenders(struct reader *reader)
{
    const struct recipe_znodes *znodes = reader->znodes;
    int code;

    if (!znodes->may_have_contenders &&
        recipe_znodes_get(znodes, READ_SEMAPHORE_QUEUE) == NULL) {
        return false;
    }
    code = corral_claim_line(reader->call.client, reader->call.path, on_result,
                             reader);
    if (code != CORRAL_OK) {
        on_result(reader, &(struct corral_result){.code = code});
    }
    return true;
}

static bool is_counter_marker(const char *name)
{
    return text_starts_with(name, "add-") && lock_queue_is_bare_id(name + 4);
}

/* Reads the first children that belong to no lock, semaphore, queue or
 * counter. */
static bool read_members(struct reader *reader, bool sample)
{
    struct recipe_znodes *znodes = reader->znodes;
    const struct corral_result *children = znodes->results[READ_CHILDREN];
    const char **names = sample ? MEM_ARRAY(const char *, MEMBER_SAMPLE)
                                : walk_sorted_names(children);
    const char *const *source = sample ? children->names : names;
    size_t max = sample ? MEMBER_SAMPLE : RECIPE_LISTED_MAX, count = 0;
    const struct corral_result *line = znodes->results[READ_CONTENDERS];
    bool ids_are_leases = false;

    for (size_t i = 0; line != NULL && i < line->names_count; i++) {
        ids_are_leases |= lock_queue_is_bare_id(line->names[i]);
    }
    for (size_t i = 0; i < children->names_count; i++) {
        const char *name = source[i];

        if (lock_queue_parse_name(name).role != LOCK_ROLE_NONE ||
            queue_is_plain_item(name) || is_counter_marker(name) ||
            (znodes->has_ready && strcmp(name, "ready") == 0) ||
            (ids_are_leases && lock_queue_is_bare_id(name))) {
            continue;
        }
        if (count < max) {
            names[count] = name;
        }
        count++;
    }
    znodes->members = count;
    if (count > 0) {
        children_read_each(
            reader->call.client, reader->call.path,
            &(struct corral_result){.names = names,
                                    .names_count = count < max ? count : max},
            (struct children_read_options){.window = MEMBER_WINDOW,
                                           .bytes = MEMBER_BYTES_MAX,
                                           .stat_only = sample,
                                           .omits_deleted = true,
                                           .with_paths = true,
                                           .retries = true},
            on_result, reader);
    }
    mem_free(names);
    return count > 0;
}

static bool read_if_needed(struct reader *reader)
{
    const struct recipe_znodes *znodes = reader->znodes;
    const struct corral_stat *stat = znodes->results[READ_CHILDREN]->stat;
    const char *path = reader->call.path;

    switch (reader->read) {
        case READ_LIMIT:
            return znodes->results[READ_CONTENDERS] != NULL && stat != NULL &&
                   stat->data_length > 0 &&
                   stat->data_length <= LIMIT_DIGITS_MAX &&
                   read_znode(reader, RECIPE_GET, mem_copy_text(path));
        case READ_SEMAPHORE_QUEUE:
            return read_znode(reader, RECIPE_EXISTS,
                              text_printf("%s-__lock__", path));
        case READ_QUEUE_SIBLING:
            return read_queue_sibling(reader);
        case READ_CONTENDERS:
            return read_contenders(reader);
        case READ_MEMBER_SAMPLE:
            return recipe_znodes_get(znodes, READ_QUEUE_SIBLING) == NULL &&
                   read_members(reader, true);
        case READ_MEMBERS:
            /* The sample avoids reading the data of ordinary znodes. */
            return recipe_znodes_are_ephemeral(
                       znodes->results[READ_MEMBER_SAMPLE]) &&
                   read_members(reader, false);
        case READ_TAKEN:
            return znodes->is_queue &&
                   read_below(reader, RECIPE_CHILDREN, "taken");
        case READ_TAKEN_ENTRIES:
            /* A lock can outlive its item, for example a canceled job. */
            return read_stats(reader, "entries", znodes->results[READ_TAKEN],
                              SIZE_MAX);
        case READ_WORKERS:
            return read_stats(reader, "taken",
                              znodes->results[READ_TAKEN_ENTRIES],
                              RECIPE_LISTED_MAX);
        case READ_ENTRIES:
            return znodes->is_queue &&
                   read_below(reader, RECIPE_EXISTS, "entries");
        case READ_FAILED:
            return znodes->is_queue &&
                   read_below(reader, RECIPE_EXISTS, "failed/entries");
        case READ_FAILED_NAMES:
            return recipe_znodes_get(znodes, READ_FAILED) != NULL &&
                   read_below(reader, RECIPE_CHILDREN, "failed/entries");
        case READ_FAILED_ITEMS:
            return read_stats(reader, "failed/entries",
                              znodes->results[READ_FAILED_NAMES],
                              FAILED_LISTED_MAX);
        case READ_CHILDREN:
        case READ_COUNT:
            break;
    }
    return false;
}

/* ---- The sequence of requests ---- */

static void finish(struct reader *reader, int code)
{
    if (code != CORRAL_OK) {
        recipe_znodes_free(reader->znodes);
    }
    reader->done(reader->arg, code, code == CORRAL_OK ? reader->znodes : NULL);
    mem_free(reader->target);
    mem_free(reader);
}

static void on_result(void *arg, const struct corral_result *result)
{
    struct reader *reader = arg;
    int code = result->code;
    /* Without these results, a recipe that is in use would appear idle. */
    bool required =
        reader->read == READ_CHILDREN || reader->read == READ_CONTENDERS;

    if (reader->read == READ_FAILED_NAMES && !reader->lists_all_failed &&
        code == CORRAL_UNIMPLEMENTED) {
        reader->lists_all_failed = true;
        (void)read_if_needed(reader);
        return;
    }
    if (code != CORRAL_OK && code != CORRAL_NO_NODE &&
        (code != CORRAL_NO_AUTH || required)) {
        finish(reader, code);
        return;
    }
    reader->znodes->results[reader->read] = result_copy(result);
    while (++reader->read < READ_COUNT) {
        if (read_if_needed(reader)) {
            return;
        }
    }
    finish(reader, CORRAL_OK);
}

static void on_children(void *arg, const struct corral_result *result)
{
    struct reader *reader = arg;

    reader->znodes = MEM_NEW(struct recipe_znodes);
    reader->znodes->path = mem_copy_text(reader->call.path);
    survey_children(reader->znodes, result);
    on_result(reader, result);
}

int recipe_znodes_read(struct corral *client, const char *path,
                       recipe_znodes_fn *done, void *arg)
{
    struct reader reader = {
        .call = {client, path, RECIPE_CHILDREN}, .done = done, .arg = arg};

    return path_call_start(&reader.call, sizeof(reader), path_call_send_read,
                           on_children);
}
