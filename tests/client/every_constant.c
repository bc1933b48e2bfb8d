/* What needs no server: constants, texts, the log, bad arguments. */
#include "every.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#define NUMBER(name) say("%s = %lld", #name, (long long)(name))

static void say_list(const char *what, const struct ACL_vector *acl)
{
    for (int i = 0; i < acl->count; i++) {
        say("%s %d %s \"%s\"", what, acl->data[i].perms, acl->data[i].id.scheme,
            acl->data[i].id.id);
    }
}

void every_constant(void)
{
    NUMBER(ZOO_PERM_READ);
    NUMBER(ZOO_PERM_WRITE);
    NUMBER(ZOO_PERM_CREATE);
    NUMBER(ZOO_PERM_DELETE);
    NUMBER(ZOO_PERM_ADMIN);
    NUMBER(ZOO_PERM_ALL);
    NUMBER(ZOOKEEPER_READ);
    NUMBER(ZOOKEEPER_WRITE);
    NUMBER(ZOO_PERSISTENT);
    NUMBER(ZOO_EPHEMERAL);
    NUMBER(ZOO_PERSISTENT_SEQUENTIAL);
    NUMBER(ZOO_EPHEMERAL_SEQUENTIAL);
    NUMBER(ZOO_CONTAINER);
    NUMBER(ZOO_PERSISTENT_WITH_TTL);
    NUMBER(ZOO_PERSISTENT_SEQUENTIAL_WITH_TTL);
    NUMBER(ZOO_SEQUENCE);
    NUMBER(ZOO_EXPIRED_SESSION_STATE);
    NUMBER(ZOO_AUTH_FAILED_STATE);
    NUMBER(ZOO_CONNECTING_STATE);
    NUMBER(ZOO_ASSOCIATING_STATE);
    NUMBER(ZOO_CONNECTED_STATE);
    NUMBER(ZOO_READONLY_STATE);
    NUMBER(ZOO_NOTCONNECTED_STATE);
    NUMBER(ZOO_CREATED_EVENT);
    NUMBER(ZOO_DELETED_EVENT);
    NUMBER(ZOO_CHANGED_EVENT);
    NUMBER(ZOO_CHILD_EVENT);
    NUMBER(ZOO_SESSION_EVENT);
    NUMBER(ZOO_NOTWATCHING_EVENT);
    say("version %.2s", ZOO_VERSION); /* the rest is that of Debian's release */
    say("anyone %s %s", ZOO_ANYONE_ID_UNSAFE.scheme, ZOO_ANYONE_ID_UNSAFE.id);
    say("auth %s \"%s\"", ZOO_AUTH_IDS.scheme, ZOO_AUTH_IDS.id);
    say_list("open", &ZOO_OPEN_ACL_UNSAFE);
    say_list("read", &ZOO_READ_ACL_UNSAFE);
    say_list("creator", &ZOO_CREATOR_ALL_ACL);
    for (int code = 3; code > -130; code--) {
        if (strcmp(zerror(code), "unknown error") != 0) {
            say("zerror %d: %s", code, zerror(code));
        }
    }
}

/* ---- log ---- */

static int lines;
static char last_line[2000];

static void log_callback(const char *line)
{
    lines++;
    (void)snprintf(last_line, sizeof(last_line), "%s", line);
}

ZOOAPI void log_message(log_callback_fn callback, ZooLogLevel curLevel,
                        int line, const char *funcName, const char *format,
                        ...);
FILE *zoo_get_log_stream();

/* Our own header says it without an -I, Apache's does not. */
extern ZOOAPI ZooLogLevel logLevel;

/* "2026-11-21 21:45:30,888:15260(0x7f2d3137b740):" */
static const char *after_head(const char *line)
{
    const char *end = strstr(line, "):");

    return strlen(line) > 24 && line[4] == '-' && line[10] == ' ' &&
                   line[19] == ',' && line[23] == ':' && end != NULL
               ? end + 2
               : "no head";
}

void every_log(void)
{
    char text[1000] = "";
    FILE *stream = tmpfile();
    zhandle_t *zh;

    say("stream is stderr: %d", zoo_get_log_stream() == stderr);
    zoo_set_log_stream(stream);
    say("stream is mine: %d", zoo_get_log_stream() == stream);
    log_message(NULL, ZOO_LOG_LEVEL_WARN, 17, "here", "a %d line %s", 7, "x");
    rewind(stream);
    (void)fgets(text, sizeof(text), stream);
    say("in it: %s", after_head(text));
    for (int level = -1; level < 7; level++) {
        zoo_set_debug_level((ZooLogLevel)level);
        say("level %d: %d", level, (int)logLevel);
    }
    log_message(log_callback, ZOO_LOG_LEVEL_ERROR, 1, "there", "%s", "called");
    say("called back %d: %s", lines, after_head(last_line));
    zoo_set_debug_level(ZOO_LOG_LEVEL_INFO);
    lines = 0;
    zh = zookeeper_init2(server, NULL, 10000, NULL, NULL, 0, log_callback);
    say("lines of init: %d", lines > 0);
    say("callback: %d", zoo_get_log_callback(zh) == log_callback);
    zoo_set_log_callback(zh, NULL);
    say("callback: %d", zoo_get_log_callback(zh) == NULL);
    say("of no handle: %d", zoo_get_log_callback(NULL) == NULL);
    say_code("close", zookeeper_close(zh));
    zoo_set_debug_level((ZooLogLevel)0);
    zoo_set_log_stream(NULL);
    say("stream is stderr: %d", zoo_get_log_stream() == stderr);
    (void)fclose(stream);
}

