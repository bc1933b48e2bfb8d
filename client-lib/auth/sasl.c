/* Runs the client side of a SASL exchange with GNU SASL. */
#include "client-lib/auth/sasl.h"

#include <errno.h>
#include <gsasl.h>
#include <pthread.h>
#include <string.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/auth/kerberos.h"
#include "client-lib/auth/library.h"
#include "client-lib/reason.h"
#include "proto/client.h"
#include "proto/digest_md5.h"

#define LIBRARY "libgsasl.so.18"
#define SERVICE "zookeeper"
/* The fixed server name that ZooKeeper uses for DIGEST-MD5. */
#define DIGEST_HOST "zk-sasl-md5"

/* The GNU SASL functions to resolve when the library is loaded. */
#define FUNCTIONS(X)       \
    X(gsasl_init)          \
    X(gsasl_client_start)  \
    X(gsasl_property_fast) \
    X(gsasl_property_set)  \
    X(gsasl_step)          \
    X(gsasl_free)          \
    X(gsasl_finish)        \
    X(gsasl_strerror)

static struct {
    pthread_once_t once;
    Gsasl *context; /* NULL if the library could not be loaded */
#define X(name) __typeof__(name) *(name);
    FUNCTIONS(X)
#undef X
} library = {.once = PTHREAD_ONCE_INIT};

struct sasl_user {
    const char *mechanism; /* a static string */
    char *name, *password;
    char *service, *host; /* host is NULL to use each server's own name */
    char *keytab;
};

struct sasl {
    Gsasl_session *session;
    char *name; /* the user name, for DIGEST-MD5 only */
    bool is_kerberos;
    struct kerberos kerberos;
    /* The SASL token: the server's challenge before sasl_step(), and the
     * client's response afterward. */
    struct buf token;
    bool last; /* the client has produced its final token */
    const char *reason;
};

static int validate_sasl_options(const struct corral_options *options,
                                 const char **mechanism)
{
    const char *given = options->sasl;

    if (given == NULL) {
        return options->sasl_user == NULL && options->sasl_password == NULL &&
                       options->sasl_service == NULL &&
                       options->sasl_keytab == NULL
                   ? CORRAL_OK
                   : reason_bad_arguments(
                         "SASL: the sasl_* options require the sasl option, "
                         "which selects the mechanism (DIGEST-MD5 or GSSAPI)");
    }
    if (strcasecmp(given, "DIGEST-MD5") == 0) {
        *mechanism = "DIGEST-MD5";
        return options->sasl_user != NULL && options->sasl_password != NULL
                   ? CORRAL_OK
                   : reason_bad_arguments("SASL: DIGEST-MD5 requires a user "
                                          "name and a password");
    }
    if (strcasecmp(given, "GSSAPI") == 0) {
        *mechanism = "GSSAPI";
        if (options->sasl_password != NULL) {
            return reason_bad_arguments(
                "SASL: GSSAPI requires a Kerberos ticket or sasl_keytab, and "
                "does not accept sasl_password");
        }
        if (options->sasl_keytab != NULL &&
            !kerberos_keytab_readable(options->sasl_keytab)) {
            return reason_bad_arguments("SASL: %s: %s", options->sasl_keytab,
                                        errno_text(errno));
        }
        return options->sasl_user == NULL || options->sasl_keytab != NULL
                   ? CORRAL_OK
                   : reason_bad_arguments(
                         "SASL: sasl_user requires sasl_keytab when the "
                         "mechanism is GSSAPI");
    }
    return reason_bad_arguments(
        "SASL: unsupported mechanism: expected DIGEST-MD5 or GSSAPI");
}

static void load_gsasl(void)
{
    static const struct library_function functions[] = {
#define X(name) {#name, &library.name, LIBRARY_LINKED(name)},
        FUNCTIONS(X)
#undef X
    };

    if (!library_load(LIBRARY, functions, ARRAY_SIZE(functions)) ||
        library.gsasl_init(&library.context) != GSASL_OK) {
        library.context = NULL;
    }
}

