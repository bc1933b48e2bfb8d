/* A resettable result that callers can wait for, similar to a future. A recipe
 * uses it for conditions such as "has joined" or "is loaded", which can become
 * false again. Unless stated otherwise, these functions must be called on the
 * client's thread. */
#ifndef CORRAL_RECIPES_SETTLED_H
#define CORRAL_RECIPES_SETTLED_H

#include "client-lib/recipes/common/common.h"

struct settled {
    struct recipe *recipe;
    int code;             /* the result, or CORRAL_BUSY while there is none */
    struct reason reason; /* the reason for code */
    struct list waiting;
};

void settled_init(struct settled *settled, struct recipe *recipe);

/* Sets the result and completes all waiting calls, or resets the result if code
 * is CORRAL_BUSY. The caller must hold a reference to the recipe, because a
 * callback may destroy it. */
void settled_set_result(struct settled *settled, int code);

/* Calls done with the result once there is one, or with OPERATION_TIMEOUT after
 * wait_ms. A negative wait_ms means no limit. Always returns OK. May be called
 * on any thread. */
int settled_wait_async(struct settled *settled, int wait_ms,
                       corral_code_fn *done, void *arg);

/* Like settled_wait_async(), but blocks and returns the result. Returns
 * lost_code if the client's state is or becomes LOST while there is no
 * result, unless the client renews its session. Returns INTERRUPTED if
 * corral_interrupt() is in effect while there is no result. */
int settled_wait(struct settled *settled, int wait_ms, int lost_code);

/* Like settled_wait(), for a short wait during cleanup. Ignores
 * corral_interrupt(), and always returns CORRAL_LOST in the LOST state. */
int settled_wait_for_cleanup(struct settled *settled, int wait_ms);

#endif
