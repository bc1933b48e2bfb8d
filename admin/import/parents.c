/* Tracks the parent znodes in an import file and the sequence numbers of their
 * children. */
#include "admin/import/parents.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"

#define DIGITS 10
/* An export reads a parent's sequence counter before its children, so their
 * numbers can exceed the recorded counter. This is the largest excess that is
 * considered plausible. */
#define LATE_CREATES 1000000
/* The maximum length of a sequence number. No counter grows this large, so
 * longer numbers are timestamps or other IDs. */
#define DIGITS_MAX 12
/* If a file records no counter, a number from this value on is not regarded as
 * a sequence number, because ZooKeeper's counters have only 31 bits. */
#define UNRECORDED_END (INT64_C(1) << 31)

/* Returns the number of digits at the end of name. */
static size_t count_digits(struct slice name)
{
    size_t count = 0;

    while (count < name.len && name.ptr[name.len - 1 - count] >= '0' &&
           name.ptr[name.len - 1 - count] <= '9') {
        count++;
    }
    return count;
}

static int64_t parse_sequence_suffix(struct slice name)
{
    size_t digits = count_digits(name);
    int64_t number = 0;

    if (digits < DIGITS || digits > DIGITS_MAX ||
        (digits > DIGITS && name.ptr[name.len - digits] == '0')) {
        return -1;
    }
    for (size_t i = name.len - digits; i < name.len; i++) {
        number = number * 10 + (name.ptr[i] - '0');
    }
    return number;
}

int64_t parse_sequence_number(const char *name)
{
    return parse_sequence_suffix(slice_from_text(name));
}

void import_parents_init(struct import_parents *parents)
{
    *parents = (struct import_parents){0};
    map_init(&parents->map, 0);
}

struct import_parent *import_parents_next(const struct import_parents *parents,
                                          const struct import_parent *parent)
{
    struct map_link *link = parent == NULL
                                ? map_first(&parents->map)
                                : map_next(&parents->map, &parent->link);

    return link == NULL ? NULL : MAP_ENTRY(link, struct import_parent, link);
}

void import_parents_deinit(struct import_parents *parents)
{
    struct import_parent *parent;

    while ((parent = import_parents_next(parents, NULL)) != NULL) {
        map_remove(&parents->map, &parent->link);
        mem_free(parent->numbers);
        mem_free(parent);
    }
    map_deinit(&parents->map);
}

static struct import_parent *find_parent(const struct import_parents *parents,
                                         struct slice path)
{
    struct map_link *link = map_find_bytes(&parents->map, path);

    return link == NULL ? NULL : MAP_ENTRY(link, struct import_parent, link);
}

static struct import_parent *find_or_add_parent(struct import_parents *parents,
                                                struct slice path)
{
    struct import_parent *parent = find_parent(parents, path);

    if (parent == NULL) {
        parent = mem_zalloc(sizeof(*parent) + path.len + 1);
        parents->memory += sizeof(*parent) + path.len + 1;
        memcpy(parent->path, path.ptr, path.len);
        parent->next = parent->highest = -1;
        map_add_bytes(&parents->map, &parent->link,
                      slice_from_text(parent->path));
    }
    return parent;
}

/* Returns the part of path before slash, or "/" if slash is its first
 * character. */
static struct slice parent_path(const char *path, const char *slash)
{
    return slice_make(path, slash == path ? 1 : (size_t)(slash - path));
}

/* Returns true if the parent's counter can have generated the number. */
static bool is_server_generated(const struct import_parent *parent,
                                int64_t number)
{
    return number <
           (parent->next >= 0 ? parent->next + LATE_CREATES : UNRECORDED_END);
}

void import_parents_add_node(struct import_parents *parents, const char *path,
                             int64_t next, bool is_child)
{
    const char *slash = strrchr(path, '/');
    struct import_parent *parent;
    int64_t number;

    if (next > 0) {
        find_or_add_parent(parents, slice_from_text(path))->next = next;
    }
    if (!is_child || slash == NULL || slash[1] == '\0') {
        return;
    }
    parent = find_or_add_parent(parents, parent_path(path, slash));
    parent->children++;
    number = parse_sequence_number(slash + 1);
    if (number < 0) {
        return;
    }
    if (number > parent->highest && is_server_generated(parent, number)) {
        parent->highest = number;
    }
    if (number >= UNRECORDED_END && !is_server_generated(parent, number)) {
        parent->may_have_wrapped = true;
    }
    if (parents->keep_numbers) {
        parent->numbers =
            mem_grow(parent->numbers, &parent->numbers_capacity,
                     parent->numbers_count + 1, sizeof(*parent->numbers));
        parent->numbers[parent->numbers_count++] = number;
        parents->memory += sizeof(number);
    }
}

struct import_parent *import_parents_find(const struct import_parents *parents,
                                          const char *path)
{
    return find_parent(parents, slice_from_text(path));
}

int64_t import_parent_target_counter(const struct import_parent *parent)
{
    int64_t next = parent->highest + 1;

    if (parent->renumbered) {
        return (int64_t)parent->numbers_count;
    }
    return parent->next > next ? parent->next : next;
}

bool import_parent_exceeds_limit(const struct import_parent *parent)
{
    int64_t reached =
        parent->children > parent->present ? parent->children : parent->present;

    return import_parent_target_counter(parent) - reached > PARENT_CREATES_MAX;
}

static int compare_numbers(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

void import_parent_renumber(struct import_parent *parent)
{
    size_t kept = 0;

    if (parent->numbers_count > 0) {
        qsort(parent->numbers, parent->numbers_count, sizeof(int64_t),
              compare_numbers);
        for (size_t i = 1; i < parent->numbers_count; i++) {
            if (parent->numbers[i] != parent->numbers[kept]) {
                parent->numbers[++kept] = parent->numbers[i];
            }
        }
        parent->numbers_count = kept + 1;
    }
    /* Do not renumber children whose numbers were chosen by a user. */
    while (parent->numbers_count > 0 &&
           !is_server_generated(parent,
                                parent->numbers[parent->numbers_count - 1])) {
        parent->numbers_count--;
    }
    parent->renumbered = true;
}

/* Appends the name of a child of parent, with its new number if it has one. */
static void append_renumbered_name(const struct import_parent *parent,
                                   struct slice name, struct buf *out)
{
    int64_t number = parse_sequence_suffix(name);
    const int64_t *place = NULL;

    if (parent != NULL && parent->renumbered && parent->numbers_count > 0) {
        place = bsearch(&number, parent->numbers, parent->numbers_count,
                        sizeof(int64_t), compare_numbers);
    }
    if (place == NULL) {
        buf_append(out, name);
        return;
    }
    buf_append(out, slice_make(name.ptr, name.len - count_digits(name)));
    buf_printf(out, "%0*" PRId64, DIGITS, (int64_t)(place - parent->numbers));
}

char *import_parents_renumber_path(const struct import_parents *parents,
                                   const char *path)
{
    struct buf renamed = {0};

    for (const char *slash = path; *slash != '\0';) {
        struct slice name = slice_make(slash + 1, strcspn(slash + 1, "/"));

        buf_append_text(&renamed, "/");
        append_renumbered_name(find_parent(parents, parent_path(path, slash)),
                               name, &renamed);
        slash += 1 + name.len;
    }
    return buf_text(&renamed);
}
