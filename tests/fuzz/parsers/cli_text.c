/* Fuzzes the parsers of command-line arguments, of JSON input and of the
 * container's environment. */
#include <inttypes.h>
#include <stdlib.h>

#include "admin/import/export_format.h"
#include "admin/import/input.h"
#include "base/array_size.h"
#include "base/byte_size.h"
#include "base/duration.h"
#include "base/text_file.h"
#include "client-lib/acl_text.h"
#include "proto/path.h"
#include "tests/fuzz/parsers/targets.h"
#include "tools/container/java_options.h"
#include "tools/container/settings.h"
#include "tools/corral/text.h"

/* ---- The shell's words must survive being quoted and split again. */

static void run_words(char *text)
{
    struct cli_words words, again;
    struct buf line = {0};
    const char *reason = NULL;

    if (cli_words_split(text, &words, &reason) != 0) {
        CHECK(reason != NULL && words.count == 0);
        return;
    }
    CHECK(words.items[words.count] == NULL);
    for (int i = 0; i < words.count; i++) {
        cli_word_quote(&line, words.items[i]);
        buf_append_text(&line, " ");
    }
    CHECK(cli_words_split(buf_text(&line), &again, &reason) == 0);
    CHECK(again.count == words.count);
    for (int i = 0; i < words.count; i++) {
        CHECK(strcmp(words.items[i], again.items[i]) == 0);
    }
    cli_words_deinit(&words);
    cli_words_deinit(&again);
    buf_deinit(&line);
}

const struct fuzz_target fuzz_words = {
    .run_text = run_words,
    .texts = FUZZ_TEXTS("set /a\\ b 'c \"d' \"\\x41\\n\\\"\"e '' # f")};

/* ---- Durations and sizes must agree with floating-point arithmetic. */

/* Returns the milliseconds in a valid duration, and counts its components. */
static double estimate_duration(const char *text, int *parts)
{
    static const double units[] = {1e3, 6e4, 36e5, 864e5, 6048e5};
    static const char letters[] = "smhdw";
    double total = 0;

    for (*parts = 0; *text != '\0'; ++*parts) {
        char *unit;
        double count = strtod(text, &unit);

        if (strncmp(unit, "ms", 2) == 0) {
            total += count;
            text = unit + 2;
        } else if (*unit == '\0') {
            total += count * units[0];
            text = unit;
        } else {
            CHECK(strchr(letters, *unit) != NULL);
            total += count * units[strchr(letters, *unit) - letters];
            text = unit + 1;
        }
    }
    return total;
}

static void run_duration(char *text)
{
    int64_t value, limited;

    if (duration_parse(text, INT64_MAX, &value)) {
        int parts;
        double estimate = estimate_duration(text, &parts);

        /* Each component is rounded up to a whole millisecond. */
        CHECK((double)value >= estimate * (1 - 1e-9));
        CHECK((double)value <= estimate * (1 + 1e-9) + parts);
        CHECK(duration_parse(text, value, &limited) && limited == value);
        CHECK(value == 0 || !duration_parse(text, value - 1, &limited));
    }
    if (byte_size_parse(text, &value)) {
        int64_t count = strtoll(text, NULL, 10);
        const char *unit = text + strspn(text, "0123456789.");
        int letter = *unit | 0x20;
        int shift = letter == 'k' ? 10 : letter == 'm' ? 20 : 30;

        shift = *unit == '\0' ? 0 : shift;
        CHECK(value >> shift == count);
        CHECK(strchr(text, '.') != NULL || value % (INT64_C(1) << shift) == 0);
    }
}

const struct fuzz_target fuzz_duration = {
    .run_text = run_duration,
    .texts = FUZZ_TEXTS("1w2d1.5h30m.25s7ms", "0.0001", "8589934591G")};

/* ---- An ACL must survive a round trip. Subtree ACLs use the same text. */

static void format_acl(const struct corral_acl_list *acl, struct buf *out)
{
    for (size_t i = 0; i < acl->count; i++) {
        char perms[6];

        CHECK((acl->items[i].perms & ~CORRAL_PERM_ALL) == 0);
        acl_perms_format(acl->items[i].perms, perms);
        CHECK(acl_perms_parse(perms) == acl->items[i].perms);
        buf_printf(out, "%s%s:%s:%s", i == 0 ? "" : ",", acl->items[i].scheme,
                   acl->items[i].id, perms);
    }
}

static void run_acl(char *text)
{
    struct buf first = {0}, second = {0};
    struct cli_acl acl, again;
    const char *reason = NULL;

    if (cli_acl_parse(text, &acl, &reason) != 0) {
        CHECK(reason != NULL);
        return;
    }
    CHECK(acl.list.count > 0);
    format_acl(&acl.list, &first);
    CHECK(cli_acl_parse(buf_text(&first), &again, &reason) == 0);
    CHECK(again.list.count == acl.list.count);
    format_acl(&again.list, &second);
    CHECK(slice_equal(buf_bytes(&first), buf_bytes(&second)));
    cli_acl_deinit(&acl);
    cli_acl_deinit(&again);
    buf_deinit(&first);
    buf_deinit(&second);
}

const struct fuzz_target fuzz_acl = {
    .run_text = run_acl,
    .texts =
        FUZZ_TEXTS("world:anyone:r,x509:CN=a,O=b:awdc,ip:::1:-", "creator")};

/* ---- The fields of an accepted request body or line of an export file must be
 * in range, and a rejection must have a reason. */

