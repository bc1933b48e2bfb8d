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

/* The files from FILE_CA_LIST on are lists of revoked keys. */
enum {
    FILE_CA,
    FILE_CERT,
    FILE_KEY,
    FILE_CA_LIST,
    FILE_CERT_LIST,
    FILE_SERVER_LIST,
    FILES
};

static _Atomic(char *) server_list;    /* see secure_use_server_list() */
static _Atomic(char *) trust_password; /* see secure_use_trust_password() */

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
        stamp.changed = status.st_ctim; /* also changes with the permissions */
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
        .trust = {.file = secure->files[FILE_CA],
                  .password = secure->password,
                  .other_password = atomic_load(&trust_password)},
        .peer =
            secure->mode == CORRAL_TLS_INSECURE ? TLS_PEER_ANY : TLS_PEER_MUST,
    };
    struct buf why = {.len = 0};
    int code = CORRAL_OK;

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

static void set_once(_Atomic(char *) *variable, const char *text)
{
    char *copy = mem_copy_text(text), *unset = NULL;

    if (!atomic_compare_exchange_strong(variable, &unset, copy)) {
        mem_free(copy);
    }
}

void secure_use_server_list(const char *path)
{
    set_once(&server_list, path);
}

void secure_use_trust_password(const char *password)
{
    set_once(&trust_password, password);
}

/* Returns the path of the list in the file's directory, or NULL unless the file
 * has the name that it would have in a TLS directory. The caller must free the
 * result. */
static char *find_list_beside(const char *file, const char *standard_name)
{
    const char *slash = file == NULL ? NULL : strrchr(file, '/');
    const char *name = slash == NULL ? file : slash + 1;

    return name != NULL && strcmp(name, standard_name) == 0
               ? text_printf("%.*s" TLS_REVOKED_FILE, (int)(name - file), file)
               : NULL;
}

/* Applies the lists, and keeps the keys that the old context, if any, denies.
 * Errors are ignored, so that a running client still applies the valid lines.
 */
static void deny_revoked_keys(struct secure *secure,
                              const struct tls_context *old)
{
    struct tls_revoked list = {0};
    struct buf text = {0};

    for (size_t i = FILE_CA_LIST; i < FILES; i++) {
        tls_revoked_read_valid(&list, secure->files[i], &text);
    }
    if (old != NULL) {
        tls_revoked_inherit(&list, tls_context_revoked(old), buf_bytes(&text));
    }
    tls_context_set_revoked(secure->context, &list);
    tls_revoked_deinit(&list);
    buf_deinit(&text);
}

/* Fails if a list is unreadable or malformed, because the client could trust a
 * revoked key. An operator can still query a server whose list is invalid. */
static int check_revoked_keys(const struct secure *secure)
{
    int code = CORRAL_OK;

    for (size_t i = FILE_CA_LIST; i < FILES && code == CORRAL_OK; i++) {
        struct tls_revoked list = {0};
        struct buf text = {0}, why = {0};

        if (secure->files[FILE_SERVER_LIST] == NULL &&
            secure->files[i] != NULL &&
            tls_revoked_read(&list, secure->files[i], &text, &why) != 0) {
            code = reason_bad_arguments("TLS: %s", buf_text(&why));
        }
        tls_revoked_deinit(&list);
        buf_deinit(&text);
        buf_deinit(&why);
    }
    return code;
}

/* Returns settings that have no context yet. */
static struct secure *copy_options(const struct corral_options *options)
{
    struct secure *made = MEM_NEW(struct secure);

    made->refs = 1;
    made->mode = options->tls;
    made->files[FILE_CA] = mem_copy_text(options->tls_ca);
    made->files[FILE_CERT] = mem_copy_text(options->tls_cert);
    made->files[FILE_KEY] = mem_copy_text(options->tls_key);
    if (options->tls != CORRAL_TLS_INSECURE) {
        made->files[FILE_CA_LIST] = find_list_beside(options->tls_ca, "ca.crt");
        made->files[FILE_CERT_LIST] =
            find_list_beside(options->tls_cert, "tls.crt");
        made->files[FILE_SERVER_LIST] =
            mem_copy_text(atomic_load(&server_list));
    }
    made->password = mem_copy_text(options->tls_password);
    /* Record the files' versions before reading them, so that the next check
     * detects a concurrent change. */
    for (size_t i = 0; i < FILES; i++) {
        made->stamps[i] = get_file_stamp(made->files[i]);
    }
    return made;
}

int secure_create(const struct corral_options *options, struct secure **secure)
{
    struct secure *made;
    int code = validate_tls_options(options);

    *secure = NULL;
    if (code != CORRAL_OK || options->tls == CORRAL_TLS_OFF) {
        return code;
    }
    made = copy_options(options);
    code = load_tls_context(made);
    if (code == CORRAL_OK) {
        code = check_revoked_keys(made);
    }
    if (code != CORRAL_OK) {
        secure_release(made);
        return code;
    }
    deny_revoked_keys(made, NULL);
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
    int code = CORRAL_OK;

    for (size_t i = 0; old != NULL && i < FILES; i++) {
        struct stamp stamp = get_file_stamp(old->files[i]);

        changed =
            changed || memcmp(&stamp, &old->stamps[i], sizeof(stamp)) != 0;
    }
    if (!changed) {
        return CORRAL_OK;
    }
    renewed =
        copy_options(&(struct corral_options){.tls = old->mode,
                                              .tls_ca = old->files[FILE_CA],
                                              .tls_cert = old->files[FILE_CERT],
                                              .tls_key = old->files[FILE_KEY],
                                              .tls_password = old->password});
    if (load_tls_context(renewed) != CORRAL_OK) {
        /* The old stamps make the next call try again. */
        memcpy(renewed->stamps, old->stamps, sizeof(old->stamps));
        renewed->context = tls_context_copy(old->context);
        code = CORRAL_SYSTEM_ERROR;
    }
    deny_revoked_keys(renewed, old->context);
    secure_release(old);
    *secure = renewed;
    return code;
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
