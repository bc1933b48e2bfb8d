/* Implements the zookeeper_init() variants that use TLS or SASL. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "client-lib/compat/handle.h"
#include "client-lib/compat/zookeeper/zookeeper_log.h"

/* ---- TLS ----------------------------------------------------------------- */

/* Returns the TLS verification mode. Unlike Apache's client, this library
 * verifies host names by default. The CORRAL_TLS environment variable can relax
 * the verification for certificates that lack the servers' names. */
static enum corral_tls tls_mode(void)
{
    char *setting = text_copy_env("CORRAL_TLS");
    enum corral_tls mode = CORRAL_TLS_ON;

    if (setting != NULL && strcmp(setting, "any-name") == 0) {
        mode = CORRAL_TLS_ANY_NAME;
    } else if (setting != NULL && strcmp(setting, "insecure") == 0) {
        mode = CORRAL_TLS_INSECURE;
    }
    mem_free(setting);
    return mode;
}

/* Returns the next field of a "ca,cert,key,password" string, or NULL if the
 * field is missing or empty. */
static const char *next_cert_field(char **rest)
{
    const char *part = strsep(rest, ",");

    return part == NULL || part[0] == '\0' ? NULL : part;
}

zhandle_t *zookeeper_init_ssl(const char *host, const char *cert, watcher_fn fn,
                              int recv_timeout, const clientid_t *clientid,
                              void *context, int flags)
{
    const struct init_args opening = {.host = host,
                                      .watcher = fn,
                                      .recv_timeout = recv_timeout,
                                      .session = clientid,
                                      .context = context,
                                      .flags = flags};
    struct corral_options options = {.tls = tls_mode()};
    char *parts, *rest;
    size_t len;
    zhandle_t *zh;

    if (cert == NULL) {
        errno = EINVAL;
        return NULL;
    }
    len = strlen(cert);
    parts = rest = mem_copy_text(cert);
    options.tls_ca = next_cert_field(&rest);
    options.tls_cert = next_cert_field(&rest);
    options.tls_key = next_cert_field(&rest);
    options.tls_password = rest; /* the password may contain commas */
    if (rest != NULL && rest[0] == '\0') {
        options.tls_password = NULL;
    }
    zh = handle_open(&opening, &options);
    explicit_bzero(parts, len);
    mem_free(parts);
    return zh;
}

/* ---- SASL ---------------------------------------------------------------- */

/* These definitions match <sasl/sasl.h> of Cyrus SASL, which applications use
 * to define their callbacks. */
struct sasl_callback {
    unsigned long id;
    int (*proc)(void);
    void *context;
};
struct sasl_secret {
    unsigned long len;
    unsigned char data[1];
};
typedef int get_simple_fn(void *context, int id, const char **result,
                          unsigned *len);
typedef int get_secret_fn(void *conn, void *context, int id,
                          struct sasl_secret **secret);
enum {
    CALLBACK_END = 0,
    CALLBACK_USER = 0x4001,
    CALLBACK_AUTHNAME = 0x4002,
    CALLBACK_PASSWORD = 0x4004,
    CALLBACK_REALM = 0x4008
};
enum { CYRUS_OK = 0, CYRUS_FAIL = -1, CYRUS_BAD_PARAMETER = -7 };
#define PASSWORD_MAX 1024

static const struct sasl_callback *
find_callback(const struct sasl_callback *callbacks, unsigned long id)
{
    for (; callbacks != NULL && callbacks->id != CALLBACK_END; callbacks++) {
        if (callbacks->id == id && callbacks->proc != NULL) {
            return callbacks;
        }
    }
    return NULL;
}

/* Gets the user name from the application's SASL callbacks, or returns NULL.
 * The caller must free the result. */
static char *get_sasl_user(const struct sasl_callback *callbacks)
{
    const struct sasl_callback *callback =
        find_callback(callbacks, CALLBACK_AUTHNAME);
    const char *name = NULL;

    if (callback == NULL) {
        callback = find_callback(callbacks, CALLBACK_USER);
    }
    if (callback == NULL ||
        ((get_simple_fn *)(void (*)(void))callback->proc)(
            callback->context, (int)callback->id, &name, NULL) != CYRUS_OK ||
        name == NULL) {
        return NULL;
    }
    return mem_copy_text(name);
}

/* Gets the password from the application's SASL callbacks, or returns NULL. The
 * caller must free the result. */
static char *get_sasl_password(const struct sasl_callback *callbacks)
{
    /* A dummy object to pass to the callback as the Cyrus SASL connection.
     * Applications cannot inspect a connection, but may require a non-NULL
     * pointer. */
    static char connection;
    const struct sasl_callback *callback =
        find_callback(callbacks, CALLBACK_PASSWORD);
    struct sasl_secret *secret = NULL;
    char *password;

    if (callback == NULL ||
        ((get_secret_fn *)(void (*)(void))callback->proc)(
            &connection, callback->context, CALLBACK_PASSWORD, &secret) !=
            CYRUS_OK ||
        secret == NULL) {
        return NULL;
    }
    password = mem_zalloc(secret->len + 1);
    memcpy(password, secret->data, secret->len);
    return password;
}

