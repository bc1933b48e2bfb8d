/* corral-container, the entrypoint of the container image. When it is invoked
 * under the name of one of ZooKeeper's scripts, it emulates that script so that
 * existing health checks and commands keep working. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "tools/container/health.h"
#include "tools/container/layout.h"
#include "tools/container/prepare.h"
#include "tools/container/program.h"

enum { EXIT_USAGE = 2 };

static const char usage[] =
    "usage: corral-container [COMMAND [arguments]]\n"
    "       corral-container --check\n"
    "\n"
    "Generates zoo.cfg from the environment variables of ZooKeeper's "
    "container\n"
    "images, and then runs COMMAND (default: the server). --check prints and\n"
    "validates the generated zoo.cfg, and exits.\n"
    "\n"
    "When invoked as zkServer.sh, it supports start-foreground, status and "
    "version.\n";

/* Prepares the container and executes corrald. If file is not NULL, it is used
 * instead of the default zoo.cfg. Returns an exit status on failure. */
static int exec_server(const char *file)
{
    const char *config = prepare_container(true);

    if (config == NULL) {
        return EXIT_FAILURE;
    }
    config = file != NULL ? file : config;
    if (!layout_check(config)) {
        return EXIT_FAILURE;
    }
    return program_exec(
        (const char *[]){"corrald", "--import-first", config, NULL});
}

/* Returns the path of the configuration file that the arguments of zkServer.sh
 * select, or NULL if they select none. The caller must free the result. */
static char *choose_config_file(const char *dir, const char *name)
{
    if (name != NULL && strchr(name, '/') != NULL) {
        return mem_copy_text(name);
    }
    if (dir == NULL && name != NULL) {
        dir = getenv("ZOOCFGDIR");
    }
    if (dir == NULL) {
        return name != NULL ? mem_copy_text(name) : NULL;
    }
    return text_printf("%s/%s", dir, name != NULL ? name : "zoo.cfg");
}

/* Emulates zkServer.sh. */
static int emulate_zkserver_script(const char *const *args)
{
    const char *dir = NULL, *what;
    char *file;
    int status = EXIT_USAGE;

    if (args[0] != NULL && strcmp(args[0], "--config") == 0 &&
        args[1] != NULL) {
        dir = args[1];
        args += 2;
    }
    what = args[0] != NULL ? args[0] : "";
    file = choose_config_file(dir, *what != '\0' ? args[1] : NULL);
    if (strcmp(what, "start-foreground") == 0) {
        status = exec_server(file);
    } else if (strcmp(what, "status") == 0) {
        status = health_check(file);
    } else if (strcmp(what, "version") == 0) {
        status = program_exec((const char *[]){"corrald", "--version", NULL});
    } else {
        (void)fputs("usage: zkServer.sh [--config DIR] start-foreground|status "
                    "[zoo.cfg]\n"
                    "       zkServer.sh version\n"
                    "To start or stop the server, start or stop the "
                    "container.\n",
                    stderr);
    }
    mem_free(file);
    return status;
}

/* Emulates zkCli.sh by executing corral. Authenticates with Bitnami's
 * ZOO_CLIENT_USER and ZOO_CLIENT_PASSWORD if both are set. */
static int emulate_zkcli_script(const char *const *args, size_t count)
{
    char *user = prepare_get_variable("ZOO_CLIENT_USER");
    char *password = prepare_get_variable("ZOO_CLIENT_PASSWORD");
    const char **all = MEM_ARRAY(const char *, count + 2);

    if (user != NULL && password != NULL) {
        char *login = text_printf("DIGEST-MD5:%s", user);

        (void)setenv("CORRAL_SASL", login, 0);
        (void)setenv("CORRAL_SASL_PASSWORD", password, 0);
        mem_free(login);
    }
    mem_free(user);
    mem_free(password);
    all[0] = "corral";
    memcpy(all + 1, args, count * sizeof(*args));
    return program_exec(all);
}

/* Emulates "zookeeper-shell HOST:PORT [COMMAND]", which is the equivalent of
 * zkCli.sh in Kafka and in Confluent's image. */
static int emulate_zookeeper_shell(const char *const *args, size_t count)
{
    const char **all = MEM_ARRAY(const char *, count + 1);

    if (count == 0) {
        (void)fputs("usage: zookeeper-shell HOST:PORT [COMMAND]\n", stderr);
        mem_free(all);
        return EXIT_USAGE;
    }
    all[0] = "-server";
    memcpy(all + 1, args, count * sizeof(*args));
    return emulate_zkcli_script(all, count + 1);
}

/* Emulates Confluent's health check, "cub zk-ready HOST:PORT SECONDS". */
static int emulate_confluent_cub(const char *const *args, size_t count)
{
    if (count != 3 || strcmp(args[0], "zk-ready") != 0) {
        (void)fputs("usage: cub zk-ready HOST:PORT SECONDS\n", stderr);
        return EXIT_USAGE;
    }
    return program_exec((const char *[]){"corral", "--servers", args[1],
                                         "--timeout", args[2], "sync", "/",
                                         NULL});
}

static int run_entrypoint(const char *const *args, size_t count)
{
    char *config;

    if (count == 0) {
        return exec_server(NULL);
    }
    if (strcmp(args[0], "--check") == 0) {
        return prepare_print_and_check();
    }
    if (args[0][0] == '-') {
        (void)fputs(usage, strcmp(args[0], "--help") == 0 ? stdout : stderr);
        return strcmp(args[0], "--help") == 0 ? EXIT_SUCCESS : EXIT_USAGE;
    }
    if (strcmp(args[0], "zkServer.sh") == 0) {
        return emulate_zkserver_script(args + 1);
    }
    if (strcmp(args[0], "zkCli.sh") == 0) {
        return emulate_zkcli_script(args + 1, count - 1);
    }
    /* Prepare the files before running any other command, because the command
     * may be a shell script that edits them and then starts the server. */
    config = prepare_container(false);
    if (config == NULL) {
        return EXIT_FAILURE;
    }
    mem_free(config);
    (void)setenv(PREPARED_VARIABLE, "yes", 1);
    return program_exec(args);
}

int main(int argc, char **argv)
{
    const char *const *args = (const char *const *)(argv + 1);
    size_t count = (size_t)argc - 1;
    const char *slash = strrchr(argv[0], '/');
    const char *name = slash != NULL ? slash + 1 : argv[0];

    if (strcmp(name, "zkServer.sh") == 0) {
        return emulate_zkserver_script(args);
    }
    if (strcmp(name, "zkCli.sh") == 0) {
        return emulate_zkcli_script(args, count);
    }
    if (strcmp(name, "zookeeper-shell") == 0) {
        return emulate_zookeeper_shell(args, count);
    }
    if (strcmp(name, "cub") == 0) {
        return emulate_confluent_cub(args, count);
    }
    /* These are the start scripts of Bitnami's and Confluent's images. */
    if (strcmp(name, "run.sh") == 0 || strcmp(name, "run") == 0) {
        return exec_server(NULL);
    }
    if (strcmp(name, "healthcheck.sh") == 0) { /* Bitnami's health check */
        return health_check(NULL);
    }
    return run_entrypoint(args, count);
}
