/* Fuzzes the server's parsers of HTTP header values and of the configuration
 * text that fuzz_config.c does not reach. */
#include <inttypes.h>

#include "base/text_file.h"
#include "http/csrf.h"
#include "http/gateway/etag.h"
#include "server/config/config.h"
#include "server/config/secrets.h"
#include "tests/fuzz/parsers/targets.h"

/* ---- The input contains the headers If-Match, Host and Origin, separated by
 * "|". Entity tags must survive a round trip, and a write from a browser must
 * be rejected without the token. */

static void check_etags(const char *list)
{
    bool valid = etag_list_is_valid(list);
    struct etag tag, again;

    while (etag_parse_next(&list, &tag)) {
        struct buf text = {0};
        const char *numbers;

        CHECK(tag.count <= ETAG_NUMBERS);
        for (size_t i = 0; i < tag.count; i++) {
            buf_printf(&text, "%s%" PRId64, i == 0 ? "" : "-", tag.numbers[i]);
        }
        numbers = buf_text(&text);
        etag_parse_numbers(numbers, numbers + text.len, &again);
        CHECK(again.count == tag.count);
        CHECK(memcmp(again.numbers, tag.numbers, tag.count * sizeof(int64_t)) ==
              0);
        buf_deinit(&text);
    }
    CHECK(!valid || *list == '\0' || strcmp(list, "*") == 0);
}

static void run_http_headers(char *text)
{
    static const struct csrf csrf = {.names = "a.example"};
    static struct http_fields headers = {.count = 2};
    char *host = fuzz_split(text), *origin = fuzz_split(host);

    check_etags(text);
    headers.items[0] = (struct http_field){"Host", host};
    headers.items[1] = (struct http_field){"Origin", origin};
    CHECK(csrf_check_write_request(&csrf, &headers) != NULL);
    CHECK(csrf_is_cross_site(&headers) || strcasestr(origin, host) != NULL);
    /* A domain name that is not listed must be rejected. */
    if (host[0] == 'x' && host[strcspn(host, ".:")] == '.' &&
        strlen(host) < 256) {
        CHECK(!csrf_host_is_allowed(&csrf, host));
    }
    (void)csrf_host_is_allowed(&csrf, origin);
}

const struct fuzz_target fuzz_http_headers = {
    .run_text = run_http_headers,
    .texts =
        FUZZ_TEXTS("\"1-22-3-4\", W/\"5\",\"x\"|x.example:1|http://x.example:1",
                   "*|[::1]:80|a.example")};

/* ---- A valid zoo.cfg must remain valid after a membership change has replaced
 * its server lines with a reference to the dynamic file. */

static void ignore_report(void *arg, bool error, const char *line)
{
    (void)arg;
    (void)error;
    CHECK(line[0] != '\0');
}

static bool parse_config(struct slice text, struct config *config)
{
    return config_parse(config, "zoo.cfg", (const char *)text.ptr, text.len,
                        ignore_report, NULL) == 0;
}

static void run_config_edit(struct slice input)
{
    const struct server_line own = {.client_port = 2181};
    struct config before = {0}, after = {0};
    struct buf text = {0}, edited = {0};
    const char *why;

    /* Decode the file before editing it, as the server does. */
    if (text_decode(input, &text, &why) == 0 && parse_config(input, &before) &&
        before.servers_count > 1) {
        config_edit_members(buf_bytes(&text), "/dynamic.1", &own, true,
                            &edited);
        if (!parse_config(buf_bytes(&edited), &after)) {
            /* The dynamic file is not read, so supply the client port that it
             * would contain, and do not require a server list. */
            config_deinit(&after);
            buf_append_text(&edited,
                            "clientPort=2181\nstandaloneEnabled=true\n");
            CHECK(parse_config(buf_bytes(&edited), &after));
        }
        CHECK(after.servers_count == 0);
        CHECK(strcmp(after.dynamic_file, "/dynamic.1") == 0);
        CHECK(strcmp(after.data_dir, before.data_dir) == 0);
    }
    config_deinit(&before);
    config_deinit(&after);
    buf_deinit(&text);
    buf_deinit(&edited);
}

const struct fuzz_target fuzz_config_edit = {
    .run = run_config_edit,
    .texts = FUZZ_TEXTS(
        "\xef\xbb\xbfserver.1=a:1:2\r\n# c\\\n\fserver\\.2 : b\\\n:1:2\n"
        "clientPort=3\ninitLimit=1\nsyncLimit=1\ndataDir=/d\n"
        "standaloneEnabled=false")};

/* ---- The secrets of an ensemble must have a valid length, and must not appear
 * in error messages. */

static void run_secrets(struct slice input)
{
    const char *path = fuzz_write_file("secrets", input);
    struct config_secrets secrets;
    struct buf why = {0};

    if (config_secrets_read(path, &secrets, &why) != 0) {
        CHECK(secrets.count == 0 && why.len > 0);
        CHECK(strstr(buf_text(&why), "0123456789") == NULL);
    } else {
        CHECK(secrets.count >= 1 && secrets.count <= CONFIG_SECRETS_MAX);
    }
    for (size_t i = 0; i < secrets.count; i++) {
        CHECK(secrets.items[i].len >= CONFIG_SECRET_SIZE_MIN);
        CHECK(secrets.items[i].len <= CONFIG_SECRET_SIZE_MAX);
    }
    buf_deinit(&why);
}

const struct fuzz_target fuzz_secrets = {
    .run = run_secrets,
    .texts = FUZZ_TEXTS("\xef\xbb\xbf"
                        "0123456789abcdef\r\n# c\n 0123456789abcdefg")};
