/* What comparisons and plans do with entries of the history. Pure. */
#ifndef CORRAL_CLIENT_ENTRIES_H
#define CORRAL_CLIENT_ENTRIES_H

#include <corral/revert.h>

#include "base/arena.h"

/* Memory for a diff or a plan whose options name no limit. */
#define ENTRIES_BYTES_MAX ((size_t)256 << 20)
/* Bits of enum corral_differs. */
#define ENTRIES_ANY_DATA (CORRAL_DIFFERS_DATA | CORRAL_DIFFERS_DATA_UNKNOWN)
#define ENTRIES_ANY_ACL (CORRAL_DIFFERS_ACL | CORRAL_DIFFERS_ACL_UNKNOWN)

const char *entries_copy_text(struct arena *arena, const char *text);
/* With everything that it points to. NULL of NULL. */
const struct corral_entry *entry_copy(struct arena *arena,
                                      const struct corral_entry *entry);
const struct corral_chapter *chapters_copy(struct arena *arena,
                                           const struct corral_chapter *items,
                                           size_t count);

/* The entry's ACL with "x" in the place of hashes, to be shown. */
struct corral_acl_list entry_masked_acl(struct arena *arena,
                                        const struct corral_entry *entry);

/* CORRAL_WHY_NONE: the entry has its value. */
enum corral_why entry_why_no_value(const struct corral_entry *entry);
/* False for NULL, which is a node that is not there. */
bool entry_is_unreadable(const struct corral_entry *entry);
/* Compares two states of a path, of which one may be NULL. Returns bits of enum
 * corral_differs. */
int entries_differ(const struct corral_entry *from,
                   const struct corral_entry *to);
/* Of one such bit: "created", "data-unknown". */
const char *entries_differs_word(int bit);

/* A question whose page, given to entries_zxid_meant(), tells which zxid a
 * moment means. STATE would not if the node is missing. */
struct corral_history_options entries_ask_moment(enum corral_moment moment,
                                                 int64_t at);
int64_t entries_zxid_meant(enum corral_moment moment,
                           const struct corral_page *page);

#endif
