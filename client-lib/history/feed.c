/* Converts history pages into change feed events. A feed resolves its starting
 * zxid, optionally reads the state at that zxid, and then reads the changes.
 * When a znode with children becomes readable, the feed suspends the current
 * page of changes and reads the state of that subtree.
 *
 * A cursor has the form CLUSTER[EPOCH[PASSWORDS]][NAMES]-ZXID, with all fields
 * in hexadecimal. The length of CLUSTER is a multiple of eight digits. EPOCH is
 * the 16-digit tag of the zxid's epoch (proto/epoch_table.h), and is omitted if
 * the tag is unknown.
 *
 * NAMES is the four-digit sum of the tags of the subscriber's user names.
 * PASSWORDS is the same for the tags that the server derives from the
 * subscriber's passwords with a secret key (server/history/cursor_tags.h). Both
 * are omitted if they are 0, except that PASSWORDS is always followed by NAMES.
 * In the cursors of releases up to 0.4.0, NAMES also covers the passwords.
 *
 * Once a server has issued a grant (proto/history.h), the cursor has the form
 * CLUSTER ADDRESS EPOCH PASSWORDS NAMES START PROOF-ZXID, without the spaces
 * and with no field omitted. CLUSTER is cut to four digits, so that the part
 * before the hyphen has the 64 digits that release 0.7.0 accepts. That release
 * takes them for the ID of another ensemble, and tells the subscriber to
 * reload. */
#include "client-lib/history/feed.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/history/history.h"
#include "client-lib/history/moment_text.h"
#include "client-lib/history/page.h"
#include "proto/cluster_id.h"
#include "proto/epoch_table.h"
#include "proto/history.h"

#define HEX "0123456789abcdef"
enum { CLUSTER_DIGITS_MIN = 16, CLUSTER_DIGITS_MAX = 64, TAG_DIGITS = 4 };
enum { CLUSTER_DIGITS = 2 * CLUSTER_ID_SIZE, EPOCH_DIGITS = 16 };
enum { SHORT_CLUSTER_DIGITS = 4, GRANT_FIELD_DIGITS = 16 };
_Static_assert(SHORT_CLUSTER_DIGITS + EPOCH_DIGITS + 3 * TAG_DIGITS +
                       2 * GRANT_FIELD_DIGITS ==
                   CLUSTER_DIGITS_MAX,
               "a cursor with a grant is recognized by its length");

/* The read position in the paginated result of one query. */
struct page_reader {
    struct corral_page *page; /* the current page; NULL once consumed */
    size_t at;                /* index of the next entry in the page */
    char *next; /* token for the next page; NULL on the last page */
};

struct feed {
    char *path;
    /* The requested starting point, which is used until it has been resolved to
     * a zxid. */
    enum corral_moment moment;
    int64_t at;
    bool found, with_state;

    /* The cluster ID. Until the starting point is resolved, it is "" or the
     * digits that the cursor contains. */
    char cluster[CLUSTER_DIGITS_MAX + 1];
    int64_t zxid; /* all events up to this transaction have been delivered */
    uint64_t epoch_tag;   /* the tag of that transaction's epoch, or 0 */
    int64_t partial_zxid; /* zxid of a partially delivered transaction, or 0 */
    /* A hash of the credentials that the events so far were read with. The
     * server omits changes that these credentials may not read. */
    uint16_t tag;
    bool has_tag;
    /* The fields NAMES and PASSWORDS for a cursor at `zxid`. Cursors never
     * contain `tag`, which could be used to test password guesses. */
    uint16_t names_tag, passwords_tag;
    /* True once passwords_tag describes this process's passwords. From then on,
     * `tag` detects any change. */
    bool passwords_checked;
    /* The latest grant, and the zxid at which this feed first reached the
     * present. They let the feed read values that have been replaced since. */
    struct history_grant grant;
    zxid_t began;
    struct page_reader changes;

    /* The root of the subtree whose state is being read, or NULL. */
    const char *subtree;
    /* The history entry (APPEARED) for the znode that became readable and whose
     * subtree is being read. NULL while the feed's initial state is being
     * read. */
    const struct corral_entry *appeared;
    struct page_reader state;

