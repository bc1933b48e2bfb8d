/* Opens a session with the identity of an HTTP client, for a background
 * thread. */
#include "http/gateway/worker_client.h"

#include <string.h>

#include "base/mem.h"
#include "client-lib/client.h"

/* Connects to the server in this process. Runs on the client's thread. */
static int connect_in_process(void *arg)
{
    struct worker_client *worker = arg;
    const struct gateway_caller caller = {&worker->address,
                                          worker->certificate};
    int fd = -1;

    (void)pthread_mutex_lock(&worker->mutex);
    if (worker->ensemble != NULL) {
        fd = worker->ensemble->connect(worker->ensemble->arg, &caller);
    }
    (void)pthread_mutex_unlock(&worker->mutex);
    return fd;
}

int worker_client_open(struct worker_client *worker,
                       const struct api_session *session, int timeout_ms)
{
    const struct ensemble *ensemble = session->ensemble;
    const char *user = (const char *)session->user.data;
    struct corral_options options = api_session_options(ensemble);
    const struct drive_hooks hooks = {
        .connect = ensemble->connect != NULL ? connect_in_process : NULL,
        .connect_arg = worker};
    int code;

    *worker = (struct worker_client){
        .chroot = mem_copy_text(session->client->chroot),
        .has_credentials = user != NULL,
        .address = session->address,
        .certificate = session->certificate == NULL
                           ? NULL
                           : mem_copy_text(session->certificate),
        .ensemble = ensemble};
    (void)pthread_mutex_init(&worker->mutex, NULL);
    options.timeout_ms = timeout_ms;
    if (session->by_sasl && user != NULL) {
        options.sasl = "DIGEST-MD5";
        options.sasl_user = user;
        options.sasl_password = user + strlen(user) + 1;
    }
    code = client_open_with_hooks(&options, &hooks, &worker->client);
    if (code == CORRAL_OK && user != NULL && !session->by_sasl) {
        code = corral_add_auth(worker->client, "digest", user,
                               session->user.len - 1, NULL, NULL);
    }
    return code;
}

void worker_client_detach(struct worker_client *worker)
{
    (void)pthread_mutex_lock(&worker->mutex);
    worker->ensemble = NULL;
    (void)pthread_mutex_unlock(&worker->mutex);
}

void worker_client_close(struct worker_client *worker)
{
    corral_close(worker->client);
    worker->client = NULL;
}

void worker_client_deinit(struct worker_client *worker)
{
    worker_client_close(worker);
    (void)pthread_mutex_destroy(&worker->mutex);
    mem_free(worker->chroot);
    mem_free(worker->certificate);
}
