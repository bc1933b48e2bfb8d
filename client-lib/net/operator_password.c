/* Asks servers whether they offer TLS, as operator_password.h describes. */
#include "client-lib/net/operator_password.h"

#include <ctype.h>
#include <stdatomic.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "client-lib/net/four_letter.h"
#include "proto/address.h"
#include "proto/operator_socket.h"

#define REPLY_TIMEOUT_MS 3000

struct check {
    struct host_address address;
    enum tls_offer offer;
};

static atomic_bool protects;

bool operator_password_matches(struct slice credentials)
{
    struct slice user = SLICE_LITERAL(OPERATOR_LOGIN_PREFIX);
    bool matches = slice_starts_with(credentials, user) &&
                   credentials.len == user.len + 2 * OPERATOR_PASSWORD_BYTES;

    for (size_t i = user.len; matches && i < credentials.len; i++) {
        matches = isxdigit(credentials.ptr[i]) != 0;
    }
    return matches;
}

void operator_password_set_protected(bool is_protected)
{
    atomic_store(&protects, is_protected);
}

bool operator_password_is_protected(void)
{
    return atomic_load(&protects);
}

/* Interprets the outcome of the hlth command, and frees the reply. */
static enum tls_offer consume_report(int err, struct buf *reply)
{
    const char *report = buf_text(reply);
    enum tls_offer offer = TLS_OFFER_UNKNOWN;

    if (err == 0 && text_starts_with(report, "server\t")) {
        offer = strstr(report, "\ntls_port\t") == NULL ||
                        strstr(report, "\ntls_port\t0\n") != NULL
                    ? TLS_OFFER_NONE
                    : TLS_OFFER_FOUND;
    }
    buf_deinit(reply);
    return offer;
}

static void run_check(struct blocking_job *job, void *arg)
{
    struct check *check = arg;
    const struct four_letter_server server = {.address = &check->address};
    struct buf reply = {0};
    struct failure why;
    int err = four_letter_send(&server, "hlth", REPLY_TIMEOUT_MS, &reply, &why);

    (void)job;
    check->offer = consume_report(err, &reply);
}

struct blocking_job *
operator_password_start_check(struct waker owner,
                              const struct host_address *address)
{
    struct check *check = MEM_NEW(struct check);

    check->address = *address;
    check->address.name = NULL; /* The job can outlive the name. */
    return blocking_job_start(
        owner, &(struct blocking_work){run_check, mem_free, check});
}

enum tls_offer operator_password_check_result(const struct blocking_job *job)
{
    const struct check *check = blocking_job_arg(job);

    return check->offer;
}

static bool offers_tls(const struct host_name *name)
{
    struct buf reply = {0};
    struct failure why;
    int err = four_letter_send_to_host(name, NULL, "hlth", REPLY_TIMEOUT_MS,
                                       &reply, &why);

    return consume_report(err, &reply) == TLS_OFFER_FOUND;
}

const char *operator_password_refusal(const char *hosts,
                                      struct slice credentials)
{
    const struct host_name *names;
    struct hosts *parsed;
    const char *why;
    bool found = false;
    size_t count;

    if (!operator_password_matches(credentials) ||
        hosts_create(hosts, &parsed, &why) != 0) {
        return NULL;
    }
    names = hosts_names(parsed, &count);
    for (size_t i = 0; i < count && !found; i++) {
        found = !address_host_is_local(names[i].name) && offers_tls(&names[i]);
    }
    hosts_destroy(parsed);
    return found ? OPERATOR_PASSWORD_NEEDS_TLS : NULL;
}
