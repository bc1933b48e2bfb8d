/* Corral's side of the client benchmark, over libcorral. */
#include "client_side.h"

#include <corral/corral.h>

const char *const side_name = "corral";
static struct corral *client;

bool side_open(const char *hosts, size_t outstanding)
{
    struct corral_options options = {.hosts = hosts,
                                     .timeout_ms = 40000,
                                     .outstanding_max = outstanding,
                                     .outstanding_bytes_max = SIZE_MAX / 2};
    return corral_open(&options, &client) == CORRAL_OK &&
           corral_connect_wait(client, 20000) == CORRAL_OK;
}

void side_close(void)
{
    corral_close(client);
}

bool side_create(const char *path, const void *data, size_t len)
{
    int code = corral_create_wait(client, path, data, len, NULL, NULL);
    return code == CORRAL_OK || code == CORRAL_NODE_EXISTS;
}

static void done(void *arg, const struct corral_result *result)
{
    (void)arg;
    load_done(result->code, result->data_len);
}

bool side_get(const char *path)
{
    return corral_get(client, path, NULL, done, NULL) == CORRAL_OK;
}

bool side_set(const char *path, const void *data, size_t len)
{
    return corral_set(client, path, data, len, -1, done, NULL) == CORRAL_OK;
}