int sasl_user_create(const struct corral_options *options,
                     struct sasl_user **user)
{
    const char *mechanism = NULL;
    struct sasl_user *made;
    char *slash;
    int code = validate_sasl_options(options, &mechanism);

    *user = NULL;
    if (code != CORRAL_OK || mechanism == NULL) {
        return code;
    }
    CHECK(pthread_once(&library.once, load_gsasl) == 0);
    if (library.context == NULL) {
        (void)reason_bad_arguments("SASL: the required library " LIBRARY
                                   " cannot be loaded");
        return CORRAL_SYSTEM_ERROR;
    }
    made = MEM_NEW(struct sasl_user);
    made->mechanism = mechanism;
    made->name = mem_copy_text(options->sasl_user);
    made->password = mem_copy_text(options->sasl_password);
    made->keytab = mem_copy_text(options->sasl_keytab);
    made->service = mem_copy_text(
        options->sasl_service == NULL ? SERVICE : options->sasl_service);
    slash = strchr(made->service, '/');
    if (slash != NULL) {
        *slash = '\0';
        made->host = mem_copy_text(slash + 1);
    }
    *user = made;
    return CORRAL_OK;
}

const char *sasl_user_name(const struct sasl_user *user)
{
    return user->name != NULL ? user->name : "";
}

void sasl_user_destroy(struct sasl_user *user)
{
    if (user == NULL) {
        return;
    }
    if (user->password != NULL) {
        explicit_bzero(user->password, strlen(user->password));
    }
    mem_free(user->name);
    mem_free(user->password);
    mem_free(user->service);
    mem_free(user->host);
    mem_free(user->keytab);
    mem_free(user);
}

static void set_password(struct sasl *sasl, const struct sasl_user *user)
{
    struct buf name = {.len = 0};

    sasl->name = mem_copy_text(user->name);
    digest_md5_encode_for_hash(user->name, &name);
    (void)library.gsasl_property_set(sasl->session, GSASL_AUTHID,
                                     (const char *)name.data);
    (void)library.gsasl_property_set(sasl->session, GSASL_PASSWORD,
                                     user->password);
    buf_deinit(&name);
}

struct sasl *sasl_create(const struct sasl_user *user, const char *host)
{
    struct sasl *sasl = MEM_NEW(struct sasl);
    int code = library.gsasl_client_start(library.context, user->mechanism,
                                          &sasl->session);

    if (code != GSASL_OK) {
        sasl->session = NULL;
        sasl->reason = library.gsasl_strerror(code);
        return sasl;
    }
    sasl->is_kerberos = strcmp(user->mechanism, "GSSAPI") == 0;
    if (sasl->is_kerberos) {
        kerberos_init(&sasl->kerberos, user->name, user->keytab);
    } else {
        host = DIGEST_HOST;
        set_password(sasl, user);
    }
    (void)library.gsasl_property_set(sasl->session, GSASL_SERVICE,
                                     user->service);
    (void)library.gsasl_property_set(sasl->session, GSASL_HOSTNAME,
                                     user->host != NULL ? user->host : host);
    return sasl;
}

void sasl_destroy(struct sasl *sasl)
{
    if (sasl == NULL) {
        return;
    }
    if (sasl->session != NULL) {
        library.gsasl_finish(sasl->session);
    }
    kerberos_deinit(&sasl->kerberos);
    buf_wipe(&sasl->token);
    mem_free(sasl->name);
    mem_free(sasl);
}

/* Returns the error message for a failed SASL step. GNU SASL hides Kerberos
 * error details, so this function repeats the ticket request to get them. */
static const char *step_error_message(struct sasl *sasl, int code)
{
    const char *reason = NULL;

    if (code == GSASL_GSSAPI_INIT_SEC_CONTEXT_ERROR) {
        reason = kerberos_diagnose_ticket_error(
            &sasl->kerberos,
            library.gsasl_property_fast(sasl->session, GSASL_SERVICE),
            library.gsasl_property_fast(sasl->session, GSASL_HOSTNAME));
    }
    return reason != NULL ? reason : library.gsasl_strerror(code);
}

