/* Keeps the state file and the helper process up to date with a client's
 * session. */
#include "client-lib/guard/guarded.h"

#include <string.h>

static struct saved_session
make_saved_session(const struct corral_session *session, int timeout_ms)
{
    struct saved_session made = {.id = (uint64_t)session->id,
                                 .timeout_ms = timeout_ms};

    memcpy(made.password, session->password, SESSION_PASSWORD_SIZE);
    return made;
}

void guarded_remove_session(struct guarded *guarded)
{
    uint64_t id = atomic_exchange(&guarded->session, 0);

    if (id != 0) {
        helper_send_session(guarded->helper, NULL);
        if (guarded->own != NULL) {
            own_sessions_remove(guarded->own, id);
        }
    }
}

bool guarded_record_session(struct guarded *guarded,
                            const struct corral_session *session,
                            int timeout_ms)
{
    struct saved_session ours = make_saved_session(session, timeout_ms);
    bool written = true;

    if (guarded->session == ours.id ||
        (guarded->own == NULL && guarded->helper == NULL)) {
        return true;
    }
    guarded_remove_session(guarded);
    guarded->session = ours.id;
    helper_send_session(guarded->helper, &ours);
    if (guarded->own != NULL) {
        written = own_sessions_add(guarded->own, &ours);
    }
    explicit_bzero(&ours, sizeof(ours));
    return written;
}

static int start_helper(struct guarded *guarded,
                        const struct corral_options *given, struct buf *warning)
{
    struct corral_options options = *given;
    struct helper *helper;
    int code;

    if (guarded->own == NULL) {
        options.state_file = NULL;
    }
    code = helper_start(given->helper == NULL ? "corral" : given->helper,
                        HELPER_DETACHED, &options, &helper);
    guarded->helper = helper;
    if (code == CORRAL_OK || given->helper != NULL) {
        return code;
    }
    buf_printf(warning,
               "%s%s; if this program crashes, its session will remain open "
               "until it times out",
               warning->len > 0 ? "; " : "", corral_reason());
    return CORRAL_OK;
}

int guarded_init(struct guarded *guarded, const struct corral_options *options,
                 struct buf *warning)
{
    bool wants_helper = options->helper == NULL ? options->state_file != NULL
                                                : options->helper[0] != '\0';
    int code = CORRAL_OK;

    if (options->state_file != NULL) {
        struct buf warnings = {0};

        code = own_sessions_open(options->state_file, &guarded->own, &warnings);
        if (warnings.len > 0) {
            buf_printf(warning, "state_file: %s", buf_text(&warnings));
        }
        buf_deinit(&warnings);
    }
    /* If the state file is locked, only warn, so that the program can still
     * start. A process left over from the program's previous run may hold the
     * lock indefinitely. */
    if (code == CORRAL_BUSY) {
        buf_printf(warning,
                   "%s; this session is not recorded, so it cannot be closed "
                   "after a restart",
                   corral_reason());
        code = CORRAL_OK;
    }
    if (code == CORRAL_OK && wants_helper) {
        code = start_helper(guarded, options, warning);
    }
    if (code != CORRAL_OK) {
        guarded_deinit(guarded);
    } else if (options->resume != NULL && guarded->own != NULL) {
        /* Remove the session that the client will resume from the file, so that
         * it is not closed as stale. Until it is resumed, the session may also
         * belong to another program. */
        own_sessions_remove(guarded->own, (uint64_t)options->resume->id);
    }
    return code;
}

void guarded_deinit(struct guarded *guarded)
{
    helper_stop(atomic_exchange(&guarded->helper, NULL));
    if (guarded->own != NULL) {
        own_sessions_mark_stale(guarded->own, guarded->session);
    }
    own_sessions_close(guarded->own);
    guarded->own = NULL;
}
