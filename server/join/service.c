/* Finds and controls the systemd unit corral.service. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/portable.h"
#include "server/join/join_internal.h"

#define UNIT "corral.service"

/* Runs systemctl with two arguments and the unit, and appends its standard
 * output to out. systemctl gets its own process group, so that Ctrl-C cannot
 * interrupt a step halfway. */
static bool run_systemctl(const char *verb, const char *option, struct buf *out)
{
    char *words[] = {mem_copy_text("systemctl"), mem_copy_text(verb),
                     mem_copy_text(option), mem_copy_text(UNIT), NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    char chunk[512];
    int ends[2], status = -1;
    pid_t pid;

    CHECK(pipe2(ends, O_CLOEXEC) == 0);
    CHECK(posix_spawn_file_actions_init(&actions) == 0);
    CHECK(posix_spawn_file_actions_adddup2(&actions, ends[1], 1) == 0);
    CHECK(posix_spawnattr_init(&attributes) == 0);
    CHECK(posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP) == 0);
    if (posix_spawnp(&pid, words[0], &actions, &attributes, words, environ) !=
        0) {
        pid = -1;
    }
    (void)close(ends[1]);
    for (ssize_t n; (n = read(ends[0], chunk, sizeof(chunk))) > 0;) {
        buf_append(out, slice_make(chunk, (size_t)n));
    }
    (void)close(ends[0]);
    if (pid > 0) {
        (void)waitpid(pid, &status, 0); /* status stays -1 after an error */
    }
    (void)posix_spawn_file_actions_destroy(&actions);
    (void)posix_spawnattr_destroy(&attributes);
    for (size_t i = 0; words[i] != NULL; i++) {
        mem_free(words[i]);
    }
    return status == 0;
}

bool join_service_run(const char *verb)
{
    struct buf out = {0};
    bool succeeded = run_systemctl(
        verb, strcmp(verb, "start") == 0 ? "--no-block" : "--quiet", &out);

    buf_deinit(&out);
    return succeeded;
}

bool join_service_is_running(void)
{
    struct buf out = {0};
    bool running;

    (void)run_systemctl("show", "--property=ActiveState", &out);
    running = strstr(buf_text(&out), "=inactive") == NULL &&
              strstr(buf_text(&out), "=failed") == NULL;
    buf_deinit(&out);
    return running;
}

/* Returns the last word of the unit's command line, or NULL if the unit is not
 * installed. The caller must free the result. Sets *overrides if the command
 * line overrides the data directory or the port. */
static char *find_unit_config(bool *overrides)
{
    struct buf out = {0};
    char *file = NULL, *start, *end;

    (void)run_systemctl("show", "--property=ExecStart", &out);
    start = strstr(buf_text(&out), "argv[]=");
    end = start != NULL ? strstr(start, " ; ") : NULL;
    if (end != NULL) {
        *end = '\0';
        *overrides =
            strstr(start, " -d") != NULL || strstr(start, " --d") != NULL ||
            strstr(start, " -p") != NULL || strstr(start, " --p") != NULL;
        start = strrchr(start, ' ');
        file =
            start != NULL && start[1] == '/' ? mem_copy_text(start + 1) : NULL;
    }
    buf_deinit(&out);
    return file;
}

static bool find_unit_user(struct join_service *service)
{
    struct buf out = {0};
    struct passwd entry, *user = NULL;
    char strings[4096], *name;
    struct slice value;

    (void)run_systemctl("show", "--property=User", &out);
    value = slice_trim(buf_bytes(&out));
    (void)parse_field(&value, '=');
    name = value.len > 0 ? text_copy(value) : mem_copy_text("root");
    (void)getpwnam_r(name, &entry, strings, sizeof(strings), &user);
    if (user == NULL) {
        (void)join_fail("the user %s of " UNIT " does not exist (run "
                        "systemd-sysusers)",
                        name);
    } else {
        service->uid = user->pw_uid;
        service->gid = user->pw_gid;
        /* A group such as ssl-cert may grant access to the private key. */
        (void)initgroups(name, user->pw_gid);
    }
    mem_free(name);
    buf_deinit(&out);
    return user != NULL;
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat first, second;

    return stat(a, &first) == 0 && stat(b, &second) == 0 &&
           first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

bool join_service_detect(struct join *join)
{
    const struct join_options *options = join->options;
    struct join_service *service = &join->service;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is only one thread yet */
    bool is_service = getenv("NOTIFY_SOCKET") != NULL;
    bool overrides = false;

    if (options->data_dir != NULL || is_service ||
        (options->file != NULL && geteuid() != 0) ||
        access("/run/systemd/system", F_OK) != 0) {
        return true;
    }
    service->file = find_unit_config(&overrides);
    service->used =
        service->file != NULL &&
        (options->file == NULL || is_same_file(options->file, service->file));
    if (service->used && geteuid() != 0) {
        return join_fail("only root can configure " UNIT "; use sudo, or "
                         "specify a zoo.cfg or --data-dir to run a server in "
                         "the foreground");
    }
    if (service->used && overrides) {
        return join_fail("the command line of " UNIT
                         " sets the data directory or the port; move those "
                         "settings to zoo.cfg");
    }
    return !service->used || find_unit_user(service);
}

void join_service_user_begin(const struct join *join)
{
    if (join->service.used) {
        CHECK(setegid(join->service.gid) == 0);
        CHECK(seteuid(join->service.uid) == 0);
    }
}

void join_service_user_end(const struct join *join)
{
    if (join->service.used) {
        CHECK(seteuid(0) == 0);
        CHECK(setegid(getgid()) == 0);
    }
}
