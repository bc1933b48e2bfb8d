/* Holds the certificates of one listener, and reloads them when their files
 * change. A reload runs on a short-lived thread, because it takes up to tens of
 * milliseconds and would delay heartbeats. Call these functions on the event
 * loop thread. */
#ifndef CORRAL_SERVER_CERTIFICATES_H
#define CORRAL_SERVER_CERTIFICATES_H

#include "server/config/tls_load.h"

#define CERTIFICATES_POLL_MS 300L

struct membership;

struct certificates {
    const struct config *config;
    const struct membership *membership;
    const struct config_tls *tls;
    struct tls_contexts current; /* empty if the listener does not use TLS */
    /* A static summary of why the latest files were rejected, or NULL. */
    const char *rejected;
    /* Likewise for a problem with the list of revoked keys. */
    const char *list_problem;
    bool reload_requested; /* The owner sets this field to force a reload. */
    struct certificate_reload *reload; /* the reload in progress, or NULL */
    /* config_tls_files_hash() at the last check and at the last load */
    uint64_t files_seen, files_loaded;
    int64_t check_due_ms, retry_due_ms;
};

/* Loads the certificates. config, membership and tls must outlive them. On
 * failure, returns ERR_INVALID and appends the reason to why. */
int certificates_open(struct certificates *certificates,
                      const struct config *config,
                      const struct membership *membership,
                      const struct config_tls *tls, struct buf *why);
/* Frees the certificates. Accepts a zeroed struct. */
void certificates_close(struct certificates *certificates);
/* Starts and completes reloads, and logs their failures. Call this function at
 * least every CERTIFICATES_POLL_MS. Returns true if the current contexts were
 * replaced. The caller must then close the connections of revoked keys. */
bool certificates_poll(struct certificates *certificates, int64_t now_ms);
/* Returns a static summary of a problem with the files, or NULL. */
const char *certificates_problem(const struct certificates *certificates);

/* Checks the certificate's expiry date if *due_ms is 0 or has passed, and
 * schedules the next check, normally a day later. Returns true if the check
 * ran. Logs a warning if the certificate expires within 14 days; key is the
 * configuration key that names its file. */
bool certificate_check_expiry(const struct tls_context *context,
                              const char *key, int64_t *due_ms, int64_t now_ms);

#endif