    bool begun;  /* at least one event with a cursor has been delivered */
    bool at_end; /* the server has no more changes */
    /* True if the subscriber has been told that it is up to date (a CURRENT
     * event), and has received no STALE event since then. */
    bool current;
    bool wants_stale, wants_mark;

    struct corral_feed_event event;
    struct corral_entry entry;
    char id[CORRAL_FEED_ID_SIZE];
};

bool feed_is_cursor(const char *text)
{
    size_t cluster = strspn(text, HEX), zxid;

    if (cluster < CLUSTER_DIGITS_MIN || cluster > CLUSTER_DIGITS_MAX ||
        cluster % 2 != 0 || text[cluster] != '-') {
        return false;
    }
    text += cluster + 1;
    zxid = strspn(text, HEX);
    /* Require a fixed-length zxid, so that a truncated cursor is rejected. */
    return zxid == 16 && text[zxid] == '\0' && text[0] < '8';
}

const char *feed_parse_start(const char *text, int64_t now_ms,
                             struct corral_follow_options *options)
{
    struct moment moment = {.kind = CORRAL_AT_NOW};
    bool is_id = feed_is_cursor(text);
    const char *wrong =
        is_id ? NULL : parse_point_in_time(text, now_ms, &moment);

    *options = (struct corral_follow_options){
        .id = is_id ? text : NULL, .moment = moment.kind, .at = moment.at};
    return wrong;
}

const char *feed_event_name(const struct corral_feed_event *event)
{
    static const char *const names[] = {[CORRAL_FEED_ENTRY] = "change",
                                        [CORRAL_FEED_MARK] = "mark",
                                        [CORRAL_FEED_CURRENT] = "current",
                                        [CORRAL_FEED_STALE] = "stale",
                                        [CORRAL_FEED_END] = "failed"};

    return event->code == CORRAL_HISTORY_UNKNOWN ? "too-old"
                                                 : names[event->type];
}

static uint64_t parse_hex_field(const char *text, int digits)
{
    char field[EPOCH_DIGITS + 1];

    (void)snprintf(field, sizeof(field), "%.*s", digits, text);
    return strtoull(field, NULL, 16);
}

/* Parses the next field of a cursor, and advances *text past the field. */
static uint64_t take_hex_field(const char **text, int digits)
{
    *text += digits;
    return parse_hex_field(*text - digits, digits);
}

static void parse_cursor_with_grant(struct feed *feed, const char *cursor)
{
    memcpy(feed->cluster, cursor, SHORT_CLUSTER_DIGITS);
    cursor += SHORT_CLUSTER_DIGITS;
    feed->grant.address = (uint16_t)take_hex_field(&cursor, TAG_DIGITS);
    feed->epoch_tag = take_hex_field(&cursor, EPOCH_DIGITS);
    feed->passwords_tag = (uint16_t)take_hex_field(&cursor, TAG_DIGITS);
    feed->tag = (uint16_t)take_hex_field(&cursor, TAG_DIGITS);
    feed->grant.start = take_hex_field(&cursor, GRANT_FIELD_DIGITS);
    feed->grant.proof = take_hex_field(&cursor, GRANT_FIELD_DIGITS);
}

static void start_from_cursor(struct feed *feed, const char *cursor)
{
    const size_t epoch_end = CLUSTER_DIGITS + EPOCH_DIGITS;
    size_t len = strspn(cursor, HEX);
    bool has_passwords = len == epoch_end + TAG_DIGITS + TAG_DIGITS;

    feed->moment = CORRAL_AT_ZXID;
    feed->at = strtoll(cursor + len + 1, NULL, 16);
    feed->has_tag = true;
    if (len == CLUSTER_DIGITS_MAX) {
        parse_cursor_with_grant(feed, cursor);
        return;
    }
    if (has_passwords || len % 8 == TAG_DIGITS) {
        len -= TAG_DIGITS;
        feed->tag = (uint16_t)parse_hex_field(cursor + len, TAG_DIGITS);
    }
    if (has_passwords) {
        len -= TAG_DIGITS;
        feed->passwords_tag =
            (uint16_t)parse_hex_field(cursor + len, TAG_DIGITS);
    }
    if (len == epoch_end) {
        len -= EPOCH_DIGITS;
        feed->epoch_tag = parse_hex_field(cursor + len, EPOCH_DIGITS);
    }
    memcpy(feed->cluster, cursor, len);
}

