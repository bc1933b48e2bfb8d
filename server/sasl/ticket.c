/* Implements the steps of the GSSAPI exchange, and formats its errors. */
#include "server/sasl/ticket.h"

#include <gssapi/gssapi_krb5.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/check.h"
#include "base/mem.h"

/* The only security layer that the server offers: messages after authentication
 * are neither signed nor encrypted. The maximum message size is then 0 (RFC
 * 4752, 3.1 and 3.2). */
#define NO_LAYER 1

struct ticket {
    const char *service;
    enum { ACCEPTS, OFFERS, READS_CHOICE } step;
    gss_cred_id_t key;
    gss_ctx_id_t context;
    gss_name_t client;
    struct buf principal; /* NUL-terminated */
    char reason[256];
};

static void set_env(const char *name, const char *value)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread yet */
    CHECK(setenv(name, value, 1) == 0);
}

static bool env_is_set(const char *name)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread yet */
    return getenv(name) != NULL;
}

/* Puts the replay cache in memory unless the environment configures one. The
 * default is a file in /var/tmp, and Kerberos rejects every ticket if that file
 * cannot be written. */
static void use_memory_replay_cache(void)
{
    char name[64];
    int fd;

    if (env_is_set("KRB5RCACHENAME") || env_is_set("KRB5RCACHETYPE") ||
        env_is_set("KRB5RCACHEDIR")) {
        return;
    }
    fd = memfd_create("used-tickets", MFD_CLOEXEC);
    if (fd >= 0) { /* The descriptor stays open until the process exits. */
        (void)snprintf(name, sizeof(name), "file2:/proc/self/fd/%d", fd);
        set_env("KRB5RCACHENAME", name);
    }
}

void ticket_set_up(const char *keytab)
{
    if (keytab != NULL) {
        set_env("KRB5_KTNAME", keytab);
    }
    use_memory_replay_cache();
}

/* Appends a description of a GSSAPI error to why. Prefers the mechanism's minor
 * status, which is more specific. */
static void describe_gss_error(OM_uint32 major, OM_uint32 minor,
                               struct buf *why)
{
    gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
    OM_uint32 ignored, more = 0;

    if (minor == 0 ||
        GSS_ERROR(gss_display_status(&ignored, minor, GSS_C_MECH_CODE,
                                     GSS_C_NO_OID, &more, &text))) {
        (void)gss_display_status(&ignored, major, GSS_C_GSS_CODE, GSS_C_NO_OID,
                                 &more, &text);
    }
    buf_append(why, slice_make(text.value, text.length));
    (void)gss_release_buffer(&ignored, &text);
}

/* Acquires credentials for the service, accepting a key for any host. They are
 * restricted to Kerberos, because users of other installed GSSAPI mechanisms
 * must not be accepted. */
static bool acquire_service_key(const char *service, gss_cred_id_t *key,
                                struct buf *why)
{
    gss_OID_set_desc kerberos = {1, gss_mech_krb5};
    struct buf text = {0};
    gss_buffer_desc name;
    gss_name_t imported = GSS_C_NO_NAME;
    OM_uint32 major, minor, ignored;

    buf_printf(&text, "%s@", service);
    name = (gss_buffer_desc){text.len, text.data};
    major =
        gss_import_name(&minor, &name, GSS_C_NT_HOSTBASED_SERVICE, &imported);
    if (!GSS_ERROR(major)) {
        major = gss_acquire_cred(&minor, imported, 0, &kerberos, GSS_C_ACCEPT,
                                 key, NULL, NULL);
    }
    if (GSS_ERROR(major)) {
        describe_gss_error(major, minor, why);
    }
    (void)gss_release_name(&ignored, &imported);
    buf_deinit(&text);
    return !GSS_ERROR(major);
}

bool ticket_has_key(const char *service, struct buf *why)
{
    gss_cred_id_t key = GSS_C_NO_CREDENTIAL;
    OM_uint32 ignored;
    bool has = acquire_service_key(service, &key, why);

    (void)gss_release_cred(&ignored, &key);
    return has;
}

/* Finds the realm by having Kerberos canonicalize a name that has none. */
char *ticket_default_realm(void)
{
    gss_buffer_desc text = {1, (char[]){"x"}};
    gss_name_t name = GSS_C_NO_NAME, whole = GSS_C_NO_NAME;
    char *realm = NULL;
    OM_uint32 ignored;

    if (!GSS_ERROR(gss_import_name(&ignored, &text, GSS_KRB5_NT_PRINCIPAL_NAME,
                                   &name)) &&
        !GSS_ERROR(
            gss_canonicalize_name(&ignored, name, gss_mech_krb5, &whole)) &&
        !GSS_ERROR(gss_display_name(&ignored, whole, &text, NULL))) {
        realm = mem_copy_text((const char *)text.value + strlen("x@"));
        (void)gss_release_buffer(&ignored, &text);
    }
    (void)gss_release_name(&ignored, &whole);
    (void)gss_release_name(&ignored, &name);
    return realm;
}

struct ticket *ticket_create(const char *service)
{
    struct ticket *ticket = MEM_NEW(struct ticket);

