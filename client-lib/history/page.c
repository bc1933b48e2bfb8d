/* Builds history pages from server responses. A page's `next` token has the
 * form ZXID.CLUSTER.NEXT in hexadecimal, and contains everything that the
 * request for the following page needs from this page. */
#include "client-lib/history/page.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/array_size.h"
#include "base/bytes.h"
#include "base/parse.h"
#include "client-lib/history/history.h"
#include "client-lib/result.h"
#include "proto/epoch_table.h"
#include "proto/txn.h"

#define SAME(ours, theirs)                       \
    _Static_assert((int)(ours) == (int)(theirs), \
                   "the value must match the wire protocol")
SAME(CORRAL_HISTORY_FORGET, ZK_HISTORY_FORGET);
SAME(CORRAL_HISTORY_ONLY_DELETED, ZK_HISTORY_ONLY_DELETED);
SAME(CORRAL_ENTRY_GAP, ZK_HISTORY_GAP);
SAME(CORRAL_ENTRY_BY_SERVER, ZK_HISTORY_BY_SERVER);
SAME(CORRAL_ENTRY_NOT_RECORDED, ZK_HISTORY_NOT_RECORDED);
SAME(CORRAL_ENTRY_RESTORED, ZK_HISTORY_RESTORED);
SAME(CORRAL_ENTRY_WITHHELD, ZK_HISTORY_WITHHELD);
SAME(CORRAL_PAGE_VALUES_WITHHELD, ZK_HISTORY_VALUES_WITHHELD);
SAME(CORRAL_PAGE_PARTIAL_TRANSACTION, ZK_HISTORY_PARTIAL_TRANSACTION);
SAME(CORRAL_PAGE_REPLICATED, ZK_HISTORY_REPLICATED);
SAME(CORRAL_CHAPTER_REPLACED, ZK_HISTORY_REPLACED);
SAME(CORRAL_PAGE_HAS_ARCHIVE, ZK_HISTORY_HAS_ARCHIVE);

#define FIRST_CHUNK 4096

struct owned_page {
    struct corral_page page;
    atomic_int refs;
    struct slice epochs, credential_epochs;
    struct history_grant grant;
    struct arena *arena; /* holds the page's data and this struct */
};

static const char digits[] = "0123456789abcdef";

/* ---- tokens and names ---------------------------------------------------- */

static const char *encode_hex(struct slice bytes, struct arena *arena)
{
    char *text = ARENA_NEW(arena, char, 2 * bytes.len + 1);

    for (size_t i = 0; i < bytes.len; i++) {
        text[2 * i] = digits[bytes.ptr[i] >> 4];
        text[2 * i + 1] = digits[bytes.ptr[i] & 15];
    }
    text[2 * bytes.len] = '\0';
    return text;
}

static const char *format_page_token(const struct zk_history_response *from,
                                     const char *cluster, struct arena *arena)
{
    const char *next = encode_hex(from->next, arena);
    size_t size = 16 + strlen(cluster) + strlen(next) + 3;
    char *text = ARENA_NEW(arena, char, size);

    (void)snprintf(text, size, "%016" PRIx64 ".%s.%s", from->zxid, cluster,
                   next);
    return text;
}

/* Decodes pairs of hexadecimal digits into bytes, and advances *text past the
 * digits. */
static struct slice decode_hex(const char **text, struct arena *arena)
{
    size_t len = strspn(*text, digits) / 2;
    uint8_t *bytes = ARENA_NEW(arena, uint8_t, len);

    for (size_t i = 0; i < len; i++, *text += 2) {
        bytes[i] = (uint8_t)(16 * parse_hex_digit((*text)[0]) +
                             parse_hex_digit((*text)[1]));
    }
    return slice_make(bytes, len);
}

bool history_parse_cluster(const char *text, struct arena *arena,
                           struct zk_history_request *request)
{
    request->cluster = decode_hex(&text, arena);
    return *text == '\0' && request->cluster.len > 0;
}

