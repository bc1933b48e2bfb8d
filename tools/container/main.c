/* corral-container, the entrypoint of the container image. When it is invoked
 * under the name of one of ZooKeeper's scripts, it emulates that script so that
 * existing health checks and commands keep working. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "tools/container/health.h"
#include "tools/container/prepare.h"
#include "tools/container/program.h"
#include "tools/container/zkcli.h"
#include "tools/container/zkserver.h"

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
    "When invoked as zkServer.sh, zkCli.sh or zookeeper-shell, it behaves "
    "like that\n"
    "script.\n";

static int exec_server(void)
{
    return zkserver_run(
        (struct zkserver_arguments){.command = "start-foreground"});
}

static int run_bitnami_health_check(void)
{
    char *config = prepare_find_config();
    int status = health_check_liveness(config);

    mem_free(config);
    return status;
}

static int run_entrypoint(const char *const *args, size_t count)
{
    char *config;

    if (count == 0) {
        return exec_server();
    }
    if (strcmp(args[0], "--check") == 0) {
        return prepare_print_and_check();
    }
    if (args[0][0] == '-') {
        (void)fputs(usage, strcmp(args[0], "--help") == 0 ? stdout : stderr);
        return strcmp(args[0], "--help") == 0 ? EXIT_SUCCESS : EXIT_USAGE;
    }
    if (strcmp(args[0], "zkServer.sh") == 0) {
        return zkserver_run(zkserver_parse(args + 1));
    }
    if (strcmp(args[0], "zkCli.sh") == 0) {
        return zkcli_run(args + 1);
    }
    /* Prepare the files before running any other command, because the command
     * may be a shell script that edits them and then starts the server. */
    config = prepare_container(false, NULL);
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
        return zkserver_run(zkserver_parse(args));
    }
    if (strcmp(name, "zkCli.sh") == 0) {
        return zkcli_run(args);
    }
    if (strcmp(name, "zookeeper-shell") == 0) {
        return zkcli_run_kafka_shell(args);
    }
    if (strcmp(name, "cub") == 0) {
        return zkcli_run_cub(args);
    }
    /* These are the start scripts of Bitnami's and Confluent's images. */
    if (strcmp(name, "run.sh") == 0 || strcmp(name, "run") == 0) {
        return exec_server();
    }
    if (strcmp(name, "healthcheck.sh") == 0) {
        return run_bitnami_health_check();
    }
    return run_entrypoint(args, count);
}