    ticket->service = service;
    return ticket;
}

void ticket_destroy(struct ticket *ticket)
{
    OM_uint32 ignored;

    if (ticket == NULL) {
        return;
    }
    (void)gss_delete_sec_context(&ignored, &ticket->context, GSS_C_NO_BUFFER);
    (void)gss_release_cred(&ignored, &ticket->key);
    (void)gss_release_name(&ignored, &ticket->client);
    buf_deinit(&ticket->principal);
    mem_free(ticket);
}

static enum ticket_status fail_with_reason(struct ticket *ticket,
                                           struct buf *why)
{
    (void)snprintf(ticket->reason, sizeof(ticket->reason), "Kerberos: %.*s",
                   (int)why->len, (const char *)why->data);
    buf_deinit(why);
    return TICKET_FAILED;
}

static enum ticket_status fail_with_gss_status(struct ticket *ticket,
                                               OM_uint32 major, OM_uint32 minor)
{
    struct buf why = {0};

    describe_gss_error(major, minor, &why);
    return fail_with_reason(ticket, &why);
}

/* Appends the contents of a GSSAPI buffer to out, and releases the buffer. */
static void consume_gss_buffer(gss_buffer_t made, struct buf *out)
{
    OM_uint32 ignored;

    buf_append(out, slice_make(made->value, made->length));
    (void)gss_release_buffer(&ignored, made);
}

static enum ticket_status offer_security_layer(struct ticket *ticket,
                                               struct buf *out)
{
    uint8_t layers[4] = {NO_LAYER};
    gss_buffer_desc plain = {sizeof(layers), layers};
    gss_buffer_desc made = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor, major = gss_wrap(&minor, ticket->context, 0,
                                      GSS_C_QOP_DEFAULT, &plain, NULL, &made);

    if (GSS_ERROR(major)) {
        return fail_with_gss_status(ticket, major, minor);
    }
    consume_gss_buffer(&made, out);
    ticket->step = READS_CHOICE;
    return TICKET_CONTINUE;
}

static enum ticket_status accept_token(struct ticket *ticket,
                                       gss_buffer_t token, struct buf *out)
{
    gss_buffer_desc made = GSS_C_EMPTY_BUFFER;
    struct buf why = {0};
    OM_uint32 major, minor;

    if (ticket->key == GSS_C_NO_CREDENTIAL &&
        !acquire_service_key(ticket->service, &ticket->key, &why)) {
        return fail_with_reason(ticket, &why);
    }
    major = gss_accept_sec_context(&minor, &ticket->context, ticket->key, token,
                                   GSS_C_NO_CHANNEL_BINDINGS, &ticket->client,
                                   NULL, &made, NULL, NULL, NULL);
    if (GSS_ERROR(major)) {
        (void)gss_release_buffer(&(OM_uint32){0}, &made);
        return fail_with_gss_status(ticket, major, minor);
    }
    if (major == GSS_S_COMPLETE) {
        ticket->step = OFFERS;
        if (made.length == 0) {
            return offer_security_layer(ticket, out);
        }
    }
    consume_gss_buffer(&made, out);
    return TICKET_CONTINUE;
}

static enum ticket_status read_security_layer_choice(struct ticket *ticket,
                                                     gss_buffer_t token)
{
    gss_buffer_desc made = GSS_C_EMPTY_BUFFER;
    struct buf choice = {0};
    OM_uint32 minor,
        major = gss_unwrap(&minor, ticket->context, token, &made, NULL, NULL);
    bool good;

    if (GSS_ERROR(major)) {
        return fail_with_gss_status(ticket, major, minor);
    }
    consume_gss_buffer(&made, &choice);
    good = choice.len >= 4 && (choice.data[0] & NO_LAYER) != 0;
    buf_deinit(&choice);
    if (!good) {
        (void)snprintf(ticket->reason, sizeof(ticket->reason),
                       "the client requires SASL integrity or encryption, "
                       "which is not supported (use TLS)");
        return TICKET_FAILED;
    }
    major = gss_display_name(&minor, ticket->client, &made, NULL);
    if (GSS_ERROR(major)) {
        return fail_with_gss_status(ticket, major, minor);
    }
    consume_gss_buffer(&made, &ticket->principal);
    buf_append(&ticket->principal, slice_make("", 1));
    return TICKET_DONE;
}

enum ticket_status ticket_step(struct ticket *ticket, struct slice token,
                               struct buf *out)
{
    gss_buffer_desc bytes = {token.len, (void *)(uintptr_t)token.ptr};

    switch (ticket->step) {
        case ACCEPTS:
            return accept_token(ticket, &bytes, out);
        case OFFERS: /* The client's token is empty in this step. */
            return offer_security_layer(ticket, out);
        case READS_CHOICE:
            break;
    }
    return read_security_layer_choice(ticket, &bytes);
}

const char *ticket_client(const struct ticket *ticket)
{
    return ticket->principal.len == 0 ? ""
                                      : (const char *)ticket->principal.data;
}

const char *ticket_reason(const struct ticket *ticket)
{
    return ticket->reason;
}