struct feed *feed_create(const char *path,
                         const struct corral_follow_options *options)
{
    struct feed *feed = MEM_NEW(struct feed);

    feed->path = mem_copy_text(path);
    feed->moment = options->moment;
    feed->at = options->at;
    feed->began = ZK_HISTORY_NOW;
    feed->with_state = options->with_state != 0;
    if (options->id != NULL) {
        start_from_cursor(feed, options->id);
    }
    return feed;
}

static void page_reader_reset(struct page_reader *pages)
{
    corral_page_free(pages->page);
    mem_free(pages->next);
    *pages = (struct page_reader){.page = NULL};
}

void feed_destroy(struct feed *feed)
{
    if (feed != NULL) {
        page_reader_reset(&feed->changes);
        page_reader_reset(&feed->state);
        mem_free(feed->path);
        mem_free(feed);
    }
}

/* ---- events -------------------------------------------------------------- */

static const struct corral_feed_event *
make_event(struct feed *feed, enum corral_feed_type type,
           const struct corral_entry *entry)
{
    feed->event =
        (struct corral_feed_event){.type = type, .reason = "", .entry = entry};
    return &feed->event;
}

static uint16_t sum_tags(const struct credential_tags *tags)
{
    uint16_t sum = 0;

    for (size_t i = 0; i < tags->count; i++) {
        sum = (uint16_t)(sum + tags->items[i]);
    }
    return sum;
}

/* Advances the feed's position to a zxid that the current page of changes
 * covers. */
static void advance_position(struct feed *feed, int64_t zxid)
{
    struct credential_tags passwords;

    if (zxid != feed->zxid) {
        history_page_password_tags(feed->changes.page, zxid, &passwords);
        feed->passwords_tag = sum_tags(&passwords);
        feed->passwords_checked = true;
        feed->zxid = zxid;
        feed->epoch_tag = epoch_table_find_tag(
            history_page_epochs(feed->changes.page), (zxid_t)zxid);
    }
}

static void format_cursor_without_grant(struct feed *feed)
{
    char tag[2 * TAG_DIGITS + 1] = "", epoch[EPOCH_DIGITS + 1] = "";

    if (feed->epoch_tag != 0) {
        (void)snprintf(epoch, sizeof(epoch), "%016" PRIx64, feed->epoch_tag);
    }
    if (feed->epoch_tag != 0 && feed->passwords_tag != 0) {
        (void)snprintf(tag, sizeof(tag), "%04x%04x",
                       (unsigned)feed->passwords_tag,
                       (unsigned)feed->names_tag);
    } else if (feed->names_tag != 0) {
        (void)snprintf(tag, sizeof(tag), "%04x", (unsigned)feed->names_tag);
    }
    (void)snprintf(feed->id, sizeof(feed->id), "%.*s%s%s-%016" PRIx64,
                   (int)CLUSTER_DIGITS, feed->cluster, epoch, tag,
                   (uint64_t)feed->zxid);
}

static void format_cursor_with_grant(struct feed *feed)
{
    (void)snprintf(feed->id, sizeof(feed->id),
                   "%.*s%04x%016" PRIx64 "%04x%04x%016" PRIx64 "%016" PRIx64
                   "-%016" PRIx64,
                   (int)SHORT_CLUSTER_DIGITS, feed->cluster,
                   (unsigned)feed->grant.address, feed->epoch_tag,
                   (unsigned)feed->passwords_tag, (unsigned)feed->names_tag,
                   feed->grant.start, feed->grant.proof, (uint64_t)feed->zxid);
}

/* Advances the feed's position to zxid, and returns an event that carries the
 * corresponding cursor. */
static const struct corral_feed_event *
make_event_with_cursor(struct feed *feed, enum corral_feed_type type,
                       const struct corral_entry *entry, int64_t zxid)
{
    advance_position(feed, zxid);
    if (feed->grant.start != 0) {
        format_cursor_with_grant(feed);
    } else {
        format_cursor_without_grant(feed);
    }
    feed->partial_zxid = 0;
    feed->begun = true;
    (void)make_event(feed, type, entry);
    feed->event.id = feed->id;
    return &feed->event;
}