bool history_parse_page_token(const char *text, struct arena *arena,
                              struct zk_history_request *request)
{
    struct slice zxid = decode_hex(&text, arena);

    if (zxid.len != 8 || *text++ != '.') {
        return false;
    }
    request->zxid = bytes_load64(zxid.ptr);
    request->options &= ~ZK_HISTORY_BY_TIME;
    request->cluster = decode_hex(&text, arena);
    if (*text++ != '.') {
        return false;
    }
    request->next = decode_hex(&text, arena);
    return *text == '\0';
}

const char *corral_entry_text(enum corral_entry_kind kind)
{
    static const char *const texts[] = {
        [CORRAL_ENTRY_NODE] = "node",
        [CORRAL_ENTRY_CREATED] = "created",
        [CORRAL_ENTRY_SET] = "set",
        [CORRAL_ENTRY_ACL_SET] = "acl-set",
        [CORRAL_ENTRY_DELETED] = "deleted",
        [CORRAL_ENTRY_EXPIRED] = "expired",
        [CORRAL_ENTRY_APPEARED] = "appeared",
        [CORRAL_ENTRY_GONE] = "gone",
        [CORRAL_ENTRY_GAP] = "gap",
    };

    return (size_t)kind < ARRAY_SIZE(texts) ? texts[kind] : "unknown";
}

/* ---- entries ------------------------------------------------------------- */

/* Splits the author of a change, in the form "ADDRESS USERS", into the entry's
 * address and users fields. */
static void parse_author(struct slice who, struct arena *arena,
                         struct corral_entry *entry)
{
    size_t len = 0;

    if (slice_is_absent(who)) {
        return;
    }
    while (len < who.len && who.ptr[len] != ' ') {
        len++;
    }
    entry->address = result_copy_string(slice_make(who.ptr, len), arena);
    entry->users =
        result_copy_string(slice_after(who, len + (len < who.len)), arena);
}

static void decode_node_kind(uint64_t owner, struct corral_entry *entry)
{
    switch (zk_owner_kind(owner)) {
        case ZK_NODE_PERSISTENT:
            entry->node_kind = CORRAL_PERSISTENT;
            return;
        case ZK_NODE_EPHEMERAL:
            entry->node_kind = CORRAL_EPHEMERAL;
            return;
        case ZK_NODE_CONTAINER:
            entry->node_kind = CORRAL_CONTAINER;
            return;
        case ZK_NODE_TTL:
            entry->node_kind = CORRAL_TTL;
            entry->ttl_ms = zk_owner_ttl_ms(owner);
            return;
    }
}

struct corral_entry history_convert_entry(const struct zk_history_entry *from,
                                          size_t chroot_len,
                                          struct arena *arena)
{
    struct corral_entry entry = {
        .kind = (enum corral_entry_kind)from->kind,
        .flags = from->flags,
        .zxid = (int64_t)from->zxid,
        .time = from->time,
        .path = result_convert_path(from->path, chroot_len, arena),
        .session = (int64_t)from->session,
        .acl = {result_convert_acl(from->acl, from->acl_count, arena),
                from->acl_count},
        .stat = result_convert_stat(&from->stat),
    };

    if (!slice_is_absent(from->data)) {
        entry.data = result_copy_string(from->data, arena);
        entry.data_len = from->data.len;
    }
    parse_author(from->who, arena, &entry);
    decode_node_kind(from->owner, &entry);
    return entry;
}

/* ---- pages --------------------------------------------------------------- */

static struct owned_page *page_create(int code, struct slice reason)
{
    struct arena *arena = arena_create(FIRST_CHUNK);
    struct owned_page *owned = ARENA_NEW(arena, struct owned_page, 1);

    owned->page =
        (struct corral_page){.code = code,
                             .reason = result_copy_string(reason, arena),
                             .cluster = ""};
    atomic_init(&owned->refs, 1);
    owned->epochs = owned->credential_epochs = (struct slice){0};
    owned->grant = (struct history_grant){0};
    owned->arena = arena;
    return owned;
}

