/* Tests of the effective settings that --check-config prints. */
#include <criterion/criterion.h>

#include "base/buf.h"
#include "config_rig.h"

#define BASE CONFIG_BASE
#define ENSEMBLE                      \
    BASE "initLimit=1\nsyncLimit=1\n" \
         "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"

/* Parses the printed settings of `text` into `again`, and checks that they are
 * valid and print identically. The caller must call config_deinit(again). */
static void round_trip(const char *text, struct config *again)
{
    struct config config = {0};
    struct buf first = {0}, second = {0};

    config_rig_accept(&config, text);
    config_print(&config, &first);
    config_rig_accept(again, buf_text(&first));
    config_print(again, &second);
    cr_expect_str_eq(buf_text(&first), buf_text(&second));
    buf_deinit(&first);
    buf_deinit(&second);
    config_deinit(&config);
}

Test(server_config_print, printed_settings_read_back_the_same)
{
    struct config again = {0};

    round_trip(BASE "tickTime=200\npreAllocSize=128\n"
                    "clientPortAddress=::1\nlogLevel=warn\n"
                    "dataLogDir=./a\\\\b c\n"
                    "4lw.commands.whitelist=*\ndiskReserve=1M\n"
                    "server.3=h:1:2\n",
               &again);
    cr_expect_eq(again.tick_ms, 200);
    config_deinit(&again);
}

Test(server_config_print, printed_settings_are_a_valid_configuration)
{
    static const char *const texts[] = {
        BASE "outputMark=64M\n",
        BASE "group.1=\\\\u\n",
        BASE "weight.1=1\\nskipACL=yes\n",
        "dataDir=/d\nserver.1=h:1:2;123456789012:3\n",
        ENSEMBLE "group.1=1:2,group.2=3\n",
        ENSEMBLE "group.1=1:2\\ngroup.2=3\\nversion=1\n",
        ENSEMBLE "group.1=1:\\r2:3\n",
        ENSEMBLE "group.1=1:2:3,#\\\\u\n",
    };

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct config again = {0};

        round_trip(texts[i], &again);
        config_deinit(&again);
    }
}

/* Servers of different releases compare the published text byte by byte. */
Test(server_config_print, escaping_does_not_change_the_published_groups)
{
    struct config again = {0};

    round_trip(ENSEMBLE "group.1=1:\\r2\\ngroup.2=3\n", &again);
    cr_expect_str_eq(again.votes, "group.1=1:\r2\ngroup.2=3\n");
    config_deinit(&again);
}

Test(server_config_print, disabled_defaults_of_tls_dir_stay_disabled)
{
    struct config again = {0};

    round_trip(BASE "tlsDir=/t\nadministrators=\n"
                    "ssl.crlFile=/c\nssl.quorum.crlFile=\n",
               &again);
    cr_expect_null(again.administrators);
    cr_expect_null(again.peer_tls.revoked_file);
    config_deinit(&again);
}
