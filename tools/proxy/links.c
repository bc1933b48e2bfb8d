/* Records the sessions of a relay's links in the state file. */
#include "tools/proxy/links.h"

#include "tools/proxy/timer.h"

#define SESSIONS_FEW 64
#define SAVE_MS 50

struct saved_session *links_find_session(struct links *links, uint64_t id)
{
    struct saved_session *recent = &links->recent[id % LINKS_RECENT];

    if (links->state != NULL) {
        return session_file_find(&links->state->file, id);
    }
    return id != 0 && recent->id == id ? recent : NULL;
}

void links_add_session(struct links *links, const struct saved_session *session)
{
    if (links->state != NULL) {
        links->save_failed = state_add_session(links->state, session) != 0;
    } else {
        links->recent[session->id % LINKS_RECENT] = (struct saved_session){
            .id = session->id, .server = session->server};
    }
}

void links_save_state_file(struct links *links)
{
    (void)event_del(links->save);
    links->save_failed = state_save(links->state) != 0;
}

/* Saving rewrites the whole file, so changes are batched if the file has many
 * sessions. */
static void save_soon(struct links *links)
{
    if (links->state->file.count < SESSIONS_FEW) {
        links_save_state_file(links);
    } else if (!evtimer_pending(links->save, NULL)) {
        timer_set(links->save, SAVE_MS);
    }
}

void links_remove_session(struct links *links, uint64_t id)
{
    if (links->state != NULL && session_file_remove(&links->state->file, id)) {
        save_soon(links);
    }
}

void links_set_connection(struct links *links, uint64_t id, uint64_t connection)
{
    struct saved_session *saved =
        links->state == NULL ? NULL : links_find_session(links, id);

    if (saved != NULL && saved->connection != connection) {
        saved->connection = connection;
        save_soon(links);
    }
}

/* A server that loses its quorum disconnects its clients, which looks
 * as if the session had moved. The entry lets the program's next attempt start
 * at another server. */
void links_add_resumed_session(struct links *links,
                               const struct zk_connect_request *request)
{
    struct saved_session session = {.id = request->session_id,
                                    .timeout_ms = request->timeout,
                                    .connection = SESSION_CONNECTION_UNKNOWN};

    if (request->password.len == SESSION_PASSWORD_SIZE &&
        links_find_session(links, session.id) == NULL) {
        memcpy(session.password, request->password.ptr, SESSION_PASSWORD_SIZE);
        links_add_session(links, &session);
    }
}
