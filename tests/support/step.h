/* By default, tests that try many random cases, or every byte of a file, run
 * all of their cases. With TEST_STEP=N in the environment, they run every Nth
 * case. This is useful under sanitizers, which are slow, and when all cases
 * have already run elsewhere. */
#ifndef CORRAL_TESTS_SUPPORT_STEP_H
#define CORRAL_TESTS_SUPPORT_STEP_H

#include <stdlib.h>

static inline unsigned test_step(void)
{
    const char *text = getenv("TEST_STEP");
    unsigned long step = text == NULL ? 1 : strtoul(text, NULL, 10);

    return step == 0 ? 1 : (unsigned)step;
}

#endif
