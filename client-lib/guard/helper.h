/* The process that ends a client's session when its program is dead: the
 * program `corral`, as tools/guard/helper_main.c. This is the client's end of
 * the socket between them, and what they say there.
 *
 * The helper begins when nobody has that end open any more. Nothing of it is in
 * a file, an argument or the environment, as it includes passwords. */
#ifndef CORRAL_CLIENT_HELPER_H
#define CORRAL_CLIENT_HELPER_H

#include <corral/corral.h>

#include "proto/session_file.h"

/* Its arguments. Another release of `corral` may be asked: a change of the
 * messages that older ones must not ignore needs another word. */
#define HELPER_WORD "_helper"
#define HELPER_DETACH "detach"
#define HELPER_MESSAGE_MAX ((size_t)128 * 1024)

/* The first byte of a message. */
enum helper_message {
    HELPER_OPTIONS = 'o', /* the first one; helper_take_options() */
    HELPER_HOSTS = 'h',   /* text, in the place of those before */
    HELPER_SESSION = 's', /* the text of a file of sessions: one, or none */
    HELPER_AUTHS = 'a',   /* the frames of all credentials */
    HELPER_DELAY = 'd',   /* ms to wait first, as text */
    /* From a keeper (tools/guard/reaper.h), before and after its processes. */
    HELPER_KEEPER_BEGINS = '+',
    HELPER_KEEPER_ENDS = '-'
};

struct helper;

enum helper_kind {
    /* For any program: it is not that one's child, which would confuse wait(),
     * and the program's children count as the program. */
    HELPER_DETACHED,
    /* For `corral`: it is its child, and only keepers get the socket. */
    HELPER_CHILD
};

/* program: a path, or a name in PATH. SYSTEM_ERROR: see corral_reason(). */
int helper_start(const char *program, enum helper_kind kind,
                 const struct corral_options *options, struct helper **helper);
/* It ends, and leaves the session alone. NULL is fine. */
void helper_dismiss(struct helper *helper);
int helper_fd(const struct helper *helper);

/* These take NULL, too. Any thread. */
void helper_tell(const struct helper *helper, enum helper_message type,
                 struct slice bytes);
/* session NULL: there is none to end. */
void helper_tell_session(const struct helper *helper,
                         const struct saved_session *session);

/* For the helper: sets the options that text has, which point into it then. */
void helper_take_options(struct buf *text, struct corral_options *options);

#endif
