/* A queue consumer with a deliberate bug: it lists the entries once per session
 * and then trusts a persistent watch, although such a watch misses the changes
 * that happen while the client is disconnected. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "client-lib/recipes/queue/queue_set.h"
#include "tests/client/worker_bugs.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct queue_set entries;

static void update_entries(const char *name, bool exists)
{
    pthread_mutex_lock(&mutex);
    (exists ? queue_set_add : queue_set_remove)(&entries, name);
    pthread_mutex_unlock(&mutex);
}

static void on_event(void *arg, const struct corral_event *event)
{
    (void)arg;
    if (event->type != CORRAL_EVENT_GAP) {
        update_entries(strrchr(event->path, '/') + 1,
                       event->type != CORRAL_EVENT_DELETED);
    }
}

void stale_view_begin(struct worker *w)
{
    const struct corral_watch watch = {.fn = on_event};
    struct corral_result *result = NULL;
    char path[PATH_SIZE];
    int code = CORRAL_CONNECTION_LOSS;

    pthread_mutex_lock(&mutex);
    queue_set_clear(&entries);
    pthread_mutex_unlock(&mutex);
    below(w, "entries", path);
    while (code == CORRAL_CONNECTION_LOSS && !atomic_load(&w->stop)) {
        code = corral_add_watch_wait(w->client, path, CORRAL_WATCH_RECURSIVE,
                                     &watch);
        if (code == CORRAL_OK) {
            corral_result_free(result);
            code = corral_children_wait(w->client, path, NULL, &result);
        }
    }
    for (size_t i = 0; code == CORRAL_OK && i < result->names_count; i++) {
        update_entries(result->names[i], true);
    }
    corral_result_free(result);
}

/* Copies the name of the first entry. Returns false if there is none. */
static bool first_entry(char name[TEXT_SIZE])
{
    const char *first;

    pthread_mutex_lock(&mutex);
    first = queue_set_next(&entries, NULL);
    snprintf(name, TEXT_SIZE, "%s", first == NULL ? "" : first);
    pthread_mutex_unlock(&mutex);
    return *name != '\0';
}

/* Takes no lock, so that a lost reply cannot leave a lock behind and cause a
 * violation of another kind. Only one consumer can delete the entry. */
void stale_view_take(struct worker *w)
{
    struct corral_result *result = NULL;
    char name[TEXT_SIZE], entry[PATH_SIZE], path[PATH_SIZE], item[TEXT_SIZE];
    int code;

    if (!first_entry(name)) {
        say(w, "take", "\"n\":%d", w->number);
        say_code(w, "not-taken", CORRAL_OPERATION_TIMEOUT);
        rest_ms(w, 20);
        return;
    }
    snprintf(entry, sizeof entry, "entries/%s", name);
    below(w, entry, path);
    code = corral_get_wait(w->client, path, NULL, &result);
    if (code == CORRAL_OK) {
        snprintf(item, sizeof item, "%.*s", (int)result->data_len,
                 (const char *)result->data);
        say(w, "take", "\"n\":%d", w->number);
        say(w, "taken", "\"n\":%d,\"item\":\"%s\",\"name\":\"%s\"", w->number,
            item, name);
        say(w, "finish", "\"n\":%d,\"item\":\"%s\"", w->number, item);
        code = corral_delete_wait(w->client, path, -1);
        say(w, "finished", "\"n\":%d,\"item\":\"%s\",\"code\":\"%s\"",
            w->number, item, corral_code_name(code));
    }
    if (code == CORRAL_NO_NODE) {
        update_entries(name, false);
    }
    corral_result_free(result);
    rest_ms(w, draw(w, 20));
}
