/* Copies and compares history entries. */
#include "client-lib/history/entries.h"

#include <string.h>

#include "proto/history.h"
#include "proto/restore_znode.h"

#define NO_VALUE \
    (CORRAL_ENTRY_FORGOTTEN | CORRAL_ENTRY_DATA_LOST | CORRAL_ENTRY_WITHHELD)

const char *entries_copy_text(struct arena *arena, const char *text)
{
    return text == NULL ? NULL
                        : (const char *)arena_copy(
                              arena, slice_make(text, strlen(text) + 1))
                              .ptr;
}

const struct corral_entry *entry_copy(struct arena *arena,
                                      const struct corral_entry *entry)
{
    struct corral_entry *copy;
    struct corral_acl *acl;

    if (entry == NULL) {
        return NULL;
    }
    copy = ARENA_NEW(arena, struct corral_entry, 1);
    acl = ARENA_NEW(arena, struct corral_acl, entry->acl.count);
    *copy = *entry;
    copy->path = entries_copy_text(arena, entry->path);
    copy->address = entries_copy_text(arena, entry->address);
    copy->users = entries_copy_text(arena, entry->users);
    /* Allocate even for zero bytes, so that empty data stays distinct from null
     * data. */
    if (entry->data != NULL) {
        copy->data = memcpy(arena_alloc(arena, entry->data_len, 1), entry->data,
                            entry->data_len);
    }
    for (size_t i = 0; i < entry->acl.count; i++) {
        const struct corral_acl *item = &entry->acl.items[i];

        acl[i] = (struct corral_acl){item->perms,
                                     entries_copy_text(arena, item->scheme),
                                     entries_copy_text(arena, item->id)};
    }
    copy->acl.items = acl;
    return copy;
}

const struct corral_chapter *chapters_copy(struct arena *arena,
                                           const struct corral_chapter *items,
                                           size_t count)
{
    struct corral_chapter *copy =
        ARENA_NEW(arena, struct corral_chapter, count);

    for (size_t i = 0; i < count; i++) {
        copy[i] = items[i];
    }
    return copy;
}

struct corral_acl_list entry_masked_acl(struct arena *arena,
                                        const struct corral_entry *entry)
{
    struct corral_acl *acl =
        ARENA_NEW(arena, struct corral_acl, entry->acl.count);

    for (size_t i = 0; i < entry->acl.count; i++) {
        acl[i] = entry->acl.items[i];
        if (strcmp(acl[i].scheme, "digest") == 0) {
            size_t len = strcspn(acl[i].id, ":");
            char *id = ARENA_NEW(arena, char, len + sizeof(":x"));

            memcpy(id, acl[i].id, len);
            memcpy(id + len, ":x", sizeof(":x"));
            acl[i].id = id;
        }
    }
    return (struct corral_acl_list){acl, entry->acl.count};
}

int64_t entry_sequence(const struct corral_entry *entry)
{
    const struct corral_stat *stat = &entry->stat;
    /* cversion counts creates and deletes, modulo 2^32. */
    uint32_t twice = (uint32_t)stat->cversion + (uint32_t)stat->children_count;

    return (int64_t)(entry->flags >> ZK_HISTORY_SEQUENCE_SHIFT) << 31 |
           twice / 2;
}

enum corral_kind kind_to_recreate(enum corral_kind kind, int32_t aversion)
{
    return kind == CORRAL_CONTAINER && aversion >= CONTAINER_RETAINED_AVERSION
               ? CORRAL_PERSISTENT
               : kind;
}

enum corral_why entry_missing_data_reason(const struct corral_entry *entry)
{
    return (entry->flags & CORRAL_ENTRY_FORGOTTEN) != 0   ? CORRAL_WHY_FORGOTTEN
           : (entry->flags & CORRAL_ENTRY_DATA_LOST) != 0 ? CORRAL_WHY_DATA_LOST
                                                          : CORRAL_WHY_NONE;
}

bool entry_is_unreadable(const struct corral_entry *entry)
{
    return entry != NULL && (entry->flags & CORRAL_ENTRY_NAME_ONLY) != 0;
}

