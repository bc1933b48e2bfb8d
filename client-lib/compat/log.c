/* Writes log lines in the format of Apache's client, because some applications
 * parse them. */
#include <pthread.h>
#include <stdarg.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

#include "client-lib/compat/handle.h"
#include "client-lib/compat/zookeeper/zookeeper_log.h"

#define LINE_SIZE 4096

ZooLogLevel logLevel = ZOO_LOG_LEVEL_INFO;

static _Atomic(FILE *) log_stream;

FILE *zoo_get_log_stream(void)
{
    FILE *stream = atomic_load(&log_stream);
    return stream ? stream : stderr;
}

void zoo_set_log_stream(FILE *logStream)
{
    atomic_store(&log_stream, logStream);
}

void zoo_set_debug_level(ZooLogLevel level)
{
    int wanted = (int)level;
    if (wanted < 0 || wanted > ZOO_LOG_LEVEL_DEBUG) {
        wanted = ZOO_LOG_LEVEL_DEBUG;
    }
    logLevel = (ZooLogLevel)wanted;
}

log_callback_fn zoo_get_log_callback(const zhandle_t *zh)
{
    return zh ? atomic_load(&zh->log_callback) : NULL;
}

void zoo_set_log_callback(zhandle_t *zh, log_callback_fn callback)
{
    if (zh) {
        atomic_store(&zh->log_callback, callback);
    }
}

static const char *level_text(ZooLogLevel level)
{
    static const char *const texts[] = {"ZOO_INVALID", "ZOO_ERROR", "ZOO_WARN",
                                        "ZOO_INFO", "ZOO_DEBUG"};
    int number = (int)level;
    return texts[number >= 1 && number <= 4 ? number : 0];
}

void log_message(log_callback_fn callback, ZooLogLevel curLevel, int line,
                 const char *funcName, const char *format, ...)
{
    char text[LINE_SIZE];
    struct timespec now;
    struct tm local;
    clock_gettime(CLOCK_REALTIME, &now);
    localtime_r(&now.tv_sec, &local);
    size_t len = strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &local);
    len += (size_t)snprintf(
        text + len, sizeof(text) - len,
        ",%03ld:%d(0x%lx):%s@%.200s@%d: ", now.tv_nsec / 1000000, (int)getpid(),
        (unsigned long)pthread_self(), level_text(curLevel), funcName, line);
    va_list args;
    va_start(args, format);
    vsnprintf(text + len, sizeof(text) - len, format, args);
    va_end(args);
    if (callback) {
        callback(text);
    } else {
        FILE *stream = zoo_get_log_stream();
        fprintf(stream, "%s\n", text);
        fflush(stream);
    }
}

void handle_log(void *arg, enum corral_log_level level, const char *line)
{
    const zhandle_t *zh = arg;
    if ((int)logLevel >= (int)level) {
        log_message(zoo_get_log_callback(zh), (ZooLogLevel)level, __LINE__,
                    __func__, "%s", line);
    }
}
