/* A client of corral.h that connects by TLS and SASL, driven by a thread of its
 * own or by an event_base: says who it is, and whether a megabyte comes back.
 *
 * Usage: access-client thread|base HOSTS CA CERT KEY [USER PASSWORD] */
#include <corral/corral.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SIZE = 1000000 };

struct run {
    struct corral *client;
    struct event_base *base; /* NULL: the client has a thread */
    int left;                /* requests without an answer */
    char *data;
    int failed;
};

static void done(void *arg, const struct corral_result *result)
{
    struct run *run = arg;

    if (result->code != CORRAL_OK) {
        run->failed = 1;
        printf("%s\n", corral_code_name(result->code));
    }
    for (size_t i = 0; i < result->acl_count; i++) {
        printf("%s:%s\n", result->acl[i].scheme, result->acl[i].id);
    }
    if (result->data != NULL) {
        printf("%s\n", result->data_len == SIZE &&
                               memcmp(result->data, run->data, SIZE) == 0
                           ? "the same"
                           : "other data");
    }
    if (--run->left == 0 && run->base != NULL) {
        corral_close_notify(run->client, NULL, NULL);
    }
}

int main(int argc, char **argv)
{
    struct run run = {.left = 3};
    struct corral_options options = {.tls = CORRAL_TLS_ON};

    if (argc < 6 || (run.data = malloc(SIZE)) == NULL) {
        return 2;
    }
    options.hosts = argv[2];
    options.tls_ca = argv[3];
    options.tls_cert = argv[4];
    options.tls_key = argv[5];
    if (argc > 7) {
        options.sasl = "DIGEST-MD5";
        options.sasl_user = argv[6];
        options.sasl_password = argv[7];
    }
    if (strcmp(argv[1], "base") == 0) {
        options.base = run.base = event_base_new();
    }
    for (size_t i = 0; i < SIZE; i++) {
        run.data[i] = (char)(i * 7 % 251);
    }
    if (corral_open(&options, &run.client) != CORRAL_OK) {
        printf("%s\n", corral_reason());
        return 1;
    }
    corral_whoami(run.client, done, &run);
    corral_set(run.client, "/access", run.data, SIZE, -1, done, &run);
    corral_get(run.client, "/access", NULL, done, &run);
    if (run.base != NULL) {
        event_base_dispatch(run.base);
        event_base_free(run.base);
    } else {
        corral_sync_wait(run.client, "/"); /* is answered behind the others */
        corral_close(run.client);
    }
    free(run.data);
    return run.failed;
}