/* Returns the first supported SASL mechanism in list, or NULL if there is
 * none. */
static const char *choose_mechanism(const char *list)
{
    static const char *const known[] = {"DIGEST-MD5", "GSSAPI"};

    while (list != NULL && *list != '\0') {
        size_t len = strcspn(list, " ,");

        for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
            if (len == strlen(known[i]) &&
                strncasecmp(list, known[i], len) == 0) {
                return known[i];
            }
        }
        list += len;
        list += strspn(list, " ,");
    }
    return NULL;
}

static zhandle_t *open_with_sasl(const struct init_args *opening,
                                 const zoo_sasl_params_t *params)
{
    struct corral_options options = {.sasl =
                                         choose_mechanism(params->mechlist)};
    char service[512];
    char *user = NULL, *password = NULL;
    zhandle_t *zh;

    if (options.sasl == NULL) {
        LOG_ERROR(opening->log_callback,
                  "SASL: the mechanism list must include DIGEST-MD5 or GSSAPI");
        errno = EINVAL;
        return NULL;
    }
    if (params->service != NULL) {
        (void)snprintf(service, sizeof(service), "%s%s%s", params->service,
                       params->host == NULL ? "" : "/",
                       params->host == NULL ? "" : params->host);
        options.sasl_service = service;
    }
    if (strcmp(options.sasl, "DIGEST-MD5") == 0) {
        options.sasl_user = user = get_sasl_user(params->callbacks);
        options.sasl_password = password = get_sasl_password(params->callbacks);
    }
    zh = handle_open(opening, &options);
    if (password != NULL) {
        explicit_bzero(password, strlen(password));
    }
    mem_free(user);
    mem_free(password);
    return zh;
}

zhandle_t *zookeeper_init_sasl(const char *host, watcher_fn fn,
                               int recv_timeout, const clientid_t *clientid,
                               void *context, int flags,
                               log_callback_fn log_callback,
                               zoo_sasl_params_t *sasl_params)
{
    const struct init_args opening = {.host = host,
                                      .watcher = fn,
                                      .recv_timeout = recv_timeout,
                                      .session = clientid,
                                      .context = context,
                                      .flags = flags,
                                      .log_callback = log_callback};

    return sasl_params == NULL /* NULL disables SASL, as documented */
               ? handle_open(&opening, NULL)
               : open_with_sasl(&opening, sasl_params);
}

/* ---- callbacks for zoo_sasl_make_basic_callbacks() ----------------------- */

static int sasl_string_callback(void *context, int id, const char **result,
                                unsigned *len)
{
    const char *text = context;

    (void)id;
    if (result == NULL) {
        return CYRUS_BAD_PARAMETER;
    }
    *result = text;
    if (len != NULL) {
        *len = text == NULL ? 0 : (unsigned)strlen(text);
    }
    return CYRUS_OK;
}

/* Reads the password from the first line of the file named by context. The
 * secret is valid until this thread's next call. */
static int sasl_password_callback(void *conn, void *context, int id,
                                  struct sasl_secret **secret)
{
    static _Thread_local union {
        struct sasl_secret secret;
        unsigned char room[sizeof(struct sasl_secret) + PASSWORD_MAX];
    } kept;
    struct buf line = {0};
    const char *why;
    bool ok;

    if (conn == NULL || secret == NULL || id != CALLBACK_PASSWORD) {
        return CYRUS_BAD_PARAMETER;
    }
    ok = context != NULL &&
         text_file_read_first_line(context, &line, &why) == 0 &&
         line.len <= PASSWORD_MAX;
    if (ok) {
        kept.secret.len = line.len - 1; /* exclude the terminating NUL */
        memcpy(kept.room + offsetof(struct sasl_secret, data), line.data,
               line.len);
        *secret = &kept.secret;
    }
    buf_wipe(&line);
    return ok ? CYRUS_OK : CYRUS_FAIL;
}

struct sasl_callback *zoo_sasl_make_basic_callbacks(const char *user,
                                                    const char *realm,
                                                    const char *password_file)
{
    const struct sasl_callback callbacks[] = {
        {CALLBACK_USER, (int (*)(void))(void (*)(void))sasl_string_callback,
         (void *)(uintptr_t)user},
        {CALLBACK_AUTHNAME, (int (*)(void))(void (*)(void))sasl_string_callback,
         (void *)(uintptr_t)user},
        {CALLBACK_REALM, (int (*)(void))(void (*)(void))sasl_string_callback,
         (void *)(uintptr_t)realm},
        {CALLBACK_PASSWORD,
         (int (*)(void))(void (*)(void))sasl_password_callback,
         (void *)(uintptr_t)password_file},
        {CALLBACK_END, NULL, NULL}};
    /* Use malloc(), because the application releases the result with free(). */
    struct sasl_callback *made = malloc(sizeof(callbacks));

    if (made != NULL) {
        memcpy(made, callbacks, sizeof(callbacks));
    }
    return made;
}
