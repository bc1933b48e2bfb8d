/* Nodes: made, read, changed, deleted; their children, acls; several at once.
 */
#include "every.h"

#include <string.h>

static void create(zhandle_t *zh, const char *path, int mode, int room)
{
    char text[100] = "untouched";
    int rc =
        zoo_create(zh, path, "v", 1, &ZOO_OPEN_ACL_UNSAFE, mode, text, room);

    say("create %s mode %d room %d: %s \"%s\"", path, mode, room, code_text(rc),
        text);
}

static void get(zhandle_t *zh, const char *path, int room)
{
    char text[100] = "untouched";
    struct Stat stat;
    int len = room;
    int rc = zoo_get(zh, path, 0, text, &len, &stat);

    say("get %s room %d: %s length %d \"%.*s\"", path, room, code_text(rc), len,
        len < 0 ? 0 : len, text);
    if (rc == ZOK) {
        say("  %s", stat_text(&stat));
    }
}

static void creates(zhandle_t *zh)
{
    static const char *const bad[] = {"",          "/",          "every",
                                      "/every/",   "/every//a",  "/every/./a",
                                      "/every/..", "/every/a\n", "//every"};

    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        say("bad path %zu: %s", i,
            code_text(zoo_create(zh, bad[i], "", 0, &ZOO_OPEN_ACL_UNSAFE, 0,
                                 NULL, 0)));
    }
    say_code("NULL path",
             zoo_create(zh, NULL, "", 0, &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0));
    create(zh, "/every/plain", ZOO_PERSISTENT, 100);
    create(zh, "/every/plain", ZOO_PERSISTENT, 100);
    create(zh, "/every/no/parent", ZOO_PERSISTENT, 100);
    create(zh, "/every/short", ZOO_PERSISTENT, 5);
    create(zh, "/every/one", ZOO_PERSISTENT, 1);
    create(zh, "/every/none", ZOO_PERSISTENT, 0);
    create(zh, "/every/eph", ZOO_EPHEMERAL, 100);
    create(zh, "/every/eph/child", ZOO_PERSISTENT, 100);
    create(zh, "/every/seq-", ZOO_PERSISTENT_SEQUENTIAL, 100);
    create(zh, "/every/seq-", ZOO_SEQUENCE, 100);
    create(zh, "/every/eseq-", ZOO_EPHEMERAL_SEQUENTIAL, 100);
    create(zh, "/every/eseq-", ZOO_EPHEMERAL | ZOO_SEQUENCE, 15);
    create(zh, "/every/", ZOO_PERSISTENT_SEQUENTIAL, 100);
    create(zh, "/every/container", ZOO_CONTAINER, 100);
    create(zh, "/every/mode-7", 7, 100);
    create(zh, "/every/ttl-without", ZOO_PERSISTENT_WITH_TTL, 100);
}

