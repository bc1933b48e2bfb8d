/* corral-scripts, which provides ZooKeeper's scripts outside a container. The
 * installation links their names to this program. Unlike corral-container, it
 * generates no files and does not switch users. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "tools/container/prepare.h"
#include "tools/container/program.h"
#include "tools/container/zkcli.h"
#include "tools/container/zkserver.h"

enum { EXIT_USAGE = 2 };

/* Returns the directory part of a path. The caller must free the result. */
static char *parent_of(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? mem_copy_text(".")
                         : text_copy(slice_make(path, (size_t)(slash - path) +
                                                          (slash == path)));
}

/* Returns an absolute path, which stays valid if java.env changes the working
 * directory. Takes ownership of path. The caller must free the result. */
static char *make_absolute(char *path)
{
    char current[PATH_MAX], *absolute;

    if (path[0] == '/' || getcwd(current, sizeof(current)) == NULL) {
        return path;
    }
    absolute = strcmp(path, ".") == 0 ? mem_copy_text(current)
                                      : text_printf("%s/%s", current, path);
    mem_free(path);
    return absolute;
}

static bool has_file(const char *dir, const char *name)
{
    char *path = text_printf("%s/%s", dir, name);
    bool exists = access(path, F_OK) == 0;

    mem_free(path);
    return exists;
}

/* Selects the corrald and corral that belong to this program, because a service
 * may not have them in PATH. They are in the same directory in a build tree,
 * and in ../../bin in an installation, which may have been moved. */
static void find_programs(void)
{
    static char dir[PATH_MAX];
    char *own = realpath("/proc/self/exe", dir) != NULL ? parent_of(dir) : NULL;

    if (own != NULL) {
        (void)snprintf(dir, sizeof(dir), "%s%s", own,
                       has_file(own, "corrald") ? "" : "/../../bin");
        program_prefer_directory(dir);
    }
    mem_free(own);
}

/* Returns the usual configuration directory that contains the file, or NULL if
 * there is none, or several that a choice could confuse. */
static const char *find_usual_config_dir(const char *file)
{
    static const char *const dirs[] = {"/etc/zookeeper/conf", "/etc/zookeeper",
                                       "/opt/zookeeper/conf"};
    char first[PATH_MAX] = "", real[PATH_MAX];
    const char *found = NULL;

    for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
        char *path = text_printf("%s/%s", dirs[i], file);
        bool exists = realpath(path, real) != NULL;

        mem_free(path);
        if (exists && found == NULL) {
            found = dirs[i];
            memcpy(first, real, sizeof(first));
        } else if (exists && strcmp(first, real) != 0) {
            (void)fprintf(stderr,
                          "corral-scripts: both %s and %s contain %s (set "
                          "ZOOCFGDIR to choose one)\n",
                          found, dirs[i], file);
            return NULL;
        }
    }
    return found;
}

/* Sets ZOOCFGDIR, the directory of zoo.cfg and java.env, unless it is set.
 * ZooKeeper uses "conf" next to its scripts, which exists if the user has put
 * links there. Otherwise, the scripts have moved away from that directory, so
 * it is derived from file, the configuration argument, which may be NULL. */
static void choose_config_dir(const char *bin_dir, const char *file)
{
    const char *given = getenv("ZOOCFGDIR"), *usual = NULL;
    char *dir;

    if (given != NULL && *given != '\0') {
        return;
    }
    file = file != NULL ? file : getenv("ZOOCFG");
    file = file != NULL && *file != '\0' ? file : "zoo.cfg";
    if (has_file(bin_dir, "../conf")) {
        dir = text_printf("%s/../conf", bin_dir);
    } else if (strchr(file, '/') != NULL) {
        dir = make_absolute(parent_of(file));
    } else {
        usual = find_usual_config_dir(file);
        dir = usual != NULL ? mem_copy_text(usual)
                            : text_printf("%s/../conf", bin_dir);
    }
    (void)setenv("ZOOCFGDIR", dir, 1);
    mem_free(dir);
}

static int run_script(const char *name, const char *bin_dir,
                      const char *const *args)
{
    struct zkserver_arguments arguments = zkserver_parse(args);

    if (arguments.dir != NULL) {
        (void)setenv("ZOOCFGDIR", arguments.dir, 1);
    }
    if (strcmp(name, "zkServer.sh") == 0) {
        choose_config_dir(bin_dir, arguments.file);
        return zkserver_run(arguments);
    }
    if (strcmp(name, "zkCli.sh") == 0) {
        choose_config_dir(bin_dir, NULL);
        return zkcli_run(args);
    }
    if (strcmp(name, "zookeeper-shell") == 0) {
        return zkcli_run_kafka_shell(args);
    }
    (void)fputs("corral-scripts: run this program through a link named "
                "zkServer.sh, zkCli.sh or zookeeper-shell\n",
                stderr);
    return EXIT_USAGE;
}

int main(int argc, char **argv)
{
    /* Unlike argv[0], this is a path even if the script was found in PATH. */
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the interface of getauxval */
    const char *path = (const char *)getauxval(AT_EXECFN);
    const char *slash = strrchr(argv[0], '/');
    char *bin_dir = make_absolute(parent_of(path != NULL ? path : argv[0]));
    int status;

    (void)argc;
    (void)setenv(PREPARE_HOST_VARIABLE, "yes", 1);
    (void)setenv("ZOOBINDIR", bin_dir, 1);
    find_programs();
    status = run_script(slash != NULL ? slash + 1 : argv[0], bin_dir,
                        (const char *const *)(argv + 1));
    mem_free(bin_dir);
    return status;
}