/* Returns the event for a znode from a STATE page, or NULL if the znode is
 * unreadable or has already been reported. */
static const struct corral_feed_event *
make_znode_event(struct feed *feed, const struct corral_entry *node)
{
    if ((node->flags & CORRAL_ENTRY_NAME_ONLY) != 0) {
        return NULL;
    }
    if (feed->appeared == NULL) {
        return make_event(feed, CORRAL_FEED_ENTRY, node);
    }
    if (strcmp(node->path, feed->subtree) == 0) {
        return NULL;
    }
    feed->entry = *node;
    feed->entry.kind = CORRAL_ENTRY_APPEARED;
    feed->entry.zxid = feed->appeared->zxid;
    feed->entry.time = feed->appeared->time;
    feed->entry.session = feed->appeared->session;
    feed->entry.address = feed->appeared->address;
    feed->entry.users = feed->appeared->users;
    return make_event(feed, CORRAL_FEED_ENTRY, &feed->entry);
}

static const struct corral_feed_event *next_state_event(struct feed *feed)
{
    struct page_reader *state = &feed->state;

    while (state->at < state->page->entries_count) {
        const struct corral_feed_event *event =
            make_znode_event(feed, &state->page->entries[state->at++]);

        if (event != NULL) {
            return event;
        }
    }
    corral_page_free(state->page);
    state->page = NULL;
    if (state->next != NULL) {
        return NULL;
    }
    feed->subtree = NULL;
    return feed->appeared == NULL
               ? make_event_with_cursor(feed, CORRAL_FEED_MARK, NULL,
                                        feed->zxid)
               : NULL;
}

/* Frees a page of changes whose entries have all been delivered. Returns an
 * up-to-date (CURRENT) or bookmark (MARK) event if one is due, or NULL. */
static const struct corral_feed_event *
release_consumed_changes_page(struct feed *feed)
{
    int64_t zxid = feed->changes.page->zxid;
    bool was_open = feed->partial_zxid != 0;

    if (zxid >= feed->partial_zxid && zxid > feed->zxid) {
        advance_position(feed, zxid);
    }
    corral_page_free(feed->changes.page);
    feed->changes.page = NULL;
    if (zxid < feed->partial_zxid) {
        return NULL;
    }
    feed->at_end = feed->changes.next == NULL;
    if (feed->at_end && !feed->current) {
        feed->current = true;
        feed->wants_mark = false;
        return make_event_with_cursor(feed, CORRAL_FEED_CURRENT, NULL,
                                      feed->zxid);
    }
    if (feed->wants_mark || was_open) {
        feed->wants_mark = false;
        return make_event_with_cursor(feed, CORRAL_FEED_MARK, NULL, feed->zxid);
    }
    return NULL;
}

static const struct corral_feed_event *next_change_event(struct feed *feed)
{
    struct page_reader *changes = &feed->changes;
    const struct corral_entry *entry;

    if (!feed->begun) {
        return make_event_with_cursor(feed, CORRAL_FEED_MARK, NULL, feed->zxid);
    }
    if (changes->at == changes->page->entries_count) {
        return release_consumed_changes_page(feed);
    }
    entry = &changes->page->entries[changes->at];
    if (feed->partial_zxid != 0 && entry->zxid != feed->partial_zxid) {
        return make_event_with_cursor(feed, CORRAL_FEED_MARK, NULL,
                                      feed->partial_zxid);
    }
    changes->at++;
    feed->partial_zxid = entry->zxid;
    if (entry->kind == CORRAL_ENTRY_APPEARED &&
        entry->stat.children_count > 0) {
        feed->subtree = entry->path;
        feed->appeared = entry;
    } else if ((entry->flags & CORRAL_ENTRY_ENDS_TXN) != 0) {
        return make_event_with_cursor(feed, CORRAL_FEED_ENTRY, entry,
                                      entry->zxid);
    }
    return make_event(feed, CORRAL_FEED_ENTRY, entry);
}

