/* Formats the messages of a task. */
#include "admin/task.h"

#include <stdarg.h>
#include <stdio.h>

__attribute__((format(printf, 3, 0))) static void
report_formatted(const struct task *task, struct task_message message,
                 const char *format, va_list args)
{
    char text[1024];

    (void)vsnprintf(text, sizeof(text), format, args);
    message.text = text;
    task->report(task->arg, &message);
}

void task_notice(const struct task *task, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    report_formatted(task, (struct task_message){.kind = TASK_NOTICE}, format,
                     args);
    va_end(args);
}

void task_warn(const struct task *task, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    report_formatted(task, (struct task_message){.kind = TASK_WARNING}, format,
                     args);
    va_end(args);
}

int task_fail(const struct task *task, int code, const char *what,
              const char *path)
{
    const struct task_message message = {TASK_FAILED, code, what, path, NULL};

    if (code != CORRAL_OK) {
        task->report(task->arg, &message);
    }
    return code;
}

int task_refuse(const struct task *task, int code, const char *path,
                const char *format, ...)
{
    const struct task_message message = {TASK_REFUSED, code, NULL, path, NULL};
    va_list args;

    va_start(args, format);
    report_formatted(task, message, format, args);
    va_end(args);
    return code;
}

int task_cannot(const struct task *task, int code, const char *verb,
                const char *path, const char *cause)
{
    const struct task_message message = {TASK_CANNOT, code, verb, path, cause};

    task->report(task->arg, &message);
    return code;
}

int task_check_cancelled(const struct task *task, const char *what)
{
    return task->is_cancelled(task->arg)
               ? task_refuse(task, CORRAL_INTERRUPTED, NULL, "%s: interrupted",
                             what)
               : CORRAL_OK;
}
