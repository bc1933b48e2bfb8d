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

struct certificate_load {
    pthread_t thread;
    const struct config_tls *config;
    bool wants_dials;
    atomic_bool done; /* set once the fields below are valid */
    int err;
    struct tls_context *accepts, *dials;
    struct buf why;
};

static void *loader_thread_main(void *arg)
{
    struct certificate_load *load = arg;

    load->err = config_tls_create_context(load->config, true, &load->accepts,
                                          &load->why);
    if (load->err == 0 && load->wants_dials) {
        load->err = config_tls_create_context(load->config, false, &load->dials,
                                              &load->why);
    }
    atomic_store(&load->done, true);
    return NULL;
}

struct certificate_load *
certificates_start_load(const struct config_tls *config, bool dials)
{
    struct certificate_load *load = MEM_NEW(struct certificate_load);

    load->config = config;
    load->wants_dials = dials;
    thread_start(&load->thread, loader_thread_main, load);
    return load;
}

bool certificates_are_loaded(const struct certificate_load *load)
{
    return atomic_load(&load->done);
}

int certificates_finish_load(struct certificate_load *load,
                             struct tls_context **accepts,
                             struct tls_context **dials, struct buf *why)
{
    int err;

    CHECK(pthread_join(load->thread, NULL) == 0);
    err = load->err;
    if (err != 0) {
        tls_context_destroy(load->accepts);
        buf_append(why, buf_bytes(&load->why));
    } else {
        *accepts = load->accepts;
        *dials = load->dials;
    }
    buf_deinit(&load->why);
    mem_free(load);
    return err;
}

bool certificate_check_expiry(const struct tls_context *context,
                              const char *key, int64_t *due_ms, int64_t now_ms)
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