const struct corral_feed_event *feed_next(struct feed *feed)
{
    const struct corral_feed_event *event = NULL;

    if (feed->state.page != NULL) {
        event = next_state_event(feed);
    }
    if (event == NULL && feed->subtree == NULL && feed->changes.page != NULL) {
        event = next_change_event(feed);
    }
    if (event == NULL && feed->wants_stale) {
        feed->wants_stale = feed->at_end = false;
        if (feed->current) {
            feed->current = false;
            event = make_event(feed, CORRAL_FEED_STALE, NULL);
        }
    }
    return event;
}

void feed_request_stale_event(struct feed *feed)
{
    feed->wants_stale = true;
}

void feed_request_bookmark(struct feed *feed)
{
    feed->wants_mark = true;
    feed->at_end = false;
}

/* ---- queries and results ------------------------------------------------- */

bool feed_is_at_end(const struct feed *feed)
{
    return feed->at_end;
}

/* Builds the query that resolves the starting point to a zxid. A STATE query is
 * unsuitable, because it reports no zxid if the znode does not exist. */
static void build_start_query(const struct feed *feed,
                              struct corral_history_options *options)
{
    if (feed->moment == CORRAL_AT_START) {
        options->question = CORRAL_HISTORY_CHAPTERS;
    } else if (feed->moment == CORRAL_AT_TIME) {
        options->question = CORRAL_HISTORY_LOG;
        options->moment = CORRAL_AT_TIME;
        options->at = feed->at;
        options->since_zxid = INT64_MAX; /* No changes are needed. */
        options->limit = 1;
    }
}

const char *feed_next_query(const struct feed *feed,
                            struct corral_history_options *options)
{
    *options = (struct corral_history_options){
        .question = CORRAL_HISTORY_CHANGES,
        .cluster =
            strlen(feed->cluster) > SHORT_CLUSTER_DIGITS ? feed->cluster : NULL,
    };
    if (!feed->found) {
        build_start_query(feed, options);
        return feed->path;
    }
    options->moment = CORRAL_AT_ZXID;
    options->at = feed->zxid;
    /* Ask for the epoch table. */
    options->since_zxid = feed->zxid > 0 ? feed->zxid : 1;
    options->depth = CORRAL_ALL_DEPTHS;
    options->flags = CORRAL_HISTORY_VALUES;
    if (feed->subtree == NULL) {
        options->flags |= ZK_HISTORY_WATCH;
        options->next = feed->changes.next;
        return feed->path;
    }
    options->question = CORRAL_HISTORY_STATE;
    options->next = feed->state.next;
    if (feed->appeared != NULL) {
        options->at = feed->appeared->zxid;
    }
    return feed->subtree;
}

/* Returns the number of components in a path. */
static uint32_t count_levels(const char *path)
{
    uint32_t levels = 0;

    for (; *path != '\0'; path++) {
        levels += path[0] == '/' && path[1] != '\0';
    }
    return levels;
}

struct history_subscription feed_subscription(const struct feed *feed)
{
    return (struct history_subscription){
        .grant = feed->grant,
        .began = feed->began,
        .levels = feed->subtree == NULL
                      ? 0
                      : count_levels(feed->subtree) - count_levels(feed->path)};
}

/* Returns the oldest zxid from which the history has no gaps up to the
 * present. */
static int64_t oldest_contiguous_zxid(const struct corral_page *page)
{
    size_t i = page->chapters_count;

    if (i == 0) {
        return page->zxid;
    }
    do {
        i--;
    } while (i > 0 && page->chapters[i].first == page->chapters[i - 1].last);
    return page->chapters[i].first;
}

