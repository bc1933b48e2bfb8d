/* Tests that problems with migrateFrom.passwordFile are reported before
 * anything is sent. The exchange itself needs ZooKeeper, and is tested in
 * tests/system/ensemble/test_migrate.py. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "proto/apache/quorum.h"
#include "server/config/config.h"
#include "server/migrate/login.h"

static char dir[] = "/tmp/corral-test-XXXXXX";
static char file[64], password[64];

static void write_text(const char *path, const char *text)
{
    FILE *out = fopen(path, "w");

    cr_assert_not_null(out);
    cr_assert_geq(fputs(text, out), 0);
    cr_assert_eq(fclose(out), 0);
}

static void begin(void)
{
    cr_assert_not_null(mkdtemp(dir));
    (void)snprintf(file, sizeof(file), "%s/zoo.cfg", dir);
    (void)snprintf(password, sizeof(password), "%s/password", dir);
}

static void end(void)
{
    (void)unlink(file);
    (void)unlink(password);
    (void)rmdir(dir);
}

TestSuite(migrate_authentication, .init = begin, .fini = end);

static void refused(const char *path, const char *why)
{
    struct link link = {.stream.fd = -1, .stop_fd = -1};
    char said[sizeof(link.why)];

    (void)snprintf(said, sizeof(said), "SASL: migrateFrom.passwordFile: %s",
                   why);
    cr_expect_eq(link_login(&link, path), ERR_IO);
    cr_expect_str_eq(link.why, said);
}

Test(migrate_authentication, invalid_password_file_is_reported_with_the_cause)
{
    static char line[66000];

    refused(password, "No such file or directory");
    refused(dir, "Is a directory");
    write_text(password, "");
    refused(password, "file is empty");
    write_text(password, "\nname:password\n");
    refused(password, "the first line must be NAME:PASSWORD");
    memset(line, 'x', sizeof(line));
    line[4] = ':';
    line[sizeof(line) - 1] = '\0';
    write_text(password, line);
    refused(password, "file is too large");
}

/* GNU SASL would crash on each of these. */
Test(migrate_authentication, malformed_sasl_challenge_fails_the_authentication)
{
    static const char *const tokens[] = {"", "realm"};

    write_text(password, "name:password\n");
    for (size_t i = 0; i < sizeof(tokens) / sizeof(tokens[0]); i++) {
        struct link link = {.stop_fd = -1};
        struct buf packet = {0};
        int fds[2];

        cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
        link.stream.fd = fds[0];
        quorum_auth_encode(QUORUM_AUTH_IN_PROGRESS, slice_from_text(tokens[i]),
                           &packet);
        cr_assert_eq(write(fds[1], packet.data, packet.len),
                     (ssize_t)packet.len);
        cr_expect_eq(link_login(&link, password), ERR_IO);
        cr_expect_str_eq(link.why, "SASL: malformed reply");
        buf_deinit(&packet);
        link_close(&link);
        (void)close(fds[1]);
    }
}

static void take_line(void *warnings, struct slice line)
{
    static const char said[] = "migrateFrom.passwordFile: ";

    *(int *)warnings +=
        memmem(line.ptr, line.len, said, sizeof(said) - 1) != NULL;
}

Test(migrate_authentication,
     missing_or_world_readable_password_file_causes_a_warning)
{
    struct config config = {0};
    char text[256];
    int warnings = 0;

    (void)snprintf(text, sizeof(text),
                   "dataDir=%s\nclientPort=2181\n"
                   "migrateFrom.passwordFile=%s\n",
                   dir, password);
    write_text(file, text);
    log_set_sink(take_line, &warnings);
    cr_expect_eq(config_read(&config, file, NULL), 0);
    cr_expect_eq(warnings, 1);
    write_text(password, "name:password\n");
    cr_assert_eq(chmod(password, 0600), 0);
    cr_expect_eq(config_read(&config, file, NULL), 0);
    cr_expect_eq(warnings, 1);
    cr_assert_eq(chmod(password, 0644), 0);
    cr_expect_eq(config_read(&config, file, NULL), 0);
    cr_expect_eq(warnings, 2);
    config_deinit(&config);
}
