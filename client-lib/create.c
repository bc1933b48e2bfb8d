/* Creates, configures and frees clients. */
#include <errno.h>
#include <sched.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/auth/sasl.h"
#include "client-lib/auth/secure.h"
#include "client-lib/client.h"
#include "client-lib/reason.h"
#include "client-lib/result.h"
#include "client-lib/wait.h"
#include "client-lib/watches.h"

#define TIMEOUT_DEFAULT_MS 10000
#define OUTSTANDING_DEFAULT 1000000
#define OUTSTANDING_BYTES_DEFAULT ((size_t)256 << 20)
#define REPLY_SIZE_DEFAULT ((uint32_t)64 << 20)

static void close_fds(struct corral *client)
{
    if (client->wake.fd >= 0) {
        (void)close(client->wake.fd);
    }
    if (client->sleep.fd >= 0) {
        (void)close(client->sleep.fd);
    }
}

static int init_fds_and_locks(struct corral *client)
{
    client->wake.fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    client->sleep.fd =
        timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    if (client->wake.fd < 0 || client->sleep.fd < 0) {
        (void)reason_bad_arguments("cannot create a file descriptor: %s",
                                   errno_text(errno));
        client_log(client, CORRAL_LOG_ERROR, "%s", corral_reason());
        close_fds(client);
        return CORRAL_SYSTEM_ERROR;
    }
    CHECK(pthread_mutex_init(&client->lock, NULL) == 0);
    CHECK(portable_cond_init_monotonic(&client->changed) == 0);
    list_init(&client->posts);
    list_init(&client->lost_locks);
    list_init(&client->ordered.running);
    list_init(&client->ordered.waiting);
    list_init(&client->listeners.all);
    client->state = CORRAL_STATE_CONNECTING;
    client->timeout_ms = client->options.timeout_ms;
    return CORRAL_OK;
}

static void set_options(struct corral *client,
                        const struct corral_options *options)
{
    struct corral_options *mine = &client->options;

    *mine = *options;
    mine->hosts = NULL;
    mine->base = NULL;
    mine->resume = NULL;
    mine->tls_ca = mine->tls_cert = mine->tls_key = mine->tls_password = NULL;
    mine->sasl = mine->sasl_user = mine->sasl_password = NULL;
    mine->sasl_service = mine->sasl_keytab = NULL;
    mine->state_file = mine->helper = NULL;
    mine->default_acl = NULL;
    if (mine->timeout_ms <= 0) {
        mine->timeout_ms = TIMEOUT_DEFAULT_MS;
    }
    if (mine->outstanding_max == 0) {
        mine->outstanding_max = OUTSTANDING_DEFAULT;
    }
    if (mine->outstanding_bytes_max == 0) {
        mine->outstanding_bytes_max = OUTSTANDING_BYTES_DEFAULT;
    }
    client->multi_read_reply_max = mine->reply_size_max;
    if (mine->reply_size_max == 0) {
        client->multi_read_reply_max = ZK_MULTI_READ_REPLY_MAX;
        mine->reply_size_max = REPLY_SIZE_DEFAULT;
    }
    if (mine->request_size_max == 0) {
        mine->request_size_max = CLIENT_REQUEST_SIZE;
    }
    /* Cap the limit, because the protocol's lengths are signed 32-bit integers
     * and their sums must not overflow. */
    if (mine->request_size_max > INT32_MAX / 2) {
        mine->request_size_max = INT32_MAX / 2;
    }
    if (mine->log_level == 0) {
        mine->log_level = CORRAL_LOG_WARN;
    }
}

static uint64_t random_seed(void)
{
    uint64_t number = 0;

    if (getrandom(&number, sizeof(number), GRND_NONBLOCK) !=
        (ssize_t)sizeof(number)) {
        number = (uint64_t)clock_monotonic_us() ^ (uint64_t)getpid() << 40;
    }
    return number;
}

static int init_session_cleanup(struct corral *client,
                                const struct corral_options *options)
{
    struct buf warning = {0};
    int code = guarded_init(&client->guarded, options, &warning);

    if (warning.len > 0) {
        client_log(client, CORRAL_LOG_WARN, "%s", buf_text(&warning));
    }
    buf_deinit(&warning);
    return code;
}

static int check_default_acl(const struct corral_acl_list *acl)
{
    if (acl == NULL) {
        return CORRAL_OK;
    }
    if (acl->count == 0 || acl->items == NULL) {
        return reason_bad_arguments(
            "invalid default_acl: the ACL has no entries");
    }
    for (size_t i = 0; i < acl->count; i++) {
        if (acl->items[i].scheme == NULL || acl->items[i].id == NULL) {
            return reason_bad_arguments("invalid default_acl: the scheme and "
                                        "id of an entry must not be NULL");
        }
    }
    return CORRAL_OK;
}

struct corral_acl_list client_default_acl(const struct corral *client)
{
    const struct corral_result *copy = client->default_acl;

    return copy == NULL ? corral_acl_open
                        : (struct corral_acl_list){copy->acl, copy->acl_count};
}

int client_create(const struct corral_options *options, enum driver driver,
                  struct corral **client)
{
    struct corral *made = MEM_NEW(struct corral);
    struct secure *secure = NULL;
    struct sasl_user *user = NULL;
    struct hosts *hosts = NULL;
    const char *reason = "no servers specified";
    int code;