/* ---- bad arguments ---- */

static void hosts(const char *text)
{
    zhandle_t *zh;

    errno = 0;
    zh = zookeeper_init(text, NULL, 10000, NULL, NULL, ZOO_NO_LOG_CLIENTENV);
    if (zh == NULL) {
        say("hosts %s: errno %d", text == NULL ? "NULL" : text, errno);
    } else {
        say("hosts %s: ok, close %s", text, code_text(zookeeper_close(zh)));
    }
}

static void no_handle(void)
{
    struct Stat stat;
    struct String_vector names;
    struct ACL_vector acl;
    char text[10];
    int len = sizeof(text);

    say_code("close", zookeeper_close(NULL));
    say("state %d", zoo_state(NULL));
    say_code("create",
             zoo_create(NULL, "/a", "", 0, &ZOO_OPEN_ACL_UNSAFE, 0, text, len));
    say_code("create2", zoo_create2(NULL, "/a", "", 0, &ZOO_OPEN_ACL_UNSAFE, 0,
                                    text, len, &stat));
    say_code("delete", zoo_delete(NULL, "/a", 1));
    say_code("wexists", zoo_wexists(NULL, "/a", watcher, NULL, &stat));
    say_code("wget", zoo_wget(NULL, "/a", watcher, NULL, text, &len, &stat));
    say_code("set", zoo_set(NULL, "/a", "", 0, 0));
    say_code("set2", zoo_set2(NULL, "/a", "", 0, 0, &stat));
    say_code("wget_children",
             zoo_wget_children(NULL, "/a", watcher, NULL, &names));
    say_code("wget_children2",
             zoo_wget_children2(NULL, "/a", watcher, NULL, &names, &stat));
    say_code("get_acl", zoo_get_acl(NULL, "/a", &acl, &stat));
    say_code("set_acl", zoo_set_acl(NULL, "/a", 0, &ZOO_OPEN_ACL_UNSAFE));
    say_code("add_auth", zoo_add_auth(NULL, "digest", "", 0, NULL, NULL));
    say_code("async", zoo_async(NULL, "/a", NULL, NULL));
    say_code("wgetconfig",
             zoo_wgetconfig(NULL, watcher, NULL, text, &len, &stat));
    say_code("reconfig",
             zoo_reconfig(NULL, NULL, NULL, NULL, -1, text, &len, &stat));
    say_code("remove",
             zoo_remove_watches(NULL, "/a", ZWATCHTYPE_ANY, watcher, NULL, 0));
    say_code("remove all",
             zoo_remove_all_watches(NULL, "/a", ZWATCHTYPE_ANY, 0));
}

void every_bad_argument(void)
{
    zhandle_t *zh;

    hosts(NULL);
    hosts("");
    hosts("127.0.0.1");
    hosts("127.0.0.1:");
    hosts("127.0.0.1:x");
    hosts("127.0.0.1:1,");
    hosts(",127.0.0.1:1");
    hosts("127.0.0.1:1/");
    hosts("127.0.0.1:1/a");
    hosts("127.0.0.1:1/a/");
    hosts("127.0.0.1:1//a");
    hosts("::1:1");
    hosts("127.0.0.1:1 , 127.0.0.1:2");
    hosts("nosuch.invalid:1");
    hosts("nosuch.invalid:1,127.0.0.1:1");
    no_handle();
    zh = zookeeper_init("127.0.0.1:1", NULL, 10000, NULL, NULL,
                        ZOO_NO_LOG_CLIENTENV);
    say_code("no servers", zoo_set_servers(zh, NULL));
    say_code("unknown servers", zoo_set_servers(zh, "nosuch.invalid:1"));
    say_code("no port", zoo_set_servers(zh, "127.0.0.1"));
    say_code("with a chroot", zoo_set_servers(zh, "127.0.0.1:1/a"));
    say_code("others", zoo_set_servers(zh, "127.0.0.1:1,127.0.0.1:2"));
    say_code("delay -2", zoo_set_servers_resolution_delay(zh, -2));
    say_code("delay -1", zoo_set_servers_resolution_delay(zh, -1));
    say_code("delay", zoo_set_servers_resolution_delay(zh, 1000));
    say_code("no scheme", zoo_add_auth(zh, NULL, "", 0, NULL, NULL));
    say_code("close", zookeeper_close(zh));
}
