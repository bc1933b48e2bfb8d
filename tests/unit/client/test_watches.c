/* Tests of the client's table of watches. */
#include <criterion/criterion.h>

#include "base/arena.h"
#include "client-lib/watches.h"

#define TOLD_MAX 64

/* Records the callbacks in order: 'a' means that watcher a was notified, and
 * 'A' that it was released. */
static char diary[TOLD_MAX + 1];
static struct corral_event last;

static void note(char mark)
{
    size_t len = strlen(diary);

    cr_assert_lt(len, TOLD_MAX);
    diary[len] = mark;
    diary[len + 1] = '\0';
}

static void told(void *arg, const struct corral_event *event)
{
    note(*(const char *)arg);
    last = *event;
}

static void told_otherwise(void *arg, const struct corral_event *event)
{
    told(arg, event);
}

static void released(void *arg)
{
    note((char)(*(const char *)arg - 'a' + 'A'));
}

static struct corral_watch watch(char *name)
{
    return (struct corral_watch){.fn = told, .arg = name, .release = released};
}

static struct watches *made(void)
{
    diary[0] = '\0';
    memset(&last, 0, sizeof(last));
    return watches_create(1);
}

static void add(struct watches *watches, enum watch_table table,
                const char *path, char *name)
{
    struct corral_watch one = watch(name);

    watches_add(watches, table, slice_from_text(path), &one);
}

static void tell(struct watches *watches, enum corral_event_type type,
                 const char *path)
{
    struct corral_event event = {.type = type,
                                 .state = CORRAL_STATE_CONNECTED,
                                 .path = path,
                                 .zxid = -1};

    watches_notify(watches, slice_from_text(path), &event);
}

static void diary_is(const char *expected)
{
    cr_assert_str_eq(diary, expected, "%s, not %s", diary, expected);
    diary[0] = '\0';
}

static char a[] = "a", b[] = "b", c[] = "c", d[] = "d", e[] = "e";

/* Checks which kinds of watch fire for an event on the watched path itself. */
static void concerns(enum corral_event_type type, const char *expected)
{
    struct watches *watches = made();

    add(watches, WATCH_DATA, "/n", a);
    add(watches, WATCH_EXISTS, "/n", b);
    add(watches, WATCH_CHILD, "/n", c);
    add(watches, WATCH_PERSISTENT, "/n", d);
    add(watches, WATCH_RECURSIVE, "/n", e);
    tell(watches, type, "/n");
    diary_is(expected);
    watches_destroy(watches);
}

Test(watches, each_event_type_fires_the_matching_kinds_of_watch)
{
    concerns(CORRAL_EVENT_CREATED, "aAbBde");
    concerns(CORRAL_EVENT_DATA, "aAbBde");
    concerns(CORRAL_EVENT_DELETED, "aAbBcCde");
    concerns(CORRAL_EVENT_CHILDREN, "cCd");
    concerns(CORRAL_EVENT_SESSION, "");
    concerns((enum corral_event_type)99, "");
}

Test(watches, one_shot_watches_fire_once_and_persistent_watches_repeatedly)
{
    struct watches *watches = made();

    add(watches, WATCH_DATA, "/n", a);
    add(watches, WATCH_PERSISTENT, "/n", b);
    tell(watches, CORRAL_EVENT_DATA, "/n");
    diary_is("aAb");
    cr_assert_eq(last.type, CORRAL_EVENT_DATA);
    cr_assert_str_eq(last.path, "/n");
    cr_assert_eq(watches_count(watches), 1);
    tell(watches, CORRAL_EVENT_DATA, "/n");
    diary_is("b");
    watches_destroy(watches);
    diary_is("B");
}

Test(watches, events_for_other_paths_fire_no_watch)
{
    struct watches *watches = made();

    add(watches, WATCH_DATA, "/n", a);
    add(watches, WATCH_PERSISTENT, "/n", b);
    tell(watches, CORRAL_EVENT_DATA, "/");
    tell(watches, CORRAL_EVENT_DATA, "/nn");
    tell(watches, CORRAL_EVENT_DATA, "/n/m");
    tell(watches, CORRAL_EVENT_DATA, "");
    diary_is("");
    watches_destroy(watches);
}

