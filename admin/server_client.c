/* Opens short-lived sessions for administrative queries. */
#include "admin/server_client.h"

#include <stdio.h>
#include <string.h>

#include "admin/operator_link.h"
#include "base/array_size.h"
#include "base/mem.h"

#define SESSION_MS 10000

void server_access_copy_init(struct owned_access *own,
                             const struct corral_options *options,
                             int timeout_ms)
{
    struct corral_options *client = &own->access.client;
    const char **const texts[] = {
        &client->hosts,       &client->tls_ca,        &client->tls_cert,
        &client->tls_key,     &client->tls_password,  &client->sasl,
        &client->sasl_user,   &client->sasl_password, &client->sasl_service,
        &client->sasl_keytab,
    };

    _Static_assert(ARRAY_SIZE(texts) == ARRAY_SIZE(own->texts),
                   "every string option needs a slot for its copy");
    *own = (struct owned_access){
        .access = {.client = *options, .timeout_ms = timeout_ms}};
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        if (*texts[i] != NULL) {
            own->texts[i] = mem_copy_text(*texts[i]);
            *texts[i] = own->texts[i];
        }
    }
}

void server_access_copy_deinit(struct owned_access *own)
{
    for (size_t i = 0; i < ARRAY_SIZE(own->texts); i++) {
        mem_free(own->texts[i]);
    }
}

/* Log callback that saves the client's most recent warning as the explanation
 * of a failure. Only the text before the first semicolon is kept. */
static void save_last_warning(void *arg, enum corral_log_level level,
                              const char *line)
{
    struct server_client *opened = arg;

    (void)level;
    (void)snprintf(opened->why, sizeof(opened->why), "%.*s",
                   (int)strcspn(line, ";"), line);
}

void server_client_open(const struct server_access *access, const char *hosts,
                        struct server_client *opened)
{
    struct corral_options options = access->client;
    const char *refusal = access->refusal == NULL
                              ? NULL
                              : access->refusal(access->refusal_arg, hosts);
    struct buf upgraded = {0};

    *opened = (struct server_client){0};
    if (refusal != NULL) {
        opened->code = CORRAL_BAD_ARGUMENTS;
        save_last_warning(opened, CORRAL_LOG_ERROR, refusal);
        return;
    }
    options.hosts = hosts;
    options.timeout_ms = SESSION_MS;
    options.base = NULL;
    options.listener = NULL;
    options.read_only = true;
    options.log = save_last_warning;
    options.log_arg = opened;
    if (access->upgrade != NULL && strcmp(hosts, access->client.hosts) != 0) {
        opened->code = tls_upgrade_apply(access->upgrade, &options, &upgraded);
    }
    if (opened->code == CORRAL_OK) {
        opened->code = operator_link_open_client(
            access->operator_link, &options, (struct failure_observer){0},
            &opened->client);
    }
    buf_deinit(&upgraded);
    if (opened->code != CORRAL_OK) {
        opened->client = NULL;
        save_last_warning(opened, CORRAL_LOG_ERROR, corral_reason());
        return;
    }
    for (size_t i = 0; i < access->logins_count; i++) {
        const struct server_login *login = &access->logins[i];

        /* The result can be ignored, because an authentication failure closes
         * the session and the next call reports it. */
        (void)corral_add_auth(opened->client, login->scheme, login->credentials,
                              strlen(login->credentials), NULL, NULL);
    }
    opened->code = corral_connect_wait(opened->client, access->timeout_ms);
}

void server_client_close(struct server_client *opened)
{
    corral_close(opened->client);
    opened->client = NULL;
}
