/* Loads TLS certificates on a short-lived thread. Loading takes a few
 * milliseconds, or tens of milliseconds with many CAs or a PKCS12 file, and
 * would delay heartbeats if it ran on the event loop. */
#ifndef CORRAL_SERVER_CERTIFICATES_H
#define CORRAL_SERVER_CERTIFICATES_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct config_tls;
struct certificate_load;
struct tls_context;

/* Starts loading the certificates. If `dials` is true, a context for outgoing
 * connections is created too. config must remain valid until
 * certificates_finish_load(). */
struct certificate_load *
certificates_start_load(const struct config_tls *config, bool dials);
bool certificates_are_loaded(const struct certificate_load *load);
/* Waits for the load to complete, frees its state and passes ownership of the
 * TLS contexts to the caller. *dials is NULL unless an outgoing context was
 * requested. On failure, returns an ERR_* value and appends the reason to
 * why. */
int certificates_finish_load(struct certificate_load *load,
                             struct tls_context **accepts,
                             struct tls_context **dials, struct buf *why);

/* Checks the certificate's expiry date if *due_ms is 0 or has passed, and
 * schedules the next check, normally a day later. Returns true if the check
 * ran. Logs a warning if the certificate expires within 14 days; key is the
 * configuration key that names its file. */
bool certificate_check_expiry(const struct tls_context *context,
                              const char *key, int64_t *due_ms, int64_t now_ms);

#endif