Test(watches, recursive_watches_fire_for_all_descendants)
{
    struct watches *watches = made();

    add(watches, WATCH_RECURSIVE, "/", a);
    add(watches, WATCH_RECURSIVE, "/n", b);
    add(watches, WATCH_RECURSIVE, "/n/m", c);
    tell(watches, CORRAL_EVENT_CREATED, "/");
    diary_is("a");
    tell(watches, CORRAL_EVENT_CREATED, "/x");
    diary_is("a");
    tell(watches, CORRAL_EVENT_DELETED, "/n");
    diary_is("ab");
    tell(watches, CORRAL_EVENT_DATA, "/n/m/o/p");
    diary_is("abc");
    tell(watches, CORRAL_EVENT_DATA, "/nm/o");
    diary_is("a");
    tell(watches, CORRAL_EVENT_CHILDREN, "/n/m");
    diary_is("");
    watches_destroy(watches);
    diary_is("ABC");
}

Test(watches, malformed_event_paths_fire_no_watch)
{
    struct watches *watches = made();
    char deep[20000];

    add(watches, WATCH_RECURSIVE, "/n", a);
    memset(deep, '/', sizeof(deep) - 1);
    deep[sizeof(deep) - 1] = '\0';
    tell(watches, CORRAL_EVENT_DATA, deep);
    tell(watches, CORRAL_EVENT_DATA, "n");
    tell(watches, CORRAL_EVENT_DATA, "");
    tell(watches, CORRAL_EVENT_DATA, "//n");
    diary_is("");
    watches_destroy(watches);
}

Test(watches, duplicate_watch_is_merged_and_released)
{
    struct watches *watches = made();

    add(watches, WATCH_DATA, "/n", a);
    add(watches, WATCH_DATA, "/n", a);
    diary_is("A");
    cr_assert_eq(watches_count(watches), 1);
    add(watches, WATCH_DATA, "/m", a);
    cr_assert_eq(watches_count(watches), 2);
    tell(watches, CORRAL_EVENT_DATA, "/n");
    diary_is("aA");
    watches_destroy(watches);
    diary_is("A");
}

Test(watches, watches_with_different_callbacks_or_arguments_are_distinct)
{
    struct watches *watches = made();
    struct corral_watch other = watch(a);

    other.fn = told_otherwise;
    add(watches, WATCH_DATA, "/n", a);
    watches_add(watches, WATCH_DATA, slice_from_text("/n"), &other);
    add(watches, WATCH_DATA, "/n", b);
    diary_is("");
    tell(watches, CORRAL_EVENT_DATA, "/n");
    diary_is("aAaAbB");
    watches_destroy(watches);
}

Test(watches, watcher_with_several_kinds_of_watch_is_called_once_per_event)
{
    struct watches *watches = made();

    add(watches, WATCH_DATA, "/n", a);
    add(watches, WATCH_EXISTS, "/n", a);
    add(watches, WATCH_CHILD, "/n", a);
    add(watches, WATCH_PERSISTENT, "/n", a);
    add(watches, WATCH_RECURSIVE, "/", a);
    tell(watches, CORRAL_EVENT_DELETED, "/n");
    diary_is("aAAA");
    tell(watches, CORRAL_EVENT_DELETED, "/n");
    diary_is("a");
    watches_destroy(watches);
    diary_is("AA");
}

Test(watches, watches_fire_in_registration_order)
{
    struct watches *watches = made();

    add(watches, WATCH_RECURSIVE, "/n", e);
    add(watches, WATCH_CHILD, "/n/m", d);
    add(watches, WATCH_RECURSIVE, "/", c);
    add(watches, WATCH_DATA, "/n/m", b);
    add(watches, WATCH_PERSISTENT, "/n/m", a);
    tell(watches, CORRAL_EVENT_DELETED, "/n/m");
    diary_is("edDcbBa");
    watches_destroy(watches);
}

Test(watches, release_callback_is_optional)
{
    struct watches *watches = made();
    struct corral_watch plain = {.fn = told, .arg = a};

    watches_add(watches, WATCH_DATA, slice_from_text("/n"), &plain);
    watches_add(watches, WATCH_DATA, slice_from_text("/n"), &plain);
    tell(watches, CORRAL_EVENT_DATA, "/n");
    diary_is("a");
    watches_destroy(watches);
}