bool entry_is_unfinished(const struct corral_entry *entry)
{
    return entry != NULL && entry->acl.count > 1 &&
           zk_perms_are_temporary(entry->acl.items[entry->acl.count - 1].perms);
}

static int data_difference_mask(const struct corral_entry *a,
                                const struct corral_entry *b)
{
    if (((a->flags | b->flags) & NO_VALUE) != 0) {
        return a->stat.mzxid == b->stat.mzxid ? 0 : CORRAL_DIFFERS_DATA_UNKNOWN;
    }
    if (a->data == NULL || b->data == NULL) {
        return a->data == b->data ? 0 : CORRAL_DIFFERS_DATA;
    }
    return slice_equal(slice_make(a->data, a->data_len),
                       slice_make(b->data, b->data_len))
               ? 0
               : CORRAL_DIFFERS_DATA;
}

static int acl_difference_mask(const struct corral_entry *a,
                               const struct corral_entry *b)
{
    bool masked = ((a->flags | b->flags) & CORRAL_ENTRY_ACL_MASKED) != 0;

    if (a->acl.count != b->acl.count) {
        return CORRAL_DIFFERS_ACL;
    }
    for (size_t i = 0; i < a->acl.count; i++) {
        const struct corral_acl *x = &a->acl.items[i], *y = &b->acl.items[i];
        bool only_user = masked && strcmp(x->scheme, "digest") == 0;
        size_t len = only_user ? strcspn(x->id, ":") : strlen(x->id);

        if (x->perms != y->perms || strcmp(x->scheme, y->scheme) != 0 ||
            strncmp(x->id, y->id, len + 1) != 0) {
            return CORRAL_DIFFERS_ACL;
        }
    }
    return masked && (a->stat.czxid != b->stat.czxid ||
                      a->stat.aversion != b->stat.aversion)
               ? CORRAL_DIFFERS_ACL_UNKNOWN
               : 0;
}

int entries_difference_mask(const struct corral_entry *from,
                            const struct corral_entry *to)
{
    int unreadable = entry_is_unreadable(from) || entry_is_unreadable(to)
                         ? CORRAL_DIFFERS_UNREADABLE
                         : 0;

    if (from == NULL || to == NULL) {
        return unreadable | (to != NULL ? CORRAL_DIFFERS_CREATED : 0) |
               (from != NULL ? CORRAL_DIFFERS_DELETED : 0);
    }
    if (unreadable != 0) {
        return unreadable;
    }
    return (from->stat.czxid != to->stat.czxid ? CORRAL_DIFFERS_REPLACED : 0) |
           data_difference_mask(from, to) | acl_difference_mask(from, to);
}

const char *entries_difference_name(int bit)
{
    static const char *const words[] = {
        "created", "deleted",      "replaced",    "data",
        "acl",     "data-unknown", "acl-unknown", "unreadable"};

    return words[__builtin_ctz((unsigned)bit)];
}

struct corral_history_options
entries_make_zxid_lookup(enum corral_moment moment, int64_t at)
{
    if (moment == CORRAL_AT_START) {
        return (struct corral_history_options){.question =
                                                   CORRAL_HISTORY_CHAPTERS};
    }
    /* Exclude all changes, so that the server does not search, and possibly
     * index, older parts of the history. */
    return (struct corral_history_options){.question = CORRAL_HISTORY_LOG,
                                           .moment = moment,
                                           .at = at,
                                           .since_zxid = INT64_MAX,
                                           .limit = 1};
}

int64_t entries_state_since_zxid(enum corral_moment moment)
{
    return moment == CORRAL_AT_NOW ? INT64_MAX : 0;
}

int64_t entries_zxid_from_page(enum corral_moment moment,
                               const struct corral_page *page)
{
    size_t i = page->chapters_count;

    if (moment != CORRAL_AT_START || i-- == 0) {
        return page->zxid;
    }
    while (i > 0 && page->chapters[i - 1].last == page->chapters[i].first) {
        i--;
    }
    return page->chapters[i].first;
}
