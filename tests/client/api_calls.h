/* The table that tests/system/client/test_api_calls.py generates from the
 * public headers, and what api_calls.c needs from the fixture of each
 * library. */
#ifndef CORRAL_TESTS_API_CALLS_H
#define CORRAL_TESTS_API_CALLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#define ARGS_MAX 12

#define MUST(condition)                                                     \
    do {                                                                    \
        if (!(condition)) {                                                 \
            fprintf(stderr, "%s:%d: %s\n", __FILE__, __LINE__, #condition); \
            _exit(1);                                                       \
        }                                                                   \
    } while (0)

struct api_call {
    const char *name;
    void (*prepare)(intptr_t *args); /* fills in valid arguments */
    intptr_t (*call)(const intptr_t *args);
    unsigned pointers; /* bit i is set if argument i is a pointer */
};

extern const struct api_call api_calls[];
extern const size_t api_calls_count;

extern const char *hosts;
/* Returns a path that no earlier call has used. */
const char *new_path(void);
/* Runs fn on a thread whose cancellation is already requested, and then unmaps
 * the stack of the thread. Returns true if the thread was canceled. */
bool run_canceled(void (*fn)(void *arg), void *arg);

/* Opens the shared session. */
void fixture_open(void);
/* Fails unless the shared session still works and has its ephemeral znode. */
void fixture_check(void);
/* Delays replies for a moment, so that they arrive after a canceled thread has
 * exited. */
void fixture_delay_replies(void);
/* Returns the library's description of the last error. */
const char *fixture_reason(void);
/* Runs the checks of one mode that apply only to this library. */
void fixture_special_cases(const char *mode);

#endif
