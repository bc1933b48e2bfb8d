/* Obtains Kerberos tickets with the MIT GSSAPI library. */
#include "client-lib/auth/kerberos.h"

#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "client-lib/auth/library.h"

#define LIBRARY "libgssapi_krb5.so.2"

#define FUNCTIONS(X)          \
    X(gss_acquire_cred_from)  \
    X(gss_delete_sec_context) \
    X(gss_display_status)     \
    X(gss_import_name)        \
    X(gss_init_sec_context)   \
    X(gss_krb5_ccache_name)   \
    X(gss_release_buffer)     \
    X(gss_release_cred)       \
    X(gss_release_name)

static struct {
    pthread_once_t once;
    bool loaded;
#define X(name) __typeof__(name) *(name);
    FUNCTIONS(X)
#undef X
} library = {.once = PTHREAD_ONCE_INIT};

bool kerberos_keytab_readable(const char *keytab)
{
    const char *path = strncmp(keytab, "FILE:", 5) == 0 ? keytab + 5 : keytab;

    return path[0] != '/' || access(path, R_OK) == 0;
}

void kerberos_init(struct kerberos *kerberos, const char *principal,
                   const char *keytab)
{
    *kerberos = (struct kerberos){.keytab = mem_copy_text(keytab),
                                  .principal = mem_copy_text(principal)};
}

void kerberos_deinit(struct kerberos *kerberos)
{
    mem_free(kerberos->keytab);
    mem_free(kerberos->principal);
}

static void load_gssapi(void)
{
    static const struct library_function functions[] = {
#define X(name) {#name, &library.name, LIBRARY_LINKED(name)},
        FUNCTIONS(X)
#undef X
    };

    library.loaded = library_load(LIBRARY, functions, ARRAY_SIZE(functions));
}

/* Formats a GSSAPI error into kerberos->reason. Prefers the mechanism's minor
 * status, which is more specific than the major status. */
static const char *format_gss_error(struct kerberos *kerberos, OM_uint32 major,
                                    OM_uint32 minor, const char *what,
                                    const char *which)
{
    OM_uint32 ignored, more = 0;
    gss_buffer_desc text = GSS_C_EMPTY_BUFFER;

    if (minor == 0 ||
        GSS_ERROR(library.gss_display_status(&ignored, minor, GSS_C_MECH_CODE,
                                             GSS_C_NO_OID, &more, &text))) {
        (void)library.gss_display_status(&ignored, major, GSS_C_GSS_CODE,
                                         GSS_C_NO_OID, &more, &text);
    }
    (void)snprintf(kerberos->reason, sizeof(kerberos->reason), "%s%s%s%.*s",
                   what, which, *which == '\0' ? "" : ": ", (int)text.length,
                   (const char *)text.value);
    (void)library.gss_release_buffer(&ignored, &text);
    return kerberos->reason;
}

static const char *format_credentials_error(struct kerberos *kerberos,
                                            OM_uint32 major, OM_uint32 minor)
{
    return kerberos->keytab == NULL
               ? format_gss_error(kerberos, major, minor, "", "")
               : format_gss_error(kerberos, major, minor, "cannot use keytab ",
                                  kerberos->keytab);
}

/* Acquires credentials into cache, or checks the default cache if cache is
 * NULL. Returns NULL or an error message. This is done before calling GNU SASL,
 * which only uses the thread's default credentials and hides Kerberos error
 * details. */
static const char *acquire_credentials(struct kerberos *kerberos,
                                       const char *cache)
{
    /* The OID of the Kerberos principal name type: 1.2.840.113554.1.2.2.1. */
    static char oid[] = "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01";
    static gss_OID_desc principal_type = {10, oid};
    gss_key_value_element_desc elements[] = {
        {"client_keytab", kerberos->keytab}, {"ccache", cache}};
    gss_key_value_set_desc store = {2, elements};
    gss_name_t name = GSS_C_NO_NAME;
    gss_cred_id_t credentials = GSS_C_NO_CREDENTIAL;
    OM_uint32 major, minor, ignored;

    if (kerberos->principal != NULL) {
        gss_buffer_desc text = {strlen(kerberos->principal),
                                kerberos->principal};

        major = library.gss_import_name(&minor, &text, &principal_type, &name);
        if (GSS_ERROR(major)) {
            return format_credentials_error(kerberos, major, minor);
        }
    }
    major = library.gss_acquire_cred_from(
        &minor, name, GSS_C_INDEFINITE, GSS_C_NO_OID_SET, GSS_C_INITIATE,
        cache == NULL ? GSS_C_NO_CRED_STORE : &store, &credentials, NULL, NULL);
    (void)library.gss_release_name(&ignored, &name);
    if (GSS_ERROR(major)) {
        return format_credentials_error(kerberos, major, minor);
    }
    (void)library.gss_release_cred(&ignored, &credentials);
    return NULL;
}

const char *kerberos_select_credentials(struct kerberos *kerberos)
{
    struct buf cache = {.len = 0};
    const char *reason;
    OM_uint32 minor;

    CHECK(pthread_once(&library.once, load_gssapi) == 0);
    if (!library.loaded) {
        return LIBRARY " cannot be loaded";
    }
    if (kerberos->keytab == NULL) {
        return acquire_credentials(kerberos, NULL);
    }
    /* Share one in-memory cache among all clients with the same keytab and
     * principal, so that tickets are reused until they expire. */
    buf_printf(&cache, "MEMORY:corral:%s:%s", kerberos->keytab,
               kerberos->principal == NULL ? "" : kerberos->principal);
    buf_append(&cache, slice_make("", 1));
    reason = acquire_credentials(kerberos, (const char *)cache.data);
    if (reason == NULL) {
        (void)library.gss_krb5_ccache_name(&minor, (const char *)cache.data,
                                           NULL);
    }
    buf_deinit(&cache);
    return reason;
}

const char *kerberos_diagnose_ticket_error(struct kerberos *kerberos,
                                           const char *service,
                                           const char *host)
{
    /* GSS_C_NT_HOSTBASED_SERVICE: 1.2.840.113554.1.2.1.4 */
    static char oid[] = "\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04";
    static gss_OID_desc service_type = {10, oid};
    gss_buffer_desc token = GSS_C_EMPTY_BUFFER;
    gss_ctx_id_t context = GSS_C_NO_CONTEXT;
    gss_name_t name = GSS_C_NO_NAME;
    const char *reason = NULL;
    OM_uint32 major, minor, ignored;
    struct buf service_name = {.len = 0};

    buf_printf(&service_name, "%s@%s", service, host);
    major = library.gss_import_name(
        &minor, &(gss_buffer_desc){service_name.len, service_name.data},
        &service_type, &name);
    if (!GSS_ERROR(major)) {
        major = library.gss_init_sec_context(
            &minor, GSS_C_NO_CREDENTIAL, &context, name, GSS_C_NO_OID, 0, 0,
            GSS_C_NO_CHANNEL_BINDINGS, GSS_C_NO_BUFFER, NULL, &token, NULL,
            NULL);
    }
    if (GSS_ERROR(major)) {
        buf_append(&service_name, slice_make("", 1));
        reason = format_gss_error(kerberos, major, minor,
                                  "cannot get a Kerberos ticket for ",
                                  (const char *)service_name.data);
    }
    (void)library.gss_delete_sec_context(&ignored, &context, GSS_C_NO_BUFFER);
    (void)library.gss_release_buffer(&ignored, &token);
    (void)library.gss_release_name(&ignored, &name);
    buf_deinit(&service_name);
    return reason;
}
