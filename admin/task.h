/* Connects a long, blocking operation to the program that runs it. The
 * operation reports its progress and messages, and asks whether to stop. The
 * CLI prints the messages, and the HTTP gateway returns them to its client. */
#ifndef CORRAL_ADMIN_TASK_H
#define CORRAL_ADMIN_TASK_H

#include <corral/corral.h>

enum task_message_kind {
    TASK_NOTICE,
    TASK_WARNING,
    /* A request failed. text names the operation, and the code and
     * corral_reason() describe the error. */
    TASK_FAILED,
    TASK_REFUSED, /* text is a complete error message. */
    TASK_CANNOT   /* The error message is "cannot TEXT PATH: CAUSE". */
};

/* The strings may contain untrusted text, and are valid only during the
 * callback. */
struct task_message {
    enum task_message_kind kind;
    int code; /* the result code of an error */
    const char *text;
    const char *path; /* the affected znode, or NULL */
    const char *cause;
};

struct task_progress {
    const char *what; /* names the operation in messages */
    const char *step; /* a static keyword for programs, or NULL */
    uint64_t done;
    uint64_t total; /* 0 if it is unknown */
};

struct task {
    /* May also be called on the client's thread. */
    void (*report)(void *arg, const struct task_message *message);
    void (*progress)(void *arg, const struct task_progress *progress);
    bool (*is_cancelled)(void *arg);
    /* Optional. These callbacks enclose each series of calls to progress. */
    void (*begin)(void *arg), (*end)(void *arg);
    void *arg;
};

void task_notice(const struct task *task, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void task_warn(const struct task *task, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The following functions report an error and return code. path may be NULL,
 * except in task_cannot(). task_fail() reports nothing for CORRAL_OK. */
int task_fail(const struct task *task, int code, const char *what,
              const char *path);
int task_refuse(const struct task *task, int code, const char *path,
                const char *format, ...) __attribute__((format(printf, 4, 5)));
int task_cannot(const struct task *task, int code, const char *verb,
                const char *path, const char *cause);
/* Returns CORRAL_OK, or reports a cancellation and returns CORRAL_INTERRUPTED.
 */
int task_check_cancelled(const struct task *task, const char *what);

#endif
