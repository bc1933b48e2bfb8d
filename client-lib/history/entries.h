/* Helpers for copying and comparing history entries, shared by subtree
 * comparisons and by undo and revert plans. These functions perform no I/O. */
#ifndef CORRAL_CLIENT_ENTRIES_H
#define CORRAL_CLIENT_ENTRIES_H

#include <corral/revert.h>

#include "base/arena.h"

/* The default memory limit of a diff or a plan. */
#define ENTRIES_BYTES_MAX ((size_t)256 << 20)
/* Masks of the enum corral_differs bits for a definite or possible difference
 * in the data and in the ACL. */
#define ENTRIES_ANY_DATA (CORRAL_DIFFERS_DATA | CORRAL_DIFFERS_DATA_UNKNOWN)
#define ENTRIES_ANY_ACL (CORRAL_DIFFERS_ACL | CORRAL_DIFFERS_ACL_UNKNOWN)

const char *entries_copy_text(struct arena *arena, const char *text);
/* Returns a deep copy of entry, allocated from arena, or NULL if entry is
 * NULL. */
const struct corral_entry *entry_copy(struct arena *arena,
                                      const struct corral_entry *entry);
const struct corral_chapter *chapters_copy(struct arena *arena,
                                           const struct corral_chapter *items,
                                           size_t count);

/* Returns the entry's ACL for display, with each password hash replaced by
 * "x". */
struct corral_acl_list entry_masked_acl(struct arena *arena,
                                        const struct corral_entry *entry);

/* Returns the number of the znode's next sequential child. */
int64_t entry_sequence(const struct corral_entry *entry);
/* Returns the kind with which to re-create a znode. A container that the
 * servers keep, for example because it holds a counter, must become persistent,
 * because a new container would be deleted. */
enum corral_kind kind_to_recreate(enum corral_kind kind, int32_t aversion);
/* Returns the reason why the entry's data is unavailable (redacted or lost), or
 * CORRAL_WHY_NONE if neither applies. */
enum corral_why entry_missing_data_reason(const struct corral_entry *entry);
/* Returns true if the client may not read the entry's znode. Returns false if
 * entry is NULL, which represents a nonexistent znode. */
bool entry_is_unreadable(const struct corral_entry *entry);
/* Returns true if the entry's ACL ends with a temporary entry of restoreZnode.
 * Returns false if entry is NULL. */
bool entry_is_unfinished(const struct corral_entry *entry);
/* Compares two states of a znode and returns a mask of enum corral_differs. A
 * NULL state means that the znode does not exist. */
int entries_difference_mask(const struct corral_entry *from,
                            const struct corral_entry *to);
/* Returns the name of a single enum corral_differs bit, such as "created" or
 * "data-unknown". */
const char *entries_difference_name(int bit);

/* Returns a query that resolves a point in time to a zxid. Pass the resulting
 * page to entries_zxid_from_page(). A STATE query is unsuitable, because it
 * reports no zxid if the znode does not exist. */
struct corral_history_options
entries_make_zxid_lookup(enum corral_moment moment, int64_t at);
/* Returns the zxid of a point in time, given the result of the query from
 * entries_make_zxid_lookup(). */
int64_t entries_zxid_from_page(enum corral_moment moment,
                               const struct corral_page *page);
/* Returns the since_zxid for the STATE queries that read a point in time. A
 * read of the present uses the query of the change feed, so that it may finish
 * even if a value is replaced between its pages. Other reads must not, because
 * their session may be older than its current user. */
int64_t entries_state_since_zxid(enum corral_moment moment);

#endif