static void creates_more(zhandle_t *zh)
{
    struct Stat stat;
    char text[100] = "";
    int rc;

    say_code("no data", zoo_create(zh, "/every/null", NULL, -1,
                                   &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0));
    say_code("empty data", zoo_create(zh, "/every/void", "", 0,
                                      &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0));
    say_code("NULL of length 0", zoo_create(zh, "/every/null0", NULL, 0,
                                            &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0));
    rc = zoo_create2(zh, "/every/two", "22", 2, &ZOO_OPEN_ACL_UNSAFE,
                     ZOO_EPHEMERAL, text, sizeof(text), &stat);
    say_stat("create2", rc, &stat);
    say("  %s", text);
    rc = zoo_create2(zh, "/every/two", "22", 2, &ZOO_OPEN_ACL_UNSAFE, 0, text,
                     sizeof(text), NULL);
    say_code("create2 again", rc);
    say_code("ttl",
             zoo_create_ttl(zh, "/every/ttl", "", 0, &ZOO_OPEN_ACL_UNSAFE,
                            ZOO_PERSISTENT_WITH_TTL, 50000, text, 100));
    rc = zoo_create2_ttl(zh, "/every/ttl-", "", 0, &ZOO_OPEN_ACL_UNSAFE,
                         ZOO_PERSISTENT_SEQUENTIAL_WITH_TTL, 50000, text, 100,
                         &stat);
    say_stat("ttl2", rc, &stat);
    say_code("ttl of plain",
             zoo_create_ttl(zh, "/every/ttl2", "", 0, &ZOO_OPEN_ACL_UNSAFE, 0,
                            50000, text, 100));
    say_code("ttl 0",
             zoo_create_ttl(zh, "/every/ttl2", "", 0, &ZOO_OPEN_ACL_UNSAFE,
                            ZOO_PERSISTENT_WITH_TTL, 0, text, 100));
    say_code("ttl large",
             zoo_create_ttl(zh, "/every/ttl2", "", 0, &ZOO_OPEN_ACL_UNSAFE,
                            ZOO_PERSISTENT_WITH_TTL, 1LL << 40, text, 100));
    say_code("ttl largest",
             zoo_create_ttl(zh, "/every/missing/ttl", "", 0,
                            &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT_WITH_TTL,
                            (1LL << 40) - 1, text, 100));
}

static void reads(zhandle_t *zh)
{
    struct Stat stat;
    int len = 10;

    get(zh, "/every/plain", 100);
    get(zh, "/every/plain", 1);
    get(zh, "/every/plain", 0);
    get(zh, "/every/null", 100);
    get(zh, "/every/void", 100);
    get(zh, "/every/null0", 100);
    get(zh, "/every/absent", 100);
    get(zh, "/every/eph", 100);
    get(zh, "/every/container", 100);
    say_code("get into NULL of 0",
             (len = 0, zoo_get(zh, "/every/plain", 0, NULL, &len, NULL)));
    say_code("get without a length",
             zoo_get(zh, "/every/plain", 0, NULL, NULL, NULL));
    say_stat("exists", zoo_exists(zh, "/every/plain", 0, &stat), &stat);
    say_code("exists without stat", zoo_exists(zh, "/every/plain", 0, NULL));
    say_stat("exists not", zoo_exists(zh, "/every/absent", 0, &stat), &stat);
    say_stat("exists /", zoo_exists(zh, "/", 0, &stat), NULL);
}

static void changes(zhandle_t *zh)
{
    struct Stat stat;

    say_code("set", zoo_set(zh, "/every/plain", "abcdef", 6, -1));
    get(zh, "/every/plain", 100);
    get(zh, "/every/plain", 4);
    say_code("set version 0", zoo_set(zh, "/every/plain", "x", 1, 0));
    say_code("set version 1", zoo_set(zh, "/every/plain", "x", 1, 1));
    say_stat("set2", zoo_set2(zh, "/every/plain", "yy", 2, 2, &stat), &stat);
    say_code("set2 without stat",
             zoo_set2(zh, "/every/plain", "yy", 2, -1, NULL));
    say_code("set no data", zoo_set(zh, "/every/plain", NULL, -1, -1));
    get(zh, "/every/plain", 100);
    say_code("set absent", zoo_set(zh, "/every/absent", "x", 1, -1));
    say_code("delete version", zoo_delete(zh, "/every/plain", 77));
    say_code("delete", zoo_delete(zh, "/every/plain", -1));
    say_code("delete again", zoo_delete(zh, "/every/plain", -1));
    say_code("delete not empty", zoo_delete(zh, "/every", -1));
    say_code("delete /", zoo_delete(zh, "/", -1));
}

