/* Tests of the settings that a member sends to a joining server. */
#include <criterion/criterion.h>

#include "config_rig.h"
#include "server/config/config_internal.h"

Test(server_config_sharing, every_supported_key_is_classified)
{
    size_t count;
    const struct config_key *keys = config_keys(&count);

    for (size_t i = 0; i < count; i++) {
        cr_expect(keys[i].class != CONFIG_WORKS ||
                      keys[i].sharing != CONFIG_UNCLASSIFIED,
                  "%s", keys[i].name);
    }
}

Test(server_config_sharing, passwords_and_machine_keys_are_not_sent)
{
    struct config config = {0};
    struct buf text = {0}, said = {0};

    cr_assert_eq(config_rig_parse(&config,
                                  "dataDir=/d\nclientPort=2181\nlogFile=/log\n"
                                  "snapCount=5\nmaxCnxns=1\nmaxCnxns=2\n"
                                  "ssl.keyStore.password=hunter2\n"
                                  "ssl.keyStore.location=/a\\\\b\n",
                                  &said),
                 0);
    buf_deinit(&said);
    config_format_shared(
        &config, !config.ensemble ? config_own_server_line(&config) : NULL,
        &text);
    cr_expect_str_eq(buf_text(&text),
                     "myid=1\nclientPort=2181\ntickTime=3000\ninitLimit=10\n"
                     "syncLimit=5\nmaxCnxns=2\nssl.keyStore.password=\n"
                     "ssl.keyStore.location=/a\\\\b\n");
    buf_deinit(&text);
    config_deinit(&config);
}

Test(server_config_sharing, continued_lines_and_aliases_are_commented_out)
{
    struct config_settings keys = {0};
    struct buf text = {0};

    config_settings_add(&keys, "enforce.auth.schemes", "");
    config_comment_out(SLICE_LITERAL("# a\nzookeeper.enforce.auth.scheme=a,\\\n"
                                     "  b\nmaxCnxns=1\\"),
                       &keys, &text);
    cr_expect_str_eq(buf_text(&text),
                     "# a\n#zookeeper.enforce.auth.scheme=a,\\\n#  b\n"
                     "maxCnxns=1\\\n\n");
    buf_deinit(&text);
    config_settings_deinit(&keys);
}
