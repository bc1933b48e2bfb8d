/* Replaces this directory in a build that was configured with --without-sasl.
 * A server whose configuration enables SASL refuses to start. */
#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "server/sasl/sasl.h"
#include "server/sasl/ticket.h"

void ticket_set_up(const char *keytab)
{
    (void)keytab;
}

int sasl_start(struct event_base *base, const struct config_sasl *config,
               struct loop *loop, struct sasl **sasl)
{
    (void)base;
    (void)config;
    (void)loop;
    *sasl = NULL;
    log_single_field(
        LOG_ERROR, "start_failed", "reason",
        "the configuration enables SASL, but this corrald was built with "
        "--without-sasl (use a build with SASL support)");
    return ERR_INVALID;
}

void sasl_stop(struct sasl *sasl)
{
    CHECK(sasl == NULL);
}

void sasl_reload(struct sasl *sasl)
{
    CHECK(sasl == NULL);
}

void sasl_submit_token(struct sasl *sasl, uint64_t conn_id, struct slice token)
{
    (void)sasl;
    (void)conn_id;
    (void)token;
    UNREACHABLE(); /* only a server that has started SASL accepts tokens */
}