Test(watches, only_watches_that_opted_in_receive_session_events)
{
    struct watches *watches = made();
    struct corral_watch asks = watch(b);
    struct corral_event event = {.type = CORRAL_EVENT_SESSION,
                                 .state = CORRAL_STATE_LOST};

    asks.session_events = true;
    add(watches, WATCH_DATA, "/n", a);
    watches_notify_session(watches, &event);
    diary_is("");
    watches_add(watches, WATCH_DATA, slice_from_text("/n"), &asks);
    watches_add(watches, WATCH_CHILD, slice_from_text("/m"), &asks);
    watches_notify_session(watches, &event);
    diary_is("b");
    cr_assert_eq(last.state, CORRAL_STATE_LOST);
    cr_assert_eq(watches_count(watches), 3);
    tell(watches, CORRAL_EVENT_DELETED, "/n");
    tell(watches, CORRAL_EVENT_DELETED, "/m");
    diary_is("aAbBbB");
    watches_notify_session(watches, &event);
    diary_is("");
    watches_destroy(watches);
}

Test(watches, adding_a_watch_again_can_enable_its_session_events)
{
    struct watches *watches = made();
    struct corral_watch asks = watch(a);
    struct corral_event event = {.type = CORRAL_EVENT_SESSION};

    asks.session_events = true;
    add(watches, WATCH_DATA, "/n", a);
    watches_add(watches, WATCH_DATA, slice_from_text("/n"), &asks);
    diary_is("A");
    watches_notify_session(watches, &event);
    diary_is("a");
    watches_destroy(watches);
}

/* ---- changes during dispatch --------------------------------------------- */

static struct watches *acted_on;

static void adds(void *arg, const struct corral_event *event)
{
    told(arg, event);
    add(acted_on, WATCH_DATA, "/n", c);
    add(acted_on, WATCH_PERSISTENT, "/n", d);
}

static void removes(void *arg, const struct corral_event *event)
{
    told(arg, event);
    watches_remove(acted_on, slice_from_text("/n"), CORRAL_WATCHES_ANY, NULL,
                   CORRAL_STATE_CONNECTED, "/n");
}

static void drops(void *arg, const struct corral_event *event)
{
    told(arg, event);
    watches_drop_all(acted_on);
}

static void tells(void *arg, const struct corral_event *event)
{
    note(*(const char *)arg);
    if (event->type == CORRAL_EVENT_DATA) {
        tell(acted_on, CORRAL_EVENT_DELETED, "/n");
    }
}

static struct watches *acted_on_by(corral_event_fn *fn)
{
    struct corral_watch acts = watch(a);

    acted_on = made();
    acts.fn = fn;
    watches_add(acted_on, WATCH_PERSISTENT, slice_from_text("/n"), &acts);
    return acted_on;
}

Test(watches, watch_added_in_a_callback_fires_only_for_the_next_event)
{
    struct watches *watches = acted_on_by(adds);

    add(watches, WATCH_DATA, "/n", b);
    tell(watches, CORRAL_EVENT_DATA, "/n");
    diary_is("abB");
    tell(watches, CORRAL_EVENT_DELETED, "/n");
    diary_is("aDcCd"); /* d is a duplicate, and c is set anew */
    watches_destroy(watches);
}

/* One-shot watches have already fired for this event, so they are still
 * notified. Persistent watches are not. */
Test(watches, persistent_watch_removed_in_a_callback_misses_the_event)
{
    struct watches *watches = acted_on_by(removes);

    add(watches, WATCH_DATA, "/n", b);
    add(watches, WATCH_PERSISTENT, "/n", c);
    tell(watches, CORRAL_EVENT_DATA, "/n");
    diary_is("aacAbBC"); /* The second a and the c are removal events. */
    cr_assert_eq(watches_count(watches), 0);
    watches_destroy(watches);
}

Test(watches, callback_can_drop_all_watches)
{
    struct watches *watches = acted_on_by(drops);

    add(watches, WATCH_DATA, "/n", b);
    add(watches, WATCH_PERSISTENT, "/n", c);
    add(watches, WATCH_PERSISTENT, "/m", d);
    tell(watches, CORRAL_EVENT_DATA, "/n");
    diary_is("aDAbBC");
    cr_assert_eq(watches_count(watches), 0);
    watches_destroy(watches);
    diary_is("");
}

Test(watches, callback_can_dispatch_a_nested_event)
{
    struct watches *watches = acted_on_by(tells);

    add(watches, WATCH_DATA, "/n", b);
    add(watches, WATCH_CHILD, "/n", c);
    tell(watches, CORRAL_EVENT_DATA, "/n");
    diary_is("aacCbB");
    watches_destroy(watches);
    diary_is("A");
}
