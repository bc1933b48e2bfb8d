/* Keeps clients from acquiring locks after corrald --new-ensemble or a restore,
 * until former lock holders that cannot reach any server have timed out.
 *
 * The recovery creates a placeholder session with the longest session timeout.
 * No client can resume that session, so the session expires after one leader
 * has served for the whole timeout, unless an administrator closes it earlier.
 * Every server has applied its creation before serving clients. While the
 * session exists, requests that create ephemeral znodes stay in the inboxes of
 * their connections. */
#include "replica/replica_internal.h"

bool lock_wait_holds_request(const struct replica *r,
                             const struct client_request *request)
{
    return session_find_placeholder(r->sessions) != NULL &&
           client_request_creates_ephemeral(request);
}

void lock_wait_tick(struct replica *r)
{
    const struct session *placeholder = session_find_placeholder(r->sessions);

    /* The sessions are incomplete while the server is synchronizing. */
    if (!r->service.serving) {
        return;
    }
    if (placeholder == NULL) {
        wake(r, WAIT_LOCKS);
    }
    if (placeholder != NULL && !r->lock_wait_logged) {
        unsigned long long id = session_id(placeholder);

        replica_log(r, REPLICA_WARN, "lock_wait_started",
                    "session=0x%llx timeout_ms=%d reason=\"new locks and other "
                    "ephemeral znodes wait until former holders have timed "
                    "out; to end the wait, run 'corral session close 0x%llx'\"",
                    id, session_timeout_ms(placeholder), id);
    } else if (placeholder == NULL && r->lock_wait_logged) {
        replica_log(r, REPLICA_INFO, "lock_wait_ended",
                    "reason=\"clients can acquire locks again\"");
    }
    r->lock_wait_logged = placeholder != NULL;
}
