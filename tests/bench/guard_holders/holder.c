/* Holds the lock PATH with libcorral. For tests/bench/guard.py: see holders.py.
 *
 * Usage: holder [HELPER] PATH */
#include <corral/recipes.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_MS = 30000, MEGABYTE = 1 << 20 };

static void *volatile taken; /* so that the compiler keeps the allocation */

int main(int argc, char **argv)
{
    const struct corral_options options = {.hosts = getenv("CORRAL_SERVERS"),
                                           .timeout_ms = TIMEOUT_MS,
                                           .helper = argc > 2 ? argv[1] : NULL};
    const struct corral_claim_options kind = {.kind = CORRAL_LOCK};
    struct corral *client;
    struct corral_claim *lock;

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc < 2 || corral_open(&options, &client) != CORRAL_OK ||
        corral_connect_wait(client, TIMEOUT_MS) != CORRAL_OK ||
        corral_claim_create(client, argv[argc - 1], &kind, &lock) !=
            CORRAL_OK ||
        corral_claim_acquire_wait(lock, TIMEOUT_MS) != CORRAL_OK) {
        return 1;
    }
    puts("held");
    if (getchar() == EOF) {
        return 0;
    }
    while ((taken = malloc(MEGABYTE)) != NULL) {
        memset(taken, 1, MEGABYTE);
    }
    return 1;
}
