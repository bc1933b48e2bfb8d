/* Loads TLS certificates on a thread that exits after a single load. */
#include "server/certificates.h"

#include <stdatomic.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "io/thread.h"
#include "io/tls/tls.h"
#include "server/config/config.h"

#define HOUR_MS INT64_C(3600000)
#define DAY_MS INT64_C(86400000)
#define EXPIRES_DAYS 14

struct reading {
    pthread_t thread;
    const struct config_tls *config;
    bool wants_dials;
    atomic_bool done; /* set once the fields below are valid */
    int err;
    struct tls_context *accepts, *dials;
    struct buf why;
};

static void *run(void *arg)
{
    struct reading *reading = arg;

    reading->err = config_tls_context(reading->config, true, &reading->accepts,
                                      &reading->why);
    if (reading->err == 0 && reading->wants_dials) {
        reading->err = config_tls_context(reading->config, false,
                                          &reading->dials, &reading->why);
    }
    atomic_store(&reading->done, true);
    return NULL;
}

struct reading *certificates_begin(const struct config_tls *config, bool dials)
{
    struct reading *reading = MEM_NEW(struct reading);

    reading->config = config;
    reading->wants_dials = dials;
    thread_start(&reading->thread, run, reading);
    return reading;
}

bool certificates_are_read(const struct reading *reading)
{
    return atomic_load(&reading->done);
}

int certificates_end(struct reading *reading, struct tls_context **accepts,
                     struct tls_context **dials, struct buf *why)
{
    int err;

    CHECK(pthread_join(reading->thread, NULL) == 0);
    err = reading->err;
    if (err != 0) {
        tls_context_destroy(reading->accepts);
        buf_append(why, buf_bytes(&reading->why));
    } else {
        *accepts = reading->accepts;
        *dials = reading->dials;
    }
    buf_finish(&reading->why);
    mem_free(reading);
    return err;
}

bool certificate_is_due(const struct tls_context *context, const char *key,
                        int64_t *due_ms, int64_t now_ms)
{
    int days;

    if (*due_ms != 0 && now_ms < *due_ms) {
        return false;
    }
    days = tls_context_days_left(context);
    *due_ms = now_ms + (days < 1 ? HOUR_MS : DAY_MS);
    if (days < 0) {
        log_event(LOG_ERROR, "certificate_expired", "key=%s", key);
    } else if (days <= EXPIRES_DAYS) {
        log_event(LOG_WARN, "certificate_expires", "days_left=%d key=%s", days,
                  key);
    }
    return true;
}
