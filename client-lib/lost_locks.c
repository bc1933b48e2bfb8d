/* Maintains the list of lost locks that lost_locks.h describes. */
#include "client-lib/lost_locks.h"

#include <stdio.h>
#include <string.h>

#include "client-lib/client.h"

/* The longest part of a path that fits in the reason. */
enum { SHOWN_PATH_MAX = 80 };

static _Thread_local bool is_exempt;

void lost_locks_add(struct corral *client, struct lost_lock *lock)
{
    (void)pthread_mutex_lock(&client->lock);
    list_push_back(&client->lost_locks, &lock->link);
    (void)pthread_mutex_unlock(&client->lock);
}

void lost_locks_remove(struct corral *client, struct lost_lock *lock)
{
    (void)pthread_mutex_lock(&client->lock);
    list_remove(&lock->link);
    (void)pthread_mutex_unlock(&client->lock);
}

static int check_locked(const struct corral *client)
{
    char text[REASON_SIZE];
    const char *path;

    if (list_empty(&client->lost_locks)) {
        return CORRAL_OK;
    }
    path = LIST_ENTRY(client->lost_locks.next, struct lost_lock, link)->path;
    (void)snprintf(text, sizeof(text),
                   "cannot write: the lock %.*s%s was lost (release it or "
                   "acquire it again)",
                   SHOWN_PATH_MAX, path,
                   strlen(path) > SHOWN_PATH_MAX ? "..." : "");
    reason_set(text);
    reason_set_cause(REASON_LOST_LOCK);
    return CORRAL_LOST;
}

int lost_locks_check(struct corral *client)
{
    int code;

    (void)pthread_mutex_lock(&client->lock);
    code = check_locked(client);
    (void)pthread_mutex_unlock(&client->lock);
    return code;
}

int lost_locks_check_write_locked(const struct corral *client)
{
    return is_exempt ? CORRAL_OK : check_locked(client);
}

bool lost_locks_set_exempt(bool exempt)
{
    bool previous = is_exempt;

    is_exempt = exempt;
    return previous;
}

bool lost_locks_is_exempt(void)
{
    return is_exempt;
}