static int outcome_to_code(int32_t outcome)
{
    switch (outcome) {
        case ZK_HISTORY_ANSWERED:
            return CORRAL_OK;
        case ZK_HISTORY_UNKNOWN:
            return CORRAL_HISTORY_UNKNOWN;
        case ZK_HISTORY_BUSY:
            return CORRAL_OPERATION_TIMEOUT;
        case ZK_HISTORY_OFF:
            return CORRAL_HISTORY_OFF;
        default: /* the server sent an unknown outcome */
            return CORRAL_MARSHALLING_ERROR;
    }
}

struct corral_page *history_page_create(const struct zk_history_response *from,
                                        size_t chroot_len)
{
    struct owned_page *owned =
        page_create(outcome_to_code(from->outcome), from->reason);
    struct corral_page *page = &owned->page;
    struct arena *arena = owned->arena;
    struct corral_entry *entries =
        ARENA_NEW(arena, struct corral_entry, from->entries_count);
    struct corral_chapter *chapters =
        ARENA_NEW(arena, struct corral_chapter, from->chapters_count);

    for (size_t i = 0; i < from->entries_count; i++) {
        entries[i] =
            history_convert_entry(&from->entries[i], chroot_len, arena);
    }
    for (size_t i = 0; i < from->chapters_count; i++) {
        const struct zk_history_chapter *chapter = &from->chapters[i];

        chapters[i] = (struct corral_chapter){
            .first = (int64_t)chapter->first,
            .last = (int64_t)chapter->last,
            .began = chapter->began,
            .cause = (enum corral_chapter_cause)chapter->cause,
            .bytes = chapter->bytes,
        };
    }
    owned->epochs = arena_copy(arena, from->epochs);
    owned->credential_epochs = arena_copy(arena, from->credential_epochs);
    owned->grant = history_grant_decode(from->grant);
    page->notes = from->notes;
    page->zxid = (int64_t)from->zxid;
    page->cluster = encode_hex(from->cluster, arena);
    if (!slice_is_absent(from->next)) {
        page->next = format_page_token(from, page->cluster, arena);
    }
    page->entries = entries;
    page->entries_count = from->entries_count;
    page->chapters = chapters;
    page->chapters_count = from->chapters_count;
    return page;
}

struct corral_page *history_page_create_error(int code, const char *reason)
{
    return &page_create(code, slice_from_text(reason))->page;
}

struct slice history_page_epochs(const struct corral_page *page)
{
    return ((const struct owned_page *)page)->epochs;
}

struct history_grant history_page_grant(const struct corral_page *page)
{
    return ((const struct owned_page *)page)->grant;
}

void history_page_password_tags(const struct corral_page *page, int64_t zxid,
                                struct credential_tags *tags)
{
    const struct owned_page *owned = (const struct owned_page *)page;
    struct slice rest = owned->credential_epochs;
    size_t size = owned->epochs.len;

    tags->count = 0;
    while (size > 0 && rest.len >= size && tags->count < CREDENTIAL_TAGS_MAX) {
        uint64_t tag =
            epoch_table_find_tag(slice_make(rest.ptr, size), (zxid_t)zxid);

        tags->items[tags->count++] = (uint16_t)(tag >> 48);
        rest = slice_after(rest, size);
    }
}

struct corral_page *corral_page_keep(const struct corral_page *page)
{
    /* Casting away const is safe, because only the reference count changes. */
    struct owned_page *owned = (struct owned_page *)(uintptr_t)page;

    if (owned == NULL) {
        return NULL;
    }
    atomic_fetch_add(&owned->refs, 1);
    return &owned->page;
}

void corral_page_free(struct corral_page *page)
{
    struct owned_page *owned = (struct owned_page *)page;

    if (owned != NULL && atomic_fetch_sub(&owned->refs, 1) == 1) {
        arena_destroy(owned->arena);
    }
}
