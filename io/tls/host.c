/* Protects OpenSSL from a host program that calls fork() or exit() while the
 * client library's threads are using it.
 *
 * OpenSSL has no fork handlers, so a child process would inherit the locks that
 * those threads hold, and the child's TLS connections would hang. OpenSSL 3
 * also frees its global state in an atexit() handler without waiting for them.
 */
#include <errno.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <signal.h>

#include "base/check.h"
#include "base/portable.h"
#include "io/tls/tls_internal.h"

/* Threads hold the read lock while they use OpenSSL. Writers take precedence,
 * so that busy clients cannot delay fork() indefinitely. */
static pthread_rwlock_t lock;
static bool shut_down; /* protected by lock */
static _Thread_local bool used;
/* True while this thread holds the read lock. */
static _Thread_local volatile sig_atomic_t reading;

static void init_lock(void)
{
    CHECK(portable_rwlock_init_writers_first(&lock) == 0);
}

static void unlock(void)
{
    (void)pthread_rwlock_unlock(&lock);
}

/* Waits until the other threads have left OpenSSL. The calling thread can hold
 * the read lock itself if it calls exit() or fork() in a signal handler. */
static void block_openssl_threads(void)
{
    if (reading) {
        unlock();
    }
    (void)pthread_rwlock_wrlock(&lock);
}

static void restore_read_lock(void)
{
    if (reading) {
        (void)pthread_rwlock_rdlock(&lock);
    }
}

static void unblock_openssl_threads(void)
{
    unlock();
    restore_read_lock();
}

/* Reinitializes the lock after fork(). The child has a new thread ID, so it
 * cannot release the inherited write lock. */
static void reset_lock_in_child(void)
{
    init_lock();
    restore_read_lock();
}

#if OPENSSL_VERSION_MAJOR < 4
static void on_openssl_cleanup(void)
{
    block_openssl_threads();
    shut_down = true;
    unblock_openssl_threads();
}
#endif

/* Installs the fork handlers and asks OpenSSL not to clean up at exit. OpenSSL
 * ignores that request if the program has already initialized it, so also
 * registers a callback that detects the cleanup. OpenSSL 4 has no exit handler.
 */
static void install_fork_and_exit_hooks(void)
{
    init_lock();
    CHECK(pthread_atfork(block_openssl_threads, unblock_openssl_threads,
                         reset_lock_in_child) == 0);
    block_openssl_threads();
    if (OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL) == 1) {
#if OPENSSL_VERSION_MAJOR < 4
        (void)OPENSSL_atexit(on_openssl_cleanup);
#endif
    } else {
        shut_down = true;
    }
    unblock_openssl_threads();
}

bool host_enter_openssl(bool hosted)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    if (!hosted) {
        return true;
    }
    (void)pthread_once(&once, install_fork_and_exit_hooks);
    (void)pthread_rwlock_rdlock(&lock);
    reading = true;
    used = true;
    return !shut_down;
}

void host_leave_openssl(bool hosted)
{
    int error = errno;

    if (hosted) {
        reading = false;
        unlock();
    }
    errno = error;
}

/* Frees the thread's OpenSSL state explicitly, because OpenSSL's own cleanup at
 * thread exit would run without the lock. */
void tls_thread_cleanup(void)
{
    if (used) {
        if (host_enter_openssl(true)) {
            OPENSSL_thread_stop();
        }
        host_leave_openssl(true);
    }
}
