/* Tests how the container decides which image a deployment was written for, if
 * the deployment has the variables of several images. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/mem.h"
#include "rig.h"
#include "tools/container/settings.h"

#define OFFICIAL "/data"
#define BITNAMI "/bitnami/zookeeper/data"
#define CONFLUENT "/var/lib/zookeeper/data"

static void ignore(void *arg, bool error, const char *line)
{
    (void)arg;
    cr_expect_not(error, "%s", line);
}

/* Checks the chosen dataDir. The variables are separated by spaces. */
static void expect_dir(const char *variables, enum image mounted_for,
                       enum image filled_by, const char *data_dir)
{
    char *text = mem_copy_text(variables), *rest = text;
    char *environment[ENVIRONMENT_MAX + 1] = {NULL};
    const struct settings_input input = {.environment = environment,
                                         .report = ignore,
                                         .mounted_for = mounted_for,
                                         .filled_by = filled_by};
    struct settings settings;

    for (size_t i = 0; rest != NULL && i < ENVIRONMENT_MAX; i++) {
        environment[i] = strsep(&rest, " ");
    }
    settings_read(&settings, &input);
    cr_expect_str_eq(settings_find(&settings, "dataDir"), data_dir, "%s",
                     variables);
    settings_deinit(&settings);
    mem_free(text);
}

Test(container_images, volumes_select_the_image_if_variables_are_ambiguous)
{
    static const char all[] =
        "ZOO_MY_ID=1 ALLOW_ANONYMOUS_LOGIN=yes ZOOKEEPER_CLIENT_PORT=2181";

    expect_dir(all, IMAGE_NONE, IMAGE_NONE, OFFICIAL);
    expect_dir(all, IMAGE_BITNAMI, IMAGE_NONE, BITNAMI);
    expect_dir(all, IMAGE_CONFLUENT, IMAGE_NONE, CONFLUENT);
    expect_dir(all, IMAGE_OFFICIAL, IMAGE_BITNAMI, BITNAMI);
}

Test(container_images, confluent_volume_is_ignored_without_confluent_variables)
{
    expect_dir("ZOO_MY_ID=1", IMAGE_CONFLUENT, IMAGE_NONE, OFFICIAL);
}

Test(container_images, server_port_and_user_variables_outrank_an_empty_volume)
{
    expect_dir("ZOOKEEPER_CLIENT_PORT=32181", IMAGE_OFFICIAL, IMAGE_NONE,
               CONFLUENT);
    expect_dir("ZOOKEEPER_CLIENT_PORT=2181 ZOOKEEPER_SERVER_ID=1 "
               "ZOOKEEPER_SERVERS=a:2888:3888;b:2888:3888;c:2888:3888",
               IMAGE_OFFICIAL, IMAGE_NONE, CONFLUENT);
    expect_dir("ZOOKEEPER_CLIENT_PORT=2181 ZOO_ENABLE_AUTH=yes "
               "ZOO_SERVER_USERS=a ZOO_SERVER_PASSWORDS=b",
               IMAGE_OFFICIAL, IMAGE_NONE, BITNAMI);
    expect_dir("ZOO_MY_ID=1 ZOOKEEPER_CLIENT_PORT=2181 "
               "ZOO_SERVERS=server.1=a:2888:3888",
               IMAGE_CONFLUENT, IMAGE_NONE, OFFICIAL);
}

Test(container_images, volume_with_data_outranks_the_variables)
{
    expect_dir("ZOOKEEPER_CLIENT_PORT=32181", IMAGE_OFFICIAL, IMAGE_OFFICIAL,
               OFFICIAL);
}

Test(container_images, bitnami_is_detected_without_allow_anonymous_login)
{
    expect_dir("", IMAGE_BITNAMI, IMAGE_NONE, BITNAMI);
    expect_dir("", IMAGE_NONE, IMAGE_BITNAMI, BITNAMI);
    expect_dir("ZOO_SERVER_ID=2", IMAGE_NONE, IMAGE_NONE, BITNAMI);
    expect_dir("ZOO_TLS_CLIENT_ENABLE=yes", IMAGE_NONE, IMAGE_NONE, BITNAMI);
    expect_dir("ZOO_SERVERS=a:2888:3888,b:2888:3888", IMAGE_NONE, IMAGE_NONE,
               BITNAMI);
    expect_dir("ZOO_MY_ID=2", IMAGE_BITNAMI, IMAGE_NONE, OFFICIAL);
}

Test(container_images, existing_data_in_the_official_directory_stays_in_use)
{
    char *environment[] = {NULL};
    const struct settings_input input = {.environment = environment,
                                         .report = ignore,
                                         .mounted_for = IMAGE_BITNAMI,
                                         .official_in_use = true};
    struct settings settings;

    settings_read(&settings, &input);
    cr_expect_str_eq(settings_find(&settings, "dataDir"), OFFICIAL);
    settings_deinit(&settings);
}
