/* Encodes a redaction as the digest ID "redaction:KIND,ZXID,PATH". KIND is "n"
 * for one znode or "s" for a subtree, and ZXID has 16 hexadecimal digits. */
#include "proto/redaction.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/path.h"

#define PREFIX "redaction:"
enum { KIND_AT = sizeof(PREFIX) - 1, ZXID_AT = KIND_AT + 2 };
enum { PATH_AT = ZXID_AT + 16 + 1 };

const struct zk_acl redaction_parent_acl[REDACTION_PARENT_ACL_COUNT] = {
    {ZK_PERM_READ,
     {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}},
    {ZK_PERM_READ,
     {{(const uint8_t *)"super", 5}, {(const uint8_t *)"redactions", 10}}},
};

bool redaction_acl_is_genuine(const struct zk_acl *acl, size_t count)
{
    bool same = count >= REDACTION_PARENT_ACL_COUNT;

    for (size_t i = 0; same && i < REDACTION_PARENT_ACL_COUNT; i++) {
        const struct zk_acl *wanted = &redaction_parent_acl[i];

        same = acl[i].perms == wanted->perms &&
               slice_equal(acl[i].id.scheme, wanted->id.scheme) &&
               slice_equal(acl[i].id.id, wanted->id.id);
    }
    return same;
}

const struct zk_acl *redaction_encode(const struct redaction *redaction,
                                      struct arena *arena)
{
    struct zk_acl *acl = ARENA_NEW(arena, struct zk_acl, REDACTION_ACL_COUNT);
    size_t len = PATH_AT + redaction->path.len;
    char *id = ARENA_NEW(arena, char, len + 1);

    (void)snprintf(id, PATH_AT + 1, PREFIX "%c,%016" PRIx64 ",",
                   redaction->subtree ? 's' : 'n', redaction->zxid);
    memcpy(id + PATH_AT, redaction->path.ptr, redaction->path.len);
    memcpy(acl, redaction_parent_acl, sizeof(redaction_parent_acl));
    acl[REDACTION_PARENT_ACL_COUNT] = (struct zk_acl){
        ZK_PERM_READ, {SLICE_LITERAL("digest"), slice_make(id, len)}};
    return acl;
}

bool redaction_decode(const struct zk_acl *acl, size_t count,
                      struct redaction *redaction)
{
    char head[PATH_AT + 1] = {0};
    struct slice id;

    if (count != REDACTION_ACL_COUNT || !redaction_acl_is_genuine(acl, count)) {
        return false;
    }
    id = acl[REDACTION_PARENT_ACL_COUNT].id.id;
    if (id.len <= PATH_AT || !slice_starts_with(id, SLICE_LITERAL(PREFIX))) {
        return false;
    }
    memcpy(head, id.ptr, PATH_AT);
    *redaction = (struct redaction){.path = slice_after(id, PATH_AT),
                                    .subtree = head[KIND_AT] == 's',
                                    .zxid = strtoull(head + ZXID_AT, NULL, 16)};
    return path_is_valid(redaction->path);
}
