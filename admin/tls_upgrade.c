/* Finds the TLS ports of servers, as tls_upgrade.h describes. */
#include "admin/tls_upgrade.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "client-lib/auth/secure.h"
#include "client-lib/net/four_letter.h"
#include "client-lib/reason.h"

#define REPLY_TIMEOUT_MS 3000
#define PORT_FIELD "\ntls_port\t"

/* Requests the health report. Returns NULL, or the cause of a failure. */
static const char *query_health(const struct host_name *name,
                                const struct secure *secure, struct buf *reply)
{
    struct failure why;

    if (four_letter_send_to_host(name, secure, "hlth", REPLY_TIMEOUT_MS, reply,
                                 &why) != 0) {
        return why.text;
    }
    return text_starts_with(buf_text(reply), "server\t")
               ? NULL
               : "the server sent no health report";
}

/* Returns the TLS port of the server that sent the report, or 0. */
static uint16_t find_tls_port(const struct tls_upgrade *upgrade,
                              const char *report, uint16_t plaintext_port)
{
    const char *field = strstr(report, PORT_FIELD);

    if (field != NULL) {
        return (uint16_t)strtoul(field + strlen(PORT_FIELD), NULL, 10);
    }
    if (strstr(report, "\ncertificate_days\t") == NULL) {
        return 0;
    }
    return upgrade->is_unified ? plaintext_port : upgrade->local_port;
}

/* Tries the TLS port first, so that a failure is reported with a remedy.
 * report is the health report from the plaintext port. */
static bool accepts_tls(const struct tls_upgrade *upgrade,
                        const struct host_name *name, const char *report)
{
    struct buf reply = {0};
    struct secure *secure;
    const char *why = secure_create(&upgrade->options, &secure) == CORRAL_OK
                          ? query_health(name, secure, &reply)
                          : corral_reason();

    /* Compare the IDs in the first lines, because servers can share a host. */
    if (why == NULL &&
        strncmp(buf_text(&reply), report, strcspn(report, "\n") + 1) != 0) {
        why = "that port leads to another server";
    }
    if (why != NULL) {
        char *text = text_printf("the password needs TLS on port %u "
                                 "(use corral --operator --tls-dir DIR): %s",
                                 (unsigned)name->port, why);

        reason_set(text);
        mem_free(text);
    }
    secure_release(secure);
    buf_deinit(&reply);
    return why == NULL;
}

static void append_host(struct buf *list, const struct host_name *name)
{
    buf_printf(list, strchr(name->name, ':') != NULL ? "%s[%s]:%u" : "%s%s:%u",
               list->len > 0 ? "," : "", name->name, (unsigned)name->port);
}

/* Adds a server to one of the two lists, or sets the reason. */
static void classify_host(const struct tls_upgrade *upgrade,
                          const struct host_name *name, struct buf *encrypted,
                          struct buf *plaintext)
{
    struct host_name tls_name = *name;
    struct buf reply = {0};
    const char *why = query_health(name, NULL, &reply);

    tls_name.port = find_tls_port(upgrade, buf_text(&reply), name->port);
    if (why != NULL) {
        reason_set(why);
    } else if (tls_name.port == 0) {
        append_host(plaintext, name);
    } else if (accepts_tls(upgrade, &tls_name, buf_text(&reply))) {
        append_host(encrypted, &tls_name);
    }
    buf_deinit(&reply);
}

int tls_upgrade_apply(const struct tls_upgrade *upgrade,
                      struct corral_options *options, struct buf *hosts)
{
    const struct corral_options *tls = &upgrade->options;
    const struct host_name *names;
    struct buf plaintext = {0};
    struct hosts *parsed;
    const char *why;
    size_t count;

    if (tls->tls == CORRAL_TLS_OFF || options->tls != CORRAL_TLS_OFF) {
        return CORRAL_OK;
    }
    if (hosts_create(options->hosts, &parsed, &why) != 0) {
        return reason_bad_arguments("%s", why);
    }
    names = hosts_names(parsed, &count);
    for (size_t i = 0; i < count; i++) {
        classify_host(upgrade, &names[i], hosts, &plaintext);
    }
    if (hosts->len > 0) {
        options->tls = tls->tls;
        options->tls_ca = tls->tls_ca;
        options->tls_cert = tls->tls_cert;
        options->tls_key = tls->tls_key;
        options->tls_password = tls->tls_password;
    } else {
        buf_append(hosts, buf_bytes(&plaintext));
    }
    options->hosts = buf_text(hosts);
    buf_deinit(&plaintext);
    hosts_destroy(parsed);
    return hosts->len > 0 ? CORRAL_OK : CORRAL_CONNECTION_LOSS;
}