    *client = NULL;
    set_options(made, options);
    made->driver = driver;
    if (driver == DRIVER_THREAD) {
        made->stamp = process_stamp();
    }
    made->wake.fd = -1;
    if (options->timeout_ms < 0) {
        mem_free(made);
        return reason_bad_arguments(
            "invalid session timeout %d: expected a positive "
            "number of milliseconds, or 0 for the default",
            options->timeout_ms);
    }
    if (options->hosts == NULL ||
        hosts_create(options->hosts, &hosts, &reason) != 0) {
        client_log(made, CORRAL_LOG_ERROR, "invalid connection string: %s",
                   reason);
        mem_free(made);
        return reason_bad_arguments("%s", reason);
    }
    code = check_default_acl(options->default_acl);
    if (code == CORRAL_OK) {
        code = secure_create(options, &secure);
        code = code == CORRAL_OK ? sasl_user_create(options, &user) : code;
        if (code != CORRAL_OK) {
            reason_set_cause(REASON_SECURITY_OPTIONS);
        }
    }
    if (code == CORRAL_OK) {
        code = init_session_cleanup(made, options);
    }
    if (code != CORRAL_OK) {
        client_log(made, CORRAL_LOG_ERROR, "%s", corral_reason());
    } else {
        code = init_fds_and_locks(made);
    }
    if (code != CORRAL_OK) {
        guarded_deinit(&made->guarded);
        secure_release(secure);
        sasl_user_destroy(user);
        hosts_destroy(hosts);
        mem_free(made);
        return code;
    }
    if (options->default_acl != NULL) {
        made->default_acl = result_copy(
            &(struct corral_result){.acl = options->default_acl->items,
                                    .acl_count = options->default_acl->count});
    }
    made->chroot_len = hosts_chroot(hosts).len;
    made->chroot = mem_zalloc(made->chroot_len + 1);
    if (made->chroot_len > 0) {
        memcpy(made->chroot, hosts_chroot(hosts).ptr, made->chroot_len);
    }
    list_init(&made->work.due);
    conn_init(made, hosts, random_seed());
    made->conn.secure = secure;
    made->conn.user = user;
    made->conn.uses_tickets = user != NULL && options->sasl_password == NULL &&
                              options->sasl_keytab == NULL;
    made->conn.resumption.disabled = options->no_replay != 0;
    /* Start at a random xid, so that the replayed results of another client of
     * the same session do not match this client's requests. */
    made->asked.next_xid =
        RESUME_LARGE_XID + (int32_t)(random_seed() % (RESUME_LARGE_XID / 2));
    if (options->resume != NULL) {
        made->session = *options->resume;
        made->conn.session.seen_writable = made->session.id != 0;
        made->conn.session.begun = made->conn.session.seen_writable;
        made->conn.session.may_own_ephemerals = made->session.id != 0;
    }
    *client = made;
    return CORRAL_OK;
}

void client_destroy(struct corral *client)
{
    /* An interrupted thread can close the client before corral_interrupt() has
     * returned. */
    while (atomic_load(&client->interrupters) > 0) {
        (void)sched_yield();
    }
    if (!client->closed) {
        client_finish_shutdown(client);
    }
    if (client->close.ending == ENDING_LEAVE) {
        guarded_remove_session(&client->guarded);
    }
    guarded_deinit(&client->guarded);
    conn_deinit(&client->conn);
    if (client->recipes.close != NULL) {
        client->recipes.close(client->recipes.context);
    }
    hosts_destroy(client->new_hosts);
    buf_deinit(&client->inbox.bytes);
    buf_deinit(&client->work.taken.bytes);
    mem_free(client->inbox.items);
    mem_free(client->work.taken.items);
    mem_free(client->work.timers.items);
    while (!list_empty(&client->listeners.all)) {
        struct list *first = client->listeners.all.next;

        list_remove(first);
        mem_free(LIST_ENTRY(first, struct corral_listener, link));
    }
    (void)pthread_cond_destroy(&client->changed);
    (void)pthread_mutex_destroy(&client->lock);
    close_fds(client);
    explicit_bzero(&client->session, sizeof(client->session));
    corral_result_free(client->default_acl);
    mem_free(client->chroot);
    mem_free(client);
}

static int set_hosts(struct corral *client, const char *text)
{
    struct hosts *hosts, *old;
    const char *reason = "no servers specified";

    if (text == NULL || hosts_create(text, &hosts, &reason) != 0) {
        return reason_bad_arguments("%s", reason);
    }
    if (!slice_equal_text(hosts_chroot(hosts), client->chroot)) {
        hosts_destroy(hosts);
        return reason_bad_arguments(
            "the chroot of an open client cannot be changed");
    }
    helper_send(client->guarded.helper, HELPER_HOSTS, slice_from_text(text));
    (void)pthread_mutex_lock(&client->lock);
    old = client->new_hosts;
    client->new_hosts = hosts;
    client_wake_locked(client);
    (void)pthread_mutex_unlock(&client->lock);
    hosts_destroy(old);
    return CORRAL_OK;
}

int corral_set_hosts(struct corral *client, const char *hosts)
{
    int code = client_check_usable(client);

    if (code == CORRAL_OK) {
        thread_cancel_disable();
        code = set_hosts(client, hosts);
        thread_cancel_restore();
    }
    return code;
}
