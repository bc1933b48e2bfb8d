/* Tests programs that were compiled with smaller or larger option structs than
 * the library's. */
#include <criterion/criterion.h>

#include <corral/recipes.h>

#include "client-lib/client.h"
#include "client-lib/sized.h"
#include "tests/unit/client/fake.h"

/* Simulates an older program, in which unrelated data follows the struct. */
static void cut(void *options, size_t known, size_t size)
{
    memset((char *)options + known, 0xa5, size - known);
}

Test(client_struct_size, open_accepts_an_older_and_smaller_options_struct)
{
    size_t known = SIZED_UNTIL(struct corral_options, request_size_max);
    struct corral_options options = {
        .hosts = "127.0.0.1:1", .timeout_ms = 4321, .request_size_max = 77};
    struct corral *client;

    cut(&options, known, sizeof(options));
    cr_assert_eq(corral_open_sized(&options, &client, known), CORRAL_OK);
    cr_assert_eq(client->options.timeout_ms, 4321);
    cr_assert_eq(client->options.request_size_max, 77);
    cr_assert_null(client->options.log);
    cr_assert_eq(client->options.log_level, CORRAL_LOG_WARN);
    corral_close(client);
}

Test(client_struct_size, create_accepts_an_older_and_smaller_options_struct)
{
    size_t known = SIZED_UNTIL(struct corral_create_options, ttl_ms);
    struct corral_create_options options = {.kind = CORRAL_TTL, .ttl_ms = 9};
    struct call call = {.count = 0};
    struct client_request request;
    struct fake fake;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    cut(&options, known, sizeof(options));
    cr_assert_eq(corral_create_sized(fake.client, "/n", "", 0, &options,
                                     call_done, &call, known),
                 CORRAL_OK);
    request = fake_expect(&fake, ZK_OP_CREATE_TTL);
    cr_assert_eq(request.create.ttl, 9);
    cr_assert_eq(request.create.acl_count, 1);
    fake_code(&fake, request.xid, ZK_NODE_EXISTS);
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_NODE_EXISTS);
    fake_finish(&fake);
}

Test(client_struct_size, multi_uses_the_callers_struct_size_as_the_array_stride)
{
    /* This would be the struct's size if create ended with ttl_ms. */
    size_t known = SIZED_UNTIL(struct corral_op, create.ttl_ms);
    static const char *const paths[] = {"/a", "/b", "/c"};
    _Alignas(struct corral_op) char ops[3 * sizeof(struct corral_op)];
    struct call call = {.count = 0};
    struct client_request request;
    struct fake fake;

    memset(ops, 0xa5, sizeof(ops));
    for (size_t i = 0; i < 3; i++) {
        struct corral_op op = {.type = CORRAL_OP_CREATE, .path = paths[i]};

        memcpy(ops + i * known, &op, known);
    }
    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_multi_sized(fake.client,
                                    (struct corral_op *)(void *)ops, 3,
                                    call_done, &call, known),
                 CORRAL_OK);
    request = fake_expect(&fake, ZK_OP_MULTI);
    cr_assert_eq(request.multi.count, 3);
    for (size_t i = 0; i < 3; i++) {
        const struct client_request *op = &request.multi.ops[i];

        cr_assert(slice_equal_text(op->create.path, paths[i]));
        cr_assert_eq(op->create.acl_count, 1);
    }
    fake_finish(&fake);
    call_was(&call, CORRAL_CLOSING);
}

/* Options of a later release. */
struct later {
    union {
        struct corral_options open;
        struct corral_create_options create;
        struct corral_op op;
        struct corral_claim_options claim;
        struct corral_partition_options partition;
    };
    int more[4];
};

static void nobody(void *arg, enum corral_share_change change, int share)
{
    (void)arg;
    (void)change;
    (void)share;
}

static int try(struct corral *client, int which, const struct later *later,
               size_t size)
{
    size_t length = size + sizeof(later->more);
    _Alignas(struct later) char bytes[sizeof(struct later)];
    struct corral *opened;
    struct corral_partition *partition;
    struct corral_claim *claim;
    int code;

    memcpy(bytes, later, size);
    memcpy(bytes + size, later->more, sizeof(later->more));
    switch (which) {
        case 0:
            code = corral_open_sized((void *)bytes, &opened, length);
            corral_close(opened);
            return code;
        case 1:
            return corral_create_sized(client, "/n", "", 0, (void *)bytes, NULL,
                                       NULL, length);
        case 2:
            return corral_multi_sized(client, (void *)bytes, 1, NULL, NULL,
                                      length);
        case 3:
            code = corral_partition_join_sized(client, "/n", (void *)bytes,
                                               &partition, length);
            corral_partition_leave(partition);
            return code;
        default:
            code = corral_claim_create_sized(client, "/n", (void *)bytes,
                                             &claim, length);
            corral_claim_destroy(claim);
            return code;
    }
}

Test(client_struct_size,
     newer_options_struct_is_accepted_only_if_unknown_fields_are_zero)
{
    static const size_t sizes[] = {
        sizeof(struct corral_options), sizeof(struct corral_create_options),
        sizeof(struct corral_op), sizeof(struct corral_partition_options),
        sizeof(struct corral_claim_options)};
    struct corral_options options = {.hosts = "127.0.0.1:1"};
    struct corral *client;

    cr_assert_eq(corral_open(&options, &client), CORRAL_OK);
    for (int i = 0; i < 5; i++) {
        struct later later = {.more = {0}};

        if (i == 0) {
            later.open.hosts = "127.0.0.1:1";
        } else if (i == 2) {
            later.op.path = "/n";
        } else if (i == 3) {
            later.partition.count = 1;
            later.partition.changed = nobody;
        }
        cr_assert_eq(try(client, i, &later, sizes[i]), CORRAL_OK);
        later.more[3] = 1;
        cr_assert_eq(try(client, i, &later, sizes[i]), CORRAL_BAD_ARGUMENTS);
    }
    corral_close(client);
}
