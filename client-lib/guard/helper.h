/* The client's interface to the helper process, which closes the client's
 * session when the program dies. The helper is the corral executable, running
 * tools/guard/helper_main.c, and is connected to the client by a socket.
 *
 * The helper closes the session once every process has closed the client's end
 * of the socket. Its settings include passwords, so they are sent only through
 * the socket, and never through a file, the command line or the environment. */
#ifndef CORRAL_CLIENT_HELPER_H
#define CORRAL_CLIENT_HELPER_H

#include <corral/corral.h>

#include "proto/session_file.h"

/* The helper's command-line arguments. The corral executable may be from a
 * different release, so a protocol change that older helpers must not ignore
 * requires a new HELPER_SUBCOMMAND. */
#define HELPER_SUBCOMMAND "_helper"
#define HELPER_DETACH "detach"
#define HELPER_MESSAGE_MAX ((size_t)128 * 1024)

/* The message type, which is the first byte of each message to the helper. */
enum helper_message {
    HELPER_OPTIONS = 'o', /* client options; always the first message */
    HELPER_HOSTS = 'h',   /* a replacement host list, as text */
    /* The session to close, if any, in the format of the state file. */
    HELPER_SESSION = 's',
    HELPER_AUTHS = 'a', /* the auth frames of all credentials */
    HELPER_DELAY = 'd', /* ms to wait before closing, as text */
    /* Sent by a reaper process (tools/guard/reaper.h) before it starts its
     * child processes and after they have exited. */
    HELPER_REAPER_STARTED = '+',
    HELPER_REAPER_FINISHED = '-'
};

struct helper;

enum helper_kind {
    /* The mode for applications. The helper detaches from the application, so
     * that the application's wait() calls do not see the helper. The
     * application's children inherit the socket, so the session stays open
     * until they have exited too. */
    HELPER_DETACHED,
    /* The mode for the corral command. The helper remains a child process, and
     * only the reaper processes (tools/guard/reaper.h) inherit the helper's
     * socket. */
    HELPER_CHILD
};

/* Starts a helper process. program is a path, or a name to look up in PATH.
 * Returns SYSTEM_ERROR on failure, with details in corral_reason(). */
int helper_start(const char *program, enum helper_kind kind,
                 const struct corral_options *options, struct helper **helper);
/* Stops the helper without closing the session, and frees the handle. Accepts
 * NULL. */
void helper_stop(struct helper *helper);
int helper_fd(const struct helper *helper);

/* Sends a message to the helper without blocking. Does nothing if helper is
 * NULL. This function is thread-safe. */
void helper_send(const struct helper *helper, enum helper_message type,
                 struct slice bytes);
/* Tells the helper which session to close if the program dies, or that there is
 * none if session is NULL. Does nothing if helper is NULL. This function is
 * thread-safe. */
void helper_send_session(const struct helper *helper,
                         const struct saved_session *session);

/* Parses a HELPER_OPTIONS message in the helper process. The strings in options
 * point into text afterward. Also adopts the client's protection of the
 * operator's password. */
void helper_parse_options(struct buf *text, struct corral_options *options);

#endif