enum sasl_status sasl_step(struct sasl *sasl)
{
    struct slice token = buf_bytes(&sasl->token);
    char *ours = NULL;
    size_t len = 0;
    int code;

    if (sasl->reason != NULL) {
        return SASL_FAILED;
    }
    if (sasl->is_kerberos) {
        sasl->reason = kerberos_select_credentials(&sasl->kerberos);
        if (sasl->reason != NULL) {
            return SASL_FAILED;
        }
    } else if (token.len > 0 && !digest_md5_token_is_valid(token)) {
        sasl->reason = "the server's token is malformed";
        return SASL_FAILED;
    }
    code = library.gsasl_step(sasl->session, (const char *)token.ptr, token.len,
                              &ours, &len);
    if (code != GSASL_OK && code != GSASL_NEEDS_MORE) {
        sasl->reason = step_error_message(sasl, code);
        return SASL_FAILED;
    }
    buf_wipe(&sasl->token);
    if (sasl->is_kerberos) {
        buf_append(&sasl->token, slice_make(ours, len));
    } else {
        digest_md5_set_name(slice_make(ours, len), sasl->name, &sasl->token);
    }
    library.gsasl_free(ours);
    sasl->last = code == GSASL_OK;
    return sasl->last && len == 0 ? SASL_DONE : SASL_CONTINUE;
}

void sasl_encode_request(const struct sasl *sasl, int32_t xid, struct buf *out)
{
    struct client_request request = {.xid = xid, .op = ZK_OP_SASL};

    /* Java servers accept an empty token, but fail if the token is absent. */
    request.token.token =
        sasl->token.len == 0 ? SLICE_LITERAL("") : buf_bytes(&sasl->token);
    client_request_encode(&request, out);
}

enum sasl_status sasl_handle_reply(struct sasl *sasl, struct slice frame)
{
    struct arena *arena = arena_create(256);
    enum sasl_status status = SASL_FAILED;
    struct client_reply reply;

    if (client_reply_decode(frame, ZK_OP_SASL, arena, &reply) != 0) {
        status = SASL_MALFORMED;
    } else if (reply.code != ZK_OK) {
        sasl->reason = corral_code_text(reply.code);
    } else if (sasl->last) {
        status = SASL_DONE;
    } else if (reply.token.token.len == 0) {
        sasl->reason =
            "the server does not support SASL or this SASL mechanism";
    } else {
        buf_wipe(&sasl->token);
        buf_append(&sasl->token, reply.token.token);
        status = SASL_CONTINUE;
    }
    arena_destroy(arena);
    return status;
}

const char *sasl_error_message(const struct sasl *sasl)
{
    return sasl->reason;
}

/* ---- running a step as a blocking job ------------------------------------ */

/* The argument and result of a SASL step that runs on a background thread. */
struct sasl_step_job {
    struct sasl *sasl;
    enum sasl_status result;
};

static void run_sasl_step_job(struct blocking_job *job, void *arg)
{
    struct sasl_step_job *step = arg;

    (void)job;
    step->result = sasl_step(step->sasl);
}

static void free_sasl_step_job(void *arg)
{
    struct sasl_step_job *step = arg;

    sasl_destroy(step->sasl);
    mem_free(step);
}

struct blocking_work sasl_make_step_job(struct sasl *sasl)
{
    struct sasl_step_job *step = MEM_NEW(struct sasl_step_job);

    step->sasl = sasl;
    return (struct blocking_work){run_sasl_step_job, free_sasl_step_job, step};
}

enum sasl_status sasl_step_job_result(void *arg, struct sasl **sasl)
{
    struct sasl_step_job *step = arg;

    *sasl = step->sasl;
    step->sasl = NULL;
    return step->result;
}
