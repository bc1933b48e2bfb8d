/* Tests of the files that a membership change writes next to zoo.cfg. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/prng.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "replica/inspect.h"
#include "server/config/config.h"
#include "server/membership/membership_internal.h"

#define ONE "server.1=a:1:2:participant;0.0.0.0:2181\n"
#define TWO "server.2=b:1:2:participant;0.0.0.0:2181\n"
#define NOBODY 65534

static char dir[] = "/tmp/members-file-XXXXXX";
static char said[1024]; /* the last line of the log */
static int renames_left = -1;
static const char *members = ONE TWO "version=10000002f";

/* Stands in for the replica, and returns its last membership change. */
bool inspect_last_members_change(const struct replica *replica, zxid_t *zxid,
                                 struct slice *text)
{
    (void)replica;
    *zxid = 0x10000002f;
    *text = slice_from_text(members);
    return true;
}

/* Overrides rename() so that the process can exit before a chosen call, as if
 * it had been killed. */
int rename(const char *from, const char *to)
{
    if (renames_left == 0) {
        _exit(9);
    }
    renames_left--;
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

static void keep_line(void *arg, struct slice line)
{
    (void)arg;
    (void)snprintf(said, sizeof(said), "%.*s", (int)line.len,
                   (const char *)line.ptr);
}

static const char *path(const char *name)
{
    static char paths[4][256];
    static size_t next;
    char *to = paths[next++ % 4];

    (void)snprintf(to, sizeof(paths[0]), "%s/%s", dir, name);
    return to;
}

static void put(const char *name, const char *text)
{
    FILE *file = fopen(path(name), "we");

    cr_assert_not_null(file);
    cr_assert(fputs(text, file) >= 0);
    cr_assert_eq(fclose(file), 0);
}

/* Returns the file's contents, or "" if the file does not exist. */
static const char *get(const char *name)
{
    static char text[2048];
    FILE *file = fopen(path(name), "re");
    size_t len = 0;

    if (file != NULL) {
        len = fread(text, 1, sizeof(text) - 1, file);
        (void)fclose(file);
    }
    text[len] = '\0';
    return text;
}

static void expect(const char *name, const char *text)
{
    cr_expect_str_eq(get(name), text, "%s: '%s'", name, get(name));
}

static void put_config(const char *name)
{
    char text[512];

    (void)snprintf(text, sizeof(text),
                   "dataDir=%s\nclientPort=2181\ninitLimit=5\nsyncLimit=2\n" ONE
                   "server.3=c:1:2\nserver.4=d:1:2",
                   dir);
    put(name, text);
}

static void begin(void)
{
    cr_assert_not_null(mkdtemp(dir));
    put("myid", "1\n");
    put_config("zoo.cfg");
    log_set_sink(keep_line, NULL);
}

static void end(void)
{
    char command[64];

    log_set_sink(NULL, NULL);
    (void)snprintf(command, sizeof(command), "rm -r %s", dir);
    cr_assert_eq(system(command), 0);
}

TestSuite(server_members_file, .init = begin, .fini = end, .timeout = 120);

/* Simulates a server that starts with this zoo.cfg and learns of the change. */
static void start(const char *name)
{
    struct config config;
    struct membership membership;
    struct members_file *file;

    config_init(&config);
    cr_assert_eq(config_read(&config, path(name), NULL), 0);
    membership_init(&membership, &config);
    file = members_file_open(membership.version);
    members_file_write(file, NULL, &config, &membership);
    members_file_close(file);
    membership_deinit(&membership);
    config_deinit(&config);
}

/* Checks that the text of conf and hlth has the weights and groups of the list.
 */
static void expect_same_votes(const struct membership *membership,
                              const struct member_list *list)
{
    struct arena *arena = arena_create(4096);
    struct member_list shown;
    struct buf text = {0};

    membership_format(membership, &text);
    cr_assert_null(members_text_parse(buf_bytes(&text), arena, &shown), "%s",
                   buf_text(&text));
    for (size_t i = 0; membership->ensemble && i < list->count; i++) {
        const struct member *found = members_find(&shown, list->items[i].id);

        cr_assert_not_null(found, "%s", buf_text(&text));
        cr_expect_eq(found->weight, list->items[i].weight, "%s",
                     buf_text(&text));
        cr_expect_eq(found->group, list->items[i].group, "%s", buf_text(&text));
    }
    buf_deinit(&text);
    arena_destroy(arena);
}

/* Applies a membership change. As in server/membership/links.c, a removed
 * server keeps its own line. */
static void change(const struct member_list *list)
{
    struct server_line *lines = MEM_ARRAY(struct server_line, list->count + 1);
    struct members_file *file;
    struct membership membership;
    struct config config;
    size_t count = 0;

    config_init(&config);
    cr_assert_eq(config_read(&config, path("zoo.cfg"), NULL), 0);
    if (members_find(list, 1) == NULL) {
        lines[count++] = server_line_copy(config_own_server_line(&config));
    }
    for (size_t i = 0; i < list->count; i++) {
        cr_assert_null(
            server_line_parse(list->items[i].address, &lines[count]));
        lines[count++].id = list->items[i].id;
    }
    membership_init(&membership, &config);
    file = members_file_open(membership.version);
    membership_set(&membership, &config, lines, count, list, 0x10000002f);
    expect_same_votes(&membership, list);
    members_file_write(file, NULL, &config, &membership);
    members_file_close(file);
    membership_deinit(&membership);
    config_deinit(&config);
}

static void expect_written(void)
{
    char text[512];

    expect("zoo.cfg.dynamic.10000002f", ONE TWO);
    (void)snprintf(text, sizeof(text),
                   "dataDir=%s\nclientPort=2181\ninitLimit=5\nsyncLimit=2\n"
                   "dynamicConfigFile=%s/zoo.cfg.dynamic.10000002f\n",
                   dir, dir);
    expect("zoo.cfg", text);
}

Test(server_members_file, membership_files_are_written_only_once)
{
    struct stat stat_;
    char before[512];

    (void)snprintf(before, sizeof(before), "%s", get("zoo.cfg"));
    cr_assert_eq(chmod(path("zoo.cfg"), 0640), 0);
    start("zoo.cfg");
    cr_expect_not_null(strstr(said, "event=members_written"), "%s", said);
    expect_written();
    expect("zoo.cfg.bak", before);
    cr_assert_eq(stat(path("zoo.cfg.bak"), &stat_), 0);
    cr_expect_eq(stat_.st_mode & 0777, 0640);
    /* The next start reads the files and has nothing to write. */
    said[0] = '\0';
    start("zoo.cfg");
    cr_expect_null(strstr(said, "event=members"), "%s", said);
}

/* The first line, which follows the byte order mark, is one of the lines that
 * are removed. */
Test(server_members_file, zoo_cfg_with_a_byte_order_mark_is_rewritten)
{
    char text[512];

    (void)snprintf(text, sizeof(text),
                   "\xef\xbb\xbf" ONE
                   "dataDir=%s\r\nclientPort=2181\ninitLimit=5\nsyncLimit=2\n"
                   "server.3=c:1:2\n",
                   dir);
    put("zoo.cfg", text);
    start("zoo.cfg");
    expect("zoo.cfg.bak", text);
    (void)snprintf(text, sizeof(text),
                   "dataDir=%s\r\nclientPort=2181\ninitLimit=5\nsyncLimit=2\n"
                   "dynamicConfigFile=%s/zoo.cfg.dynamic.10000002f\n",
                   dir, dir);
    expect("zoo.cfg", text);
}

Test(server_members_file, files_are_written_next_to_the_symlink_target)
{
    cr_assert_eq(mkdir(path("etc"), 0700), 0);
    cr_assert_eq(symlink("../zoo.cfg", path("etc/link.cfg")), 0);
    start("etc/link.cfg");
    expect_written();
    expect("etc/link.cfg.bak", "");
}

Test(server_members_file,
     read_only_directory_causes_a_log_message_and_no_file_changes)
{
    char before[512];

    (void)snprintf(before, sizeof(before), "%s", get("zoo.cfg"));
    cr_assert_eq(chmod(dir, 0555), 0);
    if (geteuid() == 0) { /* root ignores permissions */
        cr_assert_eq(seteuid(NOBODY), 0);
    }
    start("zoo.cfg");
    if (getuid() == 0) {
        cr_assert_eq(seteuid(0), 0);
    }
    cr_assert_eq(chmod(dir, 0755), 0);
    cr_expect_not_null(strstr(said, "event=members_not_written"), "%s", said);
    cr_expect_not_null(strstr(said, "reason=\"Permission denied\""), "%s",
                       said);
    expect("zoo.cfg", before);
    expect("zoo.cfg.dynamic.10000002f", "");
}

/* This happens in a container whose data directory is a volume. */
Test(server_members_file, members_are_saved_in_data_dir_if_config_is_read_only)
{
    struct config config;
    char text[512];

    cr_assert_eq(mkdir(path("data"), 0777), 0);
    cr_assert_eq(chmod(path("data"), 0777), 0);
    (void)snprintf(text, sizeof(text), "dataDir=%s/data\nclientPort=2180\n",
                   dir);
    put("zoo.cfg", text);
    members = ONE TWO "version=10000002f";
    cr_assert_eq(chmod(dir, 0555), 0);
    if (geteuid() == 0) {
        cr_assert_eq(seteuid(NOBODY), 0);
    }
    change(&(struct member_list){
        (struct member[]){
            {.id = 1, .weight = 1, .address = SLICE_LITERAL("a:1:2;2181")},
            {.id = 2, .weight = 1, .address = SLICE_LITERAL("b:1:2;2181")}},
        2});
    if (getuid() == 0) {
        cr_assert_eq(seteuid(0), 0);
    }
    cr_assert_eq(chmod(dir, 0755), 0);
    expect("zoo.cfg", text);
    expect("data/members", "version=10000002f\n" ONE TWO);
    /* The next start knows the other servers even without the stored tree. */
    config_init(&config);
    cr_assert_eq(config_read(&config, path("zoo.cfg"), NULL), 0);
    cr_expect(config.ensemble);
    cr_expect_eq(config.servers_count, 2);
    cr_expect_eq(config.members_zxid, 0x10000002f);
    cr_expect_eq(config.my_id, 1);
    cr_expect_eq(config.client_port, 2181);
    config_deinit(&config);
}

Test(server_members_file,
     restart_completes_a_rewrite_that_crashed_at_any_of_its_renames)
{
    int crashes = 0, status = 0;

    do {
        pid_t child = fork();

        if (child == 0) {
            renames_left = crashes;
            start("zoo.cfg");
            _exit(0);
        }
        cr_assert_eq(waitpid(child, &status, 0), child);
        cr_assert(WIFEXITED(status));
        crashes += WEXITSTATUS(status) == 9 ? 1 : 0;
        cr_assert(WEXITSTATUS(status) == 9 || WEXITSTATUS(status) == 0);
        start("zoo.cfg"); /* restart with the files that remain */
        expect_written();
        if (WEXITSTATUS(status) == 9) { /* restore the initial state */
            cr_assert_eq(unlink(path("zoo.cfg.dynamic.10000002f")), 0);
            cr_assert_eq(unlink(path("zoo.cfg.bak")), 0);
            put_config("zoo.cfg");
        }
    } while (WEXITSTATUS(status) == 9);
    cr_expect_eq(crashes, 3);
}

/* ---- every valid member list can be read back ---- */

/* Returns a random server in a form that an operator could specify. Two results
 * may have the same address. */
static struct member draw_member(struct prng *prng, uint64_t id, bool voter,
                                 struct arena *arena)
{
    static const char *const hosts[] = {"a", "b.group.example", "10.0.0.5",
                                        "[fe80::1]", "[2001:db8::2]"};
    static const char *const clients[] = {
        "",           ";2181",          ";0.0.0.0:2182",
        ";[::]:2181", ";10.0.0.5:2183", ";[2001:db8::2]:2181"};
    struct member member;
    char line[256];

    (void)snprintf(line, sizeof(line), "%u=%s:%u:%u%s%s",
                   (unsigned)server_number(id), hosts[prng_below(prng, 5)],
                   2888 + (unsigned)prng_below(prng, 2),
                   2889 + (unsigned)prng_below(prng, 2),
                   voter ? "" : ":observer", clients[prng_below(prng, 6)]);
    cr_assert_null(
        members_text_parse_server(arena_copy(arena, slice_from_text(line)),
                                  arena, &member),
        "%s", line);
    return member;
}

/* Returns a random list with at least one voter. Some lists have groups. */
static struct member_list draw_list(struct prng *prng, struct arena *arena)
{
    struct member_list list = {0};
    bool groups = prng_below(prng, 4) == 0;

    for (unsigned i = 0; i < 1 + prng_below(prng, 6); i++) {
        uint64_t id = server_id_from_number(prng_below(prng, 5));
        struct member member =
            draw_member(prng, id, i == 0 || prng_below(prng, 2) == 0, arena);

        if (members_find(&list, id) != NULL) {
            continue;
        }
        if (groups && member.weight > 0) {
            member.group = 1 + (uint32_t)prng_below(prng, 2);
            member.weight = 1 + (uint32_t)prng_below(prng, 3);
        }
        list = members_copy_with(&list, &member, arena);
    }
    return list;
}

static void expect_read_back(const struct member_list *list, const char *text,
                             struct arena *arena)
{
    struct config config;
    struct buf shown = {0};
    struct member_list back;

    config_init(&config);
    cr_assert_eq(config_read(&config, path("zoo.cfg"), NULL), 0, "%s", text);
    cr_assert_not_null(config_own_server_line(&config), "%s", text);
    cr_expect_eq(config.servers_count,
                 list->count + (members_find(list, 1) == NULL), "%s", text);
    config.ensemble = true; /* so that a single server is listed too */
    config_format_members(&config, &shown);
    cr_assert_null(members_text_parse(buf_bytes(&shown), arena, &back), "%s",
                   text);
    for (size_t i = 0; i < list->count; i++) {
        const struct member *member = &list->items[i];
        const struct member *found = members_find(&back, member->id);

        cr_assert_not_null(found, "%s", text);
        cr_expect_eq(found->weight, member->weight, "%s", text);
        cr_expect_eq(found->group, member->group, "%s", text);
        cr_expect(slice_equal(found->address, member->address), "%s", text);
    }
    buf_deinit(&shown);
    config_deinit(&config);
}

Test(server_members_file, random_member_lists_are_read_back_unchanged)
{
    struct arena *arena = arena_create(4096);
    struct prng prng;

    prng_init(&prng, 1);
    for (int i = 0; i < 300; i++) {
        struct member_list list = draw_list(&prng, arena);
        struct buf text = {0};

        members_text_print(&list, 0x10000002f, &text);
        buf_append(&text, slice_make("", 1));
        members = (const char *)text.data;
        put_config("zoo.cfg");
        change(&list);
        expect_read_back(&list, members, arena);
        buf_deinit(&text);
        arena_reset(arena);
    }
    arena_destroy(arena);
}
