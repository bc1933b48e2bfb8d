/* Protects the library against NULL clients, the use of a client that was
 * inherited through fork(), and thread cancellation. All functions may be
 * called on any thread. */
#ifndef CORRAL_CLIENT_CALLER_H
#define CORRAL_CLIENT_CALLER_H

#include <stdbool.h>

struct corral;

/* Identifies the process that owns a handle. The zero value means that any
 * process may use the handle. */
struct process_stamp {
    unsigned generation;
};

/* Returns the stamp of the calling process. */
struct process_stamp process_stamp(void);
/* Returns true if the stamp belongs to an ancestor process, which means that
 * the stamped handle was inherited through fork(). The handle's threads do not
 * exist in this process, and its locks may be held forever. */
bool stamp_predates_fork(struct process_stamp stamp);

/* Returns the stamp of the process that owns the client. The stamp is zero,
 * meaning any process, unless the client runs a dedicated thread. */
struct process_stamp client_owner_process_stamp(const struct corral *client);
/* Returns OK if this process may use the client. Otherwise, sets the
 * corral_reason() message and returns BAD_ARGUMENTS for NULL, or INVALID_STATE
 * for a client that was inherited through fork(). */
int client_check_usable(const struct corral *client);
/* Sets the corral_reason() message to explain that the handle was inherited
 * through fork(), and returns INVALID_STATE. */
int fail_inherited_handle(void);

/* Returns true if the client's connection string includes a chroot. */
bool client_has_chroot(const struct corral *client);

/* Logs the warning "WHAT PATH: CODE" for an error that no callback can report
 * to the caller. */
void client_warn(const struct corral *client, const char *what,
                 const char *path, int code);

/* Defers the cancellation of this thread until the matching
 * thread_cancel_restore(). Use this pair around code that reaches a
 * cancellation point while holding a lock or another resource. The calls may be
 * nested. */
void thread_cancel_disable(void);
void thread_cancel_restore(void);

#endif