static void check_export_line(struct slice input)
{
    struct export_line line;
    struct buf why = {0};

    if (export_line_parse((const char *)input.ptr, input.len, &line, &why) !=
        0) {
        CHECK(why.len > 0 && line.json == NULL);
        buf_deinit(&why);
        return;
    }
    CHECK(line.path == NULL || path_is_valid(slice_from_text(line.path)));
    CHECK(line.root == NULL || path_is_valid(slice_from_text(line.root)));
    /* Each line is exactly one of a znode, the header and the trailer. */
    CHECK((line.path != NULL) + (line.root != NULL) + (line.nodes >= 0) == 1);
    CHECK(line.len <= input.len && line.sequence >= -1);
    buf_append(&why, slice_make(line.data, line.len));
    format_acl(&line.acl, &why);
    export_line_deinit(&line);
    buf_deinit(&why);
}

static void check_request_body(cJSON *json, size_t size)
{
    cJSON *field = cJSON_GetObjectItemCaseSensitive(json, "acl");
    struct corral_acl_list acl;
    struct buf why = {0};
    struct slice path;
    int64_t version;

    if (!input_validate_object(json, "path",
                               "op data version kind ttl_ms sequential acl "
                               "count hard_bytes",
                               &why)) {
        CHECK(why.len > 0);
        buf_deinit(&why);
        return;
    }
    path = input_bytes(json, "path");
    CHECK(path.ptr != NULL && strlen(input_text(json, "path")) == path.len);
    CHECK(path.len + input_bytes(json, "data").len <= size);
    version = input_number(json, "version", -1);
    CHECK(version >= -1 && version <= INT32_MAX);
    CHECK(input_number(json, "ttl_ms", 0) < INT64_C(1) << 40);
    if (input_parse_acl(field, &acl, &why)) {
        CHECK(why.len == 0 && acl.count > 0);
        format_acl(&acl, &why);
    }
    CHECK(why.len > 0);
    input_acl_free(field, &acl);
    buf_deinit(&why);
}

static void run_json(struct slice input)
{
    const char *why = NULL;
    cJSON *json = input_parse_text(input, &why);

    CHECK((json == NULL) == (why != NULL));
    if (json != NULL) {
        check_request_body(json, input.len);
        cJSON_Delete(json);
        check_export_line(input);
    }
}

const struct fuzz_target fuzz_json = {
    .run = run_json,
    .texts = FUZZ_TEXTS(
        "{\"corral_export\":1,\"root\":\"/a\"}", "{\"nodes\":1}",
        "{\"path\":\"/\\u00e9\",\"data_base64\":\"AP8=\",\"sequence\":3,"
        "\"acl\":[{\"scheme\":\"ip\",\"id_base64\":\"Ojox\",\"perms\":\"r\"}]}",
        "{\"op\":\"create\",\"path\":\"/a\",\"data\":null,\"version\":-1,"
        "\"ttl_ms\":1e3,\"sequential\":true,\"acl\":\"open\"}\n")};

/* ---- The container's variables, separated by "|", must either be rejected or
 * produce exactly one line of zoo.cfg for each setting. */

static char *read_variable_file(void *arg, const char *path, const char **why)
{
    (void)arg;
    *why = "no such file";
    return path[0] == '/' ? mem_copy_text(path + 1) : NULL;
}

static void count_errors(void *arg, bool error, const char *line)
{
    CHECK(line[0] != '\0');
    *(size_t *)arg += error;
}

static void run_container(char *text)
{
    char *environment[32] = {NULL};
    size_t errors = 0, lines = 0;
    const struct settings_input input = {.environment = environment,
                                         .read_file = read_variable_file,
                                         .report = count_errors,
                                         .arg = &errors};
    struct settings settings;
    struct slice rest, line;
    struct buf config = {0};

    for (size_t i = 0; i + 1 < ARRAY_SIZE(environment) && *text != '\0'; i++) {
        environment[i] = text;
        text = fuzz_split(text);
    }
    settings_read(&settings, &input);
    CHECK(settings.errors == errors);
    settings_print(&settings, "/conf", (struct slice){0}, &config);
    for (rest = buf_bytes(&config); text_next_line(&rest, &line);) {
        lines++;
    }
    CHECK(errors > 0 || lines == settings.items_count +
                                     (settings.jaas.len > 0) +
                                     (settings.secrets.len > 0));
    CHECK(settings_find(&settings, "dataDir") != NULL);
    settings.input = &input;
    java_options_format(&settings, &config);
    CHECK(settings.errors == errors);
    settings_deinit(&settings);
    buf_deinit(&config);
}

const struct fuzz_target fuzz_container = {
    .run_text = run_container,
    .texts = FUZZ_TEXTS(
        "ZOO_MY_ID=1|ZOO_SERVERS='server.1=a:1:2 server.2=b:1:2'|ZOO_PORT=21|"
        "ZOO_CFG_EXTRA=a=b, c #d|JVMFLAGS=-Xmx1g -Dzookeeper.skipACL=yes",
        "ZOO_SERVER_ID=2|ZOO_SERVERS=a:1:2::1,b:1:2::2|ZOO_ENABLE_AUTH=yes|"
        "ZOO_SERVER_USERS=u|ZOO_SERVER_PASSWORDS_FILE=/p\"|ZOO_CFG_a_b=c|"
        "ZOO_ENABLE_QUORUM_AUTH=1|ZOO_QUORUM_LEARNER_PASSWORD=q|"
        "ZOO_TLS_CLIENT_ENABLE=true",
        "ZOO_DATA_DIR=/a\nb",
        "ZOOKEEPER_SERVER_ID=1|ZOOKEEPER_SERVERS=a:1:2;b:1:2|"
        "ZOOKEEPER_TICK_TIME=9|ZOOKEEPER_LOG4J_ROOT_LOGLEVEL=WARN,x")};