static enum feed_outcome resolve_start_zxid(struct feed *feed,
                                            const struct corral_page *page)
{
    /* The server compares only complete cluster IDs. */
    if (strncmp(feed->cluster, page->cluster, strlen(feed->cluster)) != 0) {
        return FEED_FOREIGN;
    }
    if (feed->moment == CORRAL_AT_ZXID && feed->at > page->zxid) {
        return FEED_AHEAD;
    }
    /* Keep the cursor's grant, because this one starts only at the present. */
    if (feed->grant.start == 0) {
        feed->grant = history_page_grant(page);
    }
    if (feed->moment != CORRAL_AT_TIME) {
        feed->began = (zxid_t)page->zxid;
    }
    feed->found = true;
    feed->zxid = feed->moment == CORRAL_AT_ZXID ? feed->at
                 : feed->moment == CORRAL_AT_START
                     ? oldest_contiguous_zxid(page)
                     : page->zxid;
    (void)snprintf(feed->cluster, sizeof(feed->cluster), "%s", page->cluster);
    if (feed->with_state) {
        feed->subtree = feed->path;
    }
    return FEED_ACCEPTED;
}

/* Returns true if the error code of a STATE query only means that the subtree
 * is empty for this client. If a subtree has become unreadable again since it
 * appeared, a later change will report that. */
static bool error_means_empty_subtree(const struct feed *feed, int code)
{
    return feed->subtree != NULL &&
           (code == CORRAL_NO_NODE ||
            (code == CORRAL_NO_AUTH && feed->appeared != NULL));
}

bool feed_try_set_credentials(struct feed *feed, const struct corral_page *page,
                              const struct credential_tags *names,
                              const struct credential_tags *full)
{
    uint64_t epoch_tag =
        epoch_table_find_tag(history_page_epochs(page), (zxid_t)feed->zxid);
    struct credential_tags passwords;

    if (feed->has_tag && feed->tag != sum_tags(full) &&
        feed->tag != sum_tags(names)) {
        return false;
    }
    /* Compare the passwords only if the server has the key of the cursor. */
    if (epoch_tag != 0 &&
        (feed->epoch_tag == 0 || feed->epoch_tag == epoch_tag)) {
        history_page_password_tags(page, feed->zxid, &passwords);
        if (feed->passwords_tag != 0 &&
            feed->passwords_tag != sum_tags(&passwords)) {
            return false;
        }
        feed->passwords_tag = sum_tags(&passwords);
        feed->passwords_checked = true;
    }
    feed->tag = sum_tags(full);
    feed->has_tag = true;
    feed->names_tag = sum_tags(names);
    return true;
}

/* Returns false if the server's history lacks the transaction at the feed's
 * position. Otherwise, learns the tag of that transaction's epoch if the feed
 * did not start from a cursor with a tag. */
static bool check_epoch_tag(struct feed *feed, const struct corral_page *page)
{
    struct slice epochs = history_page_epochs(page);

    if (feed->epoch_tag == 0) {
        feed->epoch_tag = epoch_table_find_tag(epochs, (zxid_t)feed->zxid);
        return true;
    }
    return !epoch_table_excludes(epochs, (zxid_t)feed->zxid, feed->epoch_tag);
}

/* Records what a page of changes proves about the subscription. */
static void renew_subscription(struct feed *feed,
                               const struct corral_page *page)
{
    if (history_page_grant(page).start != 0) {
        feed->grant = history_page_grant(page);
    }
    if (feed->began == ZK_HISTORY_NOW && page->next == NULL) {
        feed->began = (zxid_t)page->zxid;
    }
}

enum feed_outcome feed_handle_page(struct feed *feed,
                                   const struct corral_page *page)
{
    struct page_reader *pages =
        feed->subtree != NULL ? &feed->state : &feed->changes;

    if (page->code != CORRAL_OK &&
        !error_means_empty_subtree(feed, page->code)) {
        return FEED_REFUSED;
    }
    if (!feed->found) {
        return resolve_start_zxid(feed, page);
    }
    if (!check_epoch_tag(feed, page)) {
        return FEED_LOST;
    }
    /* A lagging server may not have received the cursor's key yet. */
    if (feed->passwords_tag != 0 && !feed->passwords_checked &&
        page->zxid >= feed->zxid) {
        return FEED_UNVERIFIABLE;
    }
    if (feed->subtree == NULL) {
        renew_subscription(feed, page);
    }
    feed->at_end = false;
    page_reader_reset(pages);
    pages->page = corral_page_keep(page);
    pages->next = page->next == NULL ? NULL : mem_copy_text(page->next);
    return FEED_ACCEPTED;
}
