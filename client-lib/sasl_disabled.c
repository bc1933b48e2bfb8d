/* Replaces sasl.c in a build that was configured with --without-sasl. */
#include "base/check.h"
#include "client-lib/auth/sasl.h"
#include "client-lib/reason.h"

int sasl_user_create(const struct corral_options *options,
                     struct sasl_user **user)
{
    *user = NULL;
    if (options->sasl == NULL && options->sasl_user == NULL &&
        options->sasl_password == NULL && options->sasl_service == NULL &&
        options->sasl_keytab == NULL) {
        return CORRAL_OK;
    }
    return reason_bad_arguments(
        "cannot use SASL: this libcorral was built with "
        "--without-sasl (use a build with SASL support)");
}

void sasl_user_destroy(struct sasl_user *user)
{
    CHECK(user == NULL);
}

void sasl_destroy(struct sasl *sasl)
{
    CHECK(sasl == NULL);
}

/* The remaining functions are stubs that are never called, because
 * sasl_user_create() never creates SASL credentials in this build. */

const char *sasl_user_name(const struct sasl_user *user)
{
    (void)user;
    UNREACHABLE();
}

struct sasl *sasl_create(const struct sasl_user *user, const char *host)
{
    (void)user;
    (void)host;
    UNREACHABLE();
}

enum sasl_status sasl_step(struct sasl *sasl)
{
    (void)sasl;
    UNREACHABLE();
}

void sasl_encode_request(const struct sasl *sasl, int32_t xid, struct buf *out)
{
    (void)sasl;
    (void)xid;
    (void)out;
    UNREACHABLE();
}

enum sasl_status sasl_handle_reply(struct sasl *sasl, struct slice frame)
{
    (void)sasl;
    (void)frame;
    UNREACHABLE();
}

const char *sasl_error_message(const struct sasl *sasl)
{
    (void)sasl;
    UNREACHABLE();
}

struct blocking_work sasl_make_step_job(struct sasl *sasl)
{
    (void)sasl;
    UNREACHABLE();
}

enum sasl_status sasl_step_job_result(void *arg, struct sasl **sasl)
{
    (void)arg;
    (void)sasl;
    UNREACHABLE();
}
