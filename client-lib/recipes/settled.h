/* A state that a recipe reaches, and may lose again, and the calls that wait
 * for it. The client's thread, unless a comment says otherwise. */
#ifndef CORRAL_RECIPES_SETTLED_H
#define CORRAL_RECIPES_SETTLED_H

#include "client-lib/recipes/common.h"

struct settled {
    struct recipe *recipe;
    int code;                 /* CORRAL_BUSY: none yet */
    char reason[REASON_SIZE]; /* the reason that accompanies code */
    struct list waiting;
};

void settled_init(struct settled *settled, struct recipe *recipe);
/* Callbacks may destroy the recipe: callers hold a reference. */
void settled_set(struct settled *settled, int code);
/* Waits at most wait_ms (negative: no limit); then OPERATION_TIMEOUT. Returns
 * OK. Any thread. */
int settled_await(struct settled *settled, int wait_ms, corral_code_fn *done,
                  void *arg);
/* The same, blocking. */
int settled_wait(struct settled *settled, int wait_ms);

#endif
