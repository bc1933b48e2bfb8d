/* Builds a TLS context from a client's options, and rebuilds it when the
 * certificate files change. */
#include "client-lib/auth/secure.h"

#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/mem.h"
#include "client-lib/reason.h"
#include "io/tls/tls.h"

enum { FILE_CA, FILE_CERT, FILE_KEY, FILES };

/* Identifies a version of a file. */
struct stamp {
    struct timespec changed;
    ino_t inode;
    off_t size;
};

struct secure {
    _Atomic unsigned refs;
    enum corral_tls mode;
    char *files[FILES]; /* NULL for files that are not configured */
    struct stamp stamps[FILES];
    char *password;
    struct tls_context *context;
};

static int validate_tls_options(const struct corral_options *options)
{
    switch (options->tls) {
        case CORRAL_TLS_OFF:
            if (options->tls_ca != NULL || options->tls_cert != NULL ||
                options->tls_key != NULL || options->tls_password != NULL) {
                return reason_bad_arguments(
                    "TLS: the tls_* options are set, but TLS is disabled");
            }
            return CORRAL_OK;
        case CORRAL_TLS_ON:
        case CORRAL_TLS_ANY_NAME:
        case CORRAL_TLS_INSECURE:
            if (options->tls_cert == NULL &&
                (options->tls_key != NULL || options->tls_password != NULL)) {
                return reason_bad_arguments(
                    "TLS: tls_key and tls_password require tls_cert");
            }
            return CORRAL_OK;
    }
    return reason_bad_arguments(
        "TLS: the tls option is not a value of enum corral_tls");
}

static struct stamp get_file_stamp(const char *file)
{
    struct stamp stamp;
    struct stat status;

    memset(&stamp, 0, sizeof(stamp)); /* zero the padding, for memcmp() */
    if (file != NULL && stat(file, &status) == 0) {
        stamp.changed = status.st_mtim;
        stamp.inode = status.st_ino;
        stamp.size = status.st_size;
    }
    return stamp;
}

static int load_tls_context(struct secure *secure)
{
    struct tls_settings settings = {
        .hosted = true,
        .own = {.file = secure->files[FILE_CERT], .password = secure->password},
        .own_key = secure->files[FILE_KEY],
        /* A PKCS#12 trust store also needs the password. PEM files ignore
         * it. */
        .trust = {.file = secure->files[FILE_CA], .password = secure->password},
        .peer =
            secure->mode == CORRAL_TLS_INSECURE ? TLS_PEER_ANY : TLS_PEER_MUST,
    };
    struct buf why = {.len = 0};
    int code = CORRAL_OK;

    /* Record the files' versions before reading them, so that the next check
     * detects a concurrent change. */
    for (size_t i = 0; i < FILES; i++) {
        secure->stamps[i] = get_file_stamp(secure->files[i]);
    }
    if (tls_context_create(&settings, &secure->context, &why) != 0) {
        code = reason_bad_arguments("TLS: %.*s", (int)why.len,
                                    (const char *)why.data);
    }
    buf_deinit(&why);
    return code;
}

void secure_release(struct secure *secure)
{
    if (secure == NULL || atomic_fetch_sub(&secure->refs, 1) > 1) {
        return;
    }
    tls_context_destroy(secure->context);
    for (size_t i = 0; i < FILES; i++) {
        mem_free(secure->files[i]);
    }
    if (secure->password != NULL) {
        explicit_bzero(secure->password, strlen(secure->password));
    }
    mem_free(secure->password);
    mem_free(secure);
}

int secure_create(const struct corral_options *options, struct secure **secure)
{
    struct secure *made;
    int code = validate_tls_options(options);

    *secure = NULL;
    if (code != CORRAL_OK || options->tls == CORRAL_TLS_OFF) {
        return code;
    }
    made = MEM_NEW(struct secure);
    made->refs = 1;
    made->mode = options->tls;
    made->files[FILE_CA] = mem_copy_text(options->tls_ca);
    made->files[FILE_CERT] = mem_copy_text(options->tls_cert);
    made->files[FILE_KEY] = mem_copy_text(options->tls_key);
    made->password = mem_copy_text(options->tls_password);
    code = load_tls_context(made);
    if (code != CORRAL_OK) {
        secure_release(made);
        return code;
    }
    *secure = made;
    return CORRAL_OK;
}

const char *secure_cert_path(const struct secure *secure)
{
    return secure != NULL && secure->files[FILE_CERT] != NULL
               ? secure->files[FILE_CERT]
               : "";
}

int secure_reload_if_changed(struct secure **secure)
{
    struct secure *old = *secure;
    struct secure *renewed;
    bool changed = false;

    for (size_t i = 0; old != NULL && i < FILES; i++) {
        struct stamp stamp = get_file_stamp(old->files[i]);

        changed =
            changed || memcmp(&stamp, &old->stamps[i], sizeof(stamp)) != 0;
    }
    if (!changed) {
        return CORRAL_OK;
    }
    if (secure_create(
            &(struct corral_options){.tls = old->mode,
                                     .tls_ca = old->files[FILE_CA],
                                     .tls_cert = old->files[FILE_CERT],
                                     .tls_key = old->files[FILE_KEY],
                                     .tls_password = old->password},
            &renewed) != CORRAL_OK) {
        return CORRAL_SYSTEM_ERROR;
    }
    secure_release(old);
    *secure = renewed;
    return CORRAL_OK;
}

struct secure *secure_ref(struct secure *secure)
{
    if (secure != NULL) {
        atomic_fetch_add(&secure->refs, 1);
    }
    return secure;
}

struct tls_stream *secure_create_stream(const struct secure *secure, int fd,
                                        const char *host)
{
    return tls_stream_create(secure->context, fd,
                             secure->mode == CORRAL_TLS_ON ? host : NULL);
}
