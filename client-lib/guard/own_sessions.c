/* Manages the state files that this process has locked. */
#include "client-lib/guard/own_sessions.h"

#include <corral/corral.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/guard/state_file.h"
#include "client-lib/reason.h"

struct own_sessions {
    /* The next five fields are protected by files_lock. */
    struct list link;
    size_t clients;
    pid_t process; /* the owner's PID, to detect copies inherited by fork() */
    struct stat identity;
    bool inherited; /* the file was locked before this process called exec */

    pthread_mutex_t lock;
    struct state state; /* state.fd is -1 if there is no file */
    /* The sessions that no client uses any longer and that must be closed. They
     * are also listed in state.file. */
    struct session_file stale;
};

static pthread_mutex_t files_lock = PTHREAD_MUTEX_INITIALIZER;
static struct list files = {&files, &files};

static void lock_files(void)
{
    (void)pthread_mutex_lock(&files_lock);
}

static void unlock_files(void)
{
    (void)pthread_mutex_unlock(&files_lock);
}

/* Prevents a child process from inheriting the lock while another thread holds
 * it. */
static void register_fork_handlers(void)
{
    CHECK(pthread_atfork(lock_files, unlock_files, unlock_files) == 0);
}

static struct own_sessions *create_session_registry(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct own_sessions *own = MEM_NEW(struct own_sessions);

    (void)pthread_once(&once, register_fork_handlers);
    list_init(&own->link);
    own->clients = 1;
    own->process = getpid();
    own->state.fd = -1;
    CHECK(pthread_mutex_init(&own->lock, NULL) == 0);
    return own;
}

static void destroy_session_registry(struct own_sessions *own)
{
    list_remove(&own->link);
    state_close(&own->state);
    session_file_deinit(&own->stale);
    (void)pthread_mutex_destroy(&own->lock);
    mem_free(own);
}

static bool save_state_file(struct own_sessions *own)
{
    return own->state.fd < 0 || state_save(&own->state) == 0;
}

static struct own_sessions *
find_registry_for_same_file(const struct own_sessions *wanted)
{
    LIST_EACH (&files, at, after) {
        struct own_sessions *own = LIST_ENTRY(at, struct own_sessions, link);

        if (own->process == wanted->process &&
            own->identity.st_dev == wanted->identity.st_dev &&
            own->identity.st_ino == wanted->identity.st_ino) {
            return own;
        }
    }
    return NULL;
}

/* Locks the file for this process and marks its sessions as stale. If this
 * process already owned the file before an exec, the sessions are not marked,
 * because the new program may resume them. */
static int acquire_state_file(struct own_sessions *own, const char *path)
{
    struct session_file *file = &own->state.file;
    struct saved_process self = saved_process_from_pid(own->process);

    own->inherited = self.pid != 0 && file->processes[0].pid == self.pid &&
                     file->processes[0].started == self.started;
    if (own->inherited) {
        return CORRAL_OK;
    }
    if (!state_lock_wait(&own->state)) {
        (void)reason_bad_arguments("state_file: locked by another process: %s",
                                   path);
        return CORRAL_BUSY;
    }
    for (size_t i = 0; i < file->count; i++) {
        session_file_add(&own->stale, &file->sessions[i]);
    }
    session_file_set_command(file, (char *[]){program_invocation_name, NULL});
    memset(file->processes, 0, sizeof(file->processes));
    file->processes[0] = self;
    file->port = 0;
    if (!save_state_file(own)) {
        return reason_bad_arguments("state_file: %s: %s", errno_text(errno),
                                    path);
    }
    /* Let child processes inherit the lock. */
    CHECK(fcntl(own->state.fd, F_SETFD, 0) == 0);
    return CORRAL_OK;
}

int own_sessions_open(const char *path, struct own_sessions **own,
                      struct buf *warnings)
{
    struct own_sessions *made = create_session_registry();
    const char *why;
    int code = CORRAL_OK;

    lock_files();
    *own = NULL;
    if (state_open(path, &made->state, &why) != 0) {
        code = reason_bad_arguments("state_file: %s: %s", why, path);
    } else {
        CHECK(fstat(made->state.fd, &made->identity) == 0);
        *own = find_registry_for_same_file(made);
        code = *own == NULL ? acquire_state_file(made, path) : CORRAL_OK;
    }
    if (*own != NULL) {
        (*own)->clients++;
    } else if (code == CORRAL_OK) {
        state_append_warnings(&made->state, warnings);
        list_push_back(&files, &made->link);
        *own = made;
    }
    if (*own != made) {
        destroy_session_registry(made);
    }
    unlock_files();
    return code;
}

struct own_sessions *
own_sessions_create_with_stale(const struct saved_session *stale)
{
    struct own_sessions *own = create_session_registry();

    session_file_add(&own->stale, stale);
    return own;
}

void own_sessions_close(struct own_sessions *own)
{
    if (own == NULL) {
        return;
    }
    lock_files();
    if (--own->clients == 0) {
        if (own->state.fd >= 0 && !own->inherited) {
            own->state.file.processes[0] = (struct saved_process){0};
            /* Remove this process from the file's owners. A write error can be
             * ignored, because it only keeps other programs from using the file
             * until this process exits. */
            (void)save_state_file(own);
            /* Unlock explicitly, because child processes share the lock. */
            (void)flock(own->state.fd, LOCK_UN);
        }
        destroy_session_registry(own);
    }
    unlock_files();
}

bool own_sessions_add(struct own_sessions *own,
                      const struct saved_session *session)
{
    bool saved;

    (void)pthread_mutex_lock(&own->lock);
    (void)session_file_remove(&own->stale, session->id);
    saved = state_add_session(&own->state, session) == 0;
    (void)pthread_mutex_unlock(&own->lock);
    return saved;
}

void own_sessions_remove(struct own_sessions *own, uint64_t id)
{
    (void)pthread_mutex_lock(&own->lock);
    (void)session_file_remove(&own->stale, id);
    if (session_file_remove(&own->state.file, id)) {
        /* Ignore write errors. A full disk cannot cause one, because the file
         * only shrinks. */
        (void)save_state_file(own);
    }
    (void)pthread_mutex_unlock(&own->lock);
}

void own_sessions_mark_stale(struct own_sessions *own, uint64_t id)
{
    const struct saved_session *session;

    (void)pthread_mutex_lock(&own->lock);
    session = session_file_find(&own->state.file, id);
    if (session != NULL) {
        session_file_add(&own->stale, session);
    }
    (void)pthread_mutex_unlock(&own->lock);
}

bool own_sessions_peek_stale(struct own_sessions *own,
                             struct saved_session *stale)
{
    bool found;

    (void)pthread_mutex_lock(&own->lock);
    found = own->stale.count > 0;
    if (found) {
        *stale = own->stale.sessions[0];
    }
    (void)pthread_mutex_unlock(&own->lock);
    return found;
}
