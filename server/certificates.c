/* Watches the certificate files of a listener, and reloads them. */
#include "server/certificates.h"

#include <stdatomic.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "io/thread.h"
#include "io/tls/tls.h"
#include "server/config/config.h"
#include "server/membership/membership.h"
#include "server/replace_file.h"

#define HOUR_MS INT64_C(3600000)
#define DAY_MS INT64_C(86400000)
#define EXPIRES_DAYS 14
#define CHECK_INTERVAL_MS 500
/* Rejected files can become acceptable without changing, for example when the
 * validity period of the certificate begins. */
#define RETRY_INTERVAL_MS 10000

struct certificate_reload {
    pthread_t thread;
    const struct tls_contexts *current;
    bool is_retry;
    atomic_bool done; /* set once the fields below are valid */
    int err;
    struct tls_load load;
};

static void install(struct certificates *certificates, struct tls_load *load)
{
    tls_contexts_deinit(&certificates->current);
    certificates->current = load->contexts;
    load->contexts = (struct tls_contexts){0};
}

/* Logs the reason for a problem, unless it is empty. */
static void log_problem(const struct tls_load *load, struct buf *why)
{
    if (why->len == 0) {
        return;
    }
    if (load->dials) {
        log_single_field(LOG_ERROR, "quorum_certificates_failed", "reason",
                         buf_text(why));
    } else {
        log_single_field(LOG_ERROR, "certificates_failed", "reason",
                         buf_text(why));
    }
}

static void save_revoked_keys(struct tls_load *load)
{
    const struct stat like = {
        .st_uid = geteuid(), .st_gid = getegid(), .st_mode = 0644};
    char key[TLS_FINGERPRINT_TEXT_SIZE];
    struct buf text = {0};
    int error;

    for (size_t i = 0; i < load->revoked.count; i++) {
        buf_printf(&text, "%s\n",
                   tls_fingerprint_format(load->revoked.keys[i], key));
    }
    error = replace_file(load->remembered_file, &text, &like);
    if (error != 0 && load->list_summary == NULL) {
        buf_printf(&load->list_why,
                   "dataDir: cannot save the revoked keys in %s: %s",
                   load->remembered_file, errno_text(error));
        load->list_summary = "the revocation list cannot be saved in dataDir";
    }
    buf_deinit(&text);
}

/* Works like tls_load_run(), and saves the revoked keys for the next start. */
static int load_and_remember(struct tls_load *load,
                             const struct tls_contexts *current)
{
    /* All listeners read and replace the same file. */
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    int err;

    if (load->remembered_file == NULL) {
        return tls_load_run(load, current);
    }
    CHECK(pthread_mutex_lock(&mutex) == 0);
    err = tls_load_run(load, current);
    if ((err == 0 || current != NULL) &&
        !tls_revoked_equal(&load->revoked, &load->remembered)) {
        save_revoked_keys(load);
    }
    CHECK(pthread_mutex_unlock(&mutex) == 0);
    return err;
}

static void prepare_load(const struct certificates *certificates,
                         struct tls_load *load)
{
    tls_load_init(load, certificates->config, certificates->tls,
                  certificates->membership->ensemble,
                  membership_own_line(certificates->membership));
}

int certificates_open(struct certificates *certificates,
                      const struct config *config,
                      const struct membership *membership,
                      const struct config_tls *tls, struct buf *why)
{
    uint64_t files = config_tls_files_hash(tls);
    struct tls_load load;
    int err;

    *certificates = (struct certificates){.config = config,
                                          .membership = membership,
                                          .tls = tls,
                                          .files_seen = files,
                                          .files_loaded = files};
    prepare_load(certificates, &load);
    /* config_read() has already reported any warning. */
    err = load_and_remember(&load, NULL);
    if (err == 0) {
        log_problem(&load, &load.list_why);
        certificates->list_problem = load.list_summary;
        install(certificates, &load);
    } else {
        buf_append(why, buf_bytes(&load.why));
    }
    tls_load_deinit(&load);
    return err;
}

static void *loader_thread_main(void *arg)
{
    struct certificate_reload *reload = arg;

    reload->err = load_and_remember(&reload->load, reload->current);
    atomic_store(&reload->done, true);
    return NULL;
}

static void start_reload(struct certificates *certificates)
{
    struct certificate_reload *reload = MEM_NEW(struct certificate_reload);

    reload->current = &certificates->current;
    reload->is_retry = !certificates->reload_requested &&
                       certificates->files_loaded == certificates->files_seen;
    prepare_load(certificates, &reload->load);
    certificates->reload = reload;
    certificates->reload_requested = false;
    certificates->files_loaded = certificates->files_seen;
    thread_start(&reload->thread, loader_thread_main, reload);
}

/* Waits for the reload. Returns true if the contexts were replaced. */
static bool finish_reload(struct certificates *certificates)
{
    struct certificate_reload *reload = certificates->reload;
    struct tls_load *load = &reload->load;
    bool changed;

    CHECK(pthread_join(reload->thread, NULL) == 0);
    changed =
        (reload->err == 0 &&
         (!reload->is_retry || certificates->rejected != NULL)) ||
        !tls_revoked_equal(&load->revoked,
                           tls_context_revoked(certificates->current.accepts));
    if (changed) {
        install(certificates, load);
    }
    if (!reload->is_retry || load->summary != certificates->rejected) {
        log_problem(load, &load->why);
    }
    if (!reload->is_retry || load->list_summary != certificates->list_problem) {
        log_problem(load, &load->list_why);
    }
    certificates->rejected = load->summary;
    certificates->list_problem = load->list_summary;
    certificates->reload = NULL;
    tls_load_deinit(load);
    mem_free(reload);
    return changed;
}

const char *certificates_problem(const struct certificates *certificates)
{
    return certificates->rejected != NULL ? certificates->rejected
                                          : certificates->list_problem;
}

/* Changed files may still be being written, so they are read only after two
 * consecutive checks have found the same metadata. */
static void check_files(struct certificates *certificates, int64_t now_ms)
{
    uint64_t files = config_tls_files_hash(certificates->tls);
    bool is_stable = files == certificates->files_seen;
    bool is_due = files != certificates->files_loaded ||
                  (certificates_problem(certificates) != NULL &&
                   now_ms >= certificates->retry_due_ms);

    certificates->files_seen = files;
    certificates->check_due_ms = now_ms + CHECK_INTERVAL_MS;
    if (certificates->reload_requested || (is_stable && is_due)) {
        certificates->retry_due_ms = now_ms + RETRY_INTERVAL_MS;
        start_reload(certificates);
    }
}

bool certificates_poll(struct certificates *certificates, int64_t now_ms)
{
    if (certificates->reload != NULL) {
        return atomic_load(&certificates->reload->done) &&
               finish_reload(certificates);
    }
    if (certificates->reload_requested ||
        now_ms >= certificates->check_due_ms) {
        check_files(certificates, now_ms);
    }
    return false;
}

void certificates_close(struct certificates *certificates)
{
    if (certificates->reload != NULL) {
        (void)finish_reload(certificates);
    }
    tls_contexts_deinit(&certificates->current);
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