static void children(zhandle_t *zh)
{
    struct String_vector names;
    struct Stat stat;
    int rc = zoo_get_children(zh, "/every", 0, &names);

    say_strings("children", rc, &names);
    say_code("deallocate", deallocate_String_vector(&names));
    rc = zoo_get_children2(zh, "/every", 0, &names, &stat);
    say_stat("children2", rc, &stat);
    say("  %d names", names.count);
    (void)deallocate_String_vector(&names);
    rc = zoo_get_children(zh, "/every/void", 0, &names);
    say_strings("children of none", rc, &names);
    (void)deallocate_String_vector(&names);
    say_code("children of absent",
             zoo_get_children(zh, "/every/absent", 0, &names));
    say_code("children without a place",
             zoo_get_children(zh, "/every/void", 0, NULL));
}

void every_node(void)
{
    zhandle_t *zh = connected(server, "nodes");

    empty(zh);
    creates(zh);
    creates_more(zh);
    reads(zh);
    changes(zh);
    children(zh);
    say_code("close", zookeeper_close(zh));
}

/* ---- acls ---- */

static void say_acl(const char *what, int rc, const struct ACL_vector *acl)
{
    if (rc != ZOK) {
        say_code(what, rc);
        return;
    }
    say("%s: %d entries", what, acl->count);
    for (int i = 0; i < acl->count; i++) {
        say("  %d %s %s", acl->data[i].perms, acl->data[i].id.scheme,
            acl->data[i].id.id);
    }
}

static void authenticated(int rc, const void *data)
{
    note("auth %s: %s", (const char *)data, code_text(rc));
}

void every_acl(void)
{
    char scheme[] = "digest", id[] = "u:hash", ip[] = "ip",
         home[] = "10.0.0.0/8";
    struct ACL two[] = {{ZOO_PERM_ALL, {scheme, id}},
                        {ZOO_PERM_READ, {ip, home}}};
    struct ACL_vector both = {2, two}, none = {0, NULL}, acl;
    struct Stat stat;
    zhandle_t *zh = connected(server, "acls"), *other;
    int rc, len = 0;

    empty(zh);
    say_code("NULL acl", zoo_create(zh, "/every/a", "", 0, NULL, 0, NULL, 0));
    say_code("empty acl", zoo_create(zh, "/every/a", "", 0, &none, 0, NULL, 0));
    say_code(
        "creator without auth",
        zoo_create(zh, "/every/a", "", 0, &ZOO_CREATOR_ALL_ACL, 0, NULL, 0));
    say_code("two", zoo_create(zh, "/every/two", "", 0, &both, 0, NULL, 0));
    rc = zoo_get_acl(zh, "/every/two", &acl, &stat);
    say_acl("get two", rc, rc == ZOK ? &acl : NULL);
    say_code("read it", zoo_get(zh, "/every/two", 0, NULL, &len, NULL));
    say_code("add_auth", zoo_add_auth(zh, "digest", "me:secret", 9,
                                      authenticated, "digest"));
    notes("auth", 1);
    say_code("creator", zoo_create(zh, "/every/mine", "", 0,
                                   &ZOO_CREATOR_ALL_ACL, 0, NULL, 0));
    rc = zoo_get_acl(zh, "/every/mine", &acl, &stat);
    say_acl("mine", rc, &acl);
    say_stat("its stat", rc, &stat);
    say_code("deallocate", deallocate_ACL_vector(&acl));
    other = connected(server, "other");
    say_code("other reads", zoo_get(other, "/every/mine", 0, NULL, &len, NULL));
    say_code("other sets",
             zoo_set_acl(other, "/every/mine", -1, &ZOO_OPEN_ACL_UNSAFE));
    say_code("set", zoo_set_acl(zh, "/every/mine", 0, &ZOO_READ_ACL_UNSAFE));
    say_code("set again",
             zoo_set_acl(zh, "/every/mine", 0, &ZOO_READ_ACL_UNSAFE));
    say_code("other reads", zoo_get(other, "/every/mine", 0, NULL, &len, NULL));
    say_code("other writes", zoo_set(other, "/every/mine", "", 0, -1));
    say_code("acl of absent", zoo_get_acl(zh, "/every/absent", &acl, &stat));
    say_code("close other", zookeeper_close(other));
    say_code("close", zookeeper_close(zh));
}
