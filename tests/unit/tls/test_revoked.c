/* Tests the set operations on lists of revoked keys. */
#include <criterion/criterion.h>

#include "io/tls/revoked.h"

Test(tls_revoked, any_key_can_be_removed)
{
    enum { COUNT = 7 };

    for (unsigned removed = 0; removed <= COUNT; removed++) {
        struct tls_revoked list = {0}, wanted = {0};

        for (unsigned i = 0; i < COUNT; i++) {
            const struct tls_fingerprint key = {{(uint8_t)i}};

            (void)tls_revoked_add(&list, key);
            if (i != removed) {
                (void)tls_revoked_add(&wanted, key);
            }
        }
        tls_revoked_remove(&list, (struct tls_fingerprint){{(uint8_t)removed}});
        cr_expect(tls_revoked_equal(&list, &wanted));
        cr_expect_eq(list.checksum, wanted.checksum);
        tls_revoked_deinit(&list);
        tls_revoked_deinit(&wanted);
    }
}
