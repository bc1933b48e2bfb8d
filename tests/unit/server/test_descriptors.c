/* Tests that connections cannot use up the store's file descriptors. */
#include <criterion/criterion.h>
#include <sys/resource.h>

#include "server/config/config.h"
#include "server/config/descriptors.h"

/* Returns the descriptor budgets of a process with this limit, and stores their
 * sum in *all. */
static struct descriptors share(const struct config *config, rlim_t limit,
                                size_t *all)
{
    struct rlimit files;
    struct descriptors shares;

    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    if (limit > files.rlim_max) {
        cr_skip_test("the machine's own limit is lower");
    }
    files.rlim_cur = limit;
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
    shares = descriptors_get_limits(config, config->ensemble);
    *all = shares.clients + shares.http + shares.metrics +
           3 * shares.http_sessions;
    return shares;
}

Test(descriptors, descriptors_are_reserved_for_the_store)
{
    static const rlim_t limits[] = {64, 128, 400, 1024, 4096, 20000};
    struct config config = {.admin = {.enabled = true, .metrics_port = 7000}};

    for (size_t i = 0; i < sizeof(limits) / sizeof(*limits); i++) {
        for (int more = 0; more < 2; more++) {
            struct descriptors shares;
            size_t all, own = limits[i] / 2 < 224 ? limits[i] / 2 : 224;

            config.ensemble = more != 0;
            config.client_threads = more != 0 ? 4 : 0;
            shares = share(&config, limits[i], &all);
            cr_expect_leq(all, limits[i] - own, "%zu", (size_t)limits[i]);
            cr_expect_gt(shares.clients, all / 2);
            cr_expect_gt(shares.http, 0);
            cr_expect_gt(shares.metrics, 0);
            cr_expect_gt(shares.http_sessions, 0);
        }
    }
}

Test(descriptors,
     client_connections_get_the_descriptors_that_http_does_not_need)
{
    struct config config = {0};
    size_t all;

    cr_expect_gt(share(&config, 1024, &all).clients, 780);
    config.admin.enabled = true;
    cr_expect_eq(share(&config, 20000, &all).http, 1000);
    cr_expect_eq(share(&config, 20000, &all).deleted_files, 128);
    cr_expect_leq(all, 20000 - 224 - 128);
    config.conns_max = 7;
    cr_expect_eq(share(&config, 20000, &all).clients, 7);
}
