/* Decodes ACLs from Apache ZooKeeper's jute records. */
#include "proto/apache/acl.h"

/* Minimum encoded size of an ACL entry: the permissions and two string
 * lengths. */
enum { ACL_SIZE_MIN = 12 };

const struct zk_acl apache_open_acl[1] = {
    {ZK_PERM_ALL,
     {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}},
};

void apache_read_acl(struct jute_reader *reader, struct arena *arena,
                     const struct zk_acl **acl, size_t *count)
{
    int32_t n = jute_read_count(reader, ACL_SIZE_MIN);
    struct zk_acl *list;

    if (n == JUTE_NULL) {
        *acl = apache_open_acl;
        *count = 1;
        return;
    }
    list = ARENA_NEW(arena, struct zk_acl, (size_t)n);
    for (int32_t i = 0; i < n; i++) {
        list[i].perms = jute_read_int(reader);
        list[i].id.scheme = jute_read_bytes(reader);
        list[i].id.id = jute_read_bytes(reader);
    }
    *acl = list;
    *count = (size_t)n;
}
