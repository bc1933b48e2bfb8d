/* Detects common mistakes in configuration keys, values and paths. In a
 * properties file, everything after the key is part of the value, including
 * quotes, comments and template variables. */
#include <ctype.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/array_size.h"
#include "server/config/config_internal.h"

#define SHA1_BASE64_LEN 28

/* Returns true if text contains any of the strings in `parts`, which is a
 * NULL-terminated array. */
static bool contains_any(const char *text, const char *const *parts)
{
    for (; *parts != NULL; parts++) {
        if (strstr(text, *parts) != NULL) {
            return true;
        }
    }
    return false;
}

/* Returns true if text contains an invisible character, typically copied from a
 * web page or from the start of a file. */
bool config_has_invisible_char(const char *text)
{
    static const char *const characters[] = {
        "\xc2\xa0",     /* no-break space */
        "\xc2\xad",     /* soft hyphen */
        "\xe2\x80\x8b", /* zero width space */
        "\xe2\x80\xaf", /* narrow no-break space */
        "\xe3\x80\x80", /* ideographic space */
        "\xef\xbb\xbf", /* byte order mark */
        NULL};

    return contains_any(text, characters);
}

bool config_has_control_char(const char *text)
{
    for (const char *c = text; *c != '\0'; c++) {
        if ((unsigned char)*c < ' ' || *c == 0x7f) {
            return true;
        }
    }
    return false;
}

bool config_is_sha1(struct slice text)
{
    static const char digits[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    size_t len = 0;

    while (len < text.len &&
           memchr(digits, text.ptr[len], sizeof(digits) - 1) != NULL) {
        len++;
    }
    return text.len == SHA1_BASE64_LEN && len == SHA1_BASE64_LEN - 1 &&
           text.ptr[len] == '=';
}

static bool is_quoted(const char *text)
{
    static const char *const marks[] = {
        "\"", "'", "`", "\xe2\x80\x98", "\xe2\x80\x9c", "\xe2\x80\x9e"};

    for (size_t i = 0; i < ARRAY_SIZE(marks); i++) {
        if (strncmp(text, marks[i], strlen(marks[i])) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_placeholder(const char *text)
{
    const char *dollar = strchr(text, '$');

    return strstr(text, "{{") != NULL ||
           (dollar != NULL &&
            (isalpha((unsigned char)dollar[1]) || dollar[1] == '_' ||
             dollar[1] == '{' || dollar[1] == '('));
}

const char *config_find_typo(const char *value)
{
    static const char *const comments[] = {" #",  "\t#",  " ;", "\t;",
                                           " //", "\t//", NULL};
    size_t len = strlen(value);

    if (config_has_invisible_char(value)) {
        return ": an invisible character, such as a no-break space, is in it";
    }
    if (is_quoted(value)) {
        return ": quotes belong to the value here: leave them out";
    }
    if (contains_any(value, comments)) {
        return ": a comment needs a line of its own, which begins with #";
    }
    if (has_placeholder(value)) {
        return ": nothing is put in the place of a variable here";
    }
    if (len > 0 && (value[len - 1] == ';' || value[len - 1] == ',')) {
        return ": the sign at its end belongs to the value here: leave it out";
    }
    return "";
}

const char *config_key_typo(const char *key)
{
    static const struct {
        const char *start, *hint;
    } typos[] = {
        {";", ": a comment begins with #"},
        {"//", ": a comment begins with #"},
        {"--", ": a comment begins with #"},
        {"[", ": there are no sections here"},
        {"\"", ": keys have no quotes"},
        {"'", ": keys have no quotes"},
        {"-D", ": -D belongs to Java's command line: leave it out"},
    };
    static const char *const shell_words[] = {"export",  "set",      "setenv",
                                              "declare", "readonly", "local"};

    for (size_t i = 0; i < ARRAY_SIZE(typos); i++) {
        if (strncmp(key, typos[i].start, strlen(typos[i].start)) == 0) {
            return typos[i].hint;
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(shell_words); i++) {
        if (strcasecmp(key, shell_words[i]) == 0) {
            return ": a line begins with its key, as no shell reads it";
        }
    }
    return "";
}

static const char *find_path_typo(const char *path)
{
    const char *typo = config_find_typo(path);

    if (*path == '\0') {
        typo = ": a path cannot be empty";
    } else if (*typo == '\0' && path[0] == '~') {
        typo = ": only a shell puts a directory in the place of ~";
    } else if (*typo == '\0' && isalpha((unsigned char)path[0]) &&
               path[1] == ':') {
        typo = ": it is a path of Windows";
    }
    return typo;
}

static bool path_exists(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0;
}

const char *config_path_typo(const char *path)
{
    const char *typo = path_exists(path) ? "" : find_path_typo(path);

    return *typo != '\0' ? typo + strlen(": ") : NULL;
}

/* Returns true for a relative path that does not start with "./" or "../".
 * ZooKeeper also warns about such paths. */
static bool is_implicitly_relative(const char *path)
{
    size_t dots = strspn(path, ".");

    return path[0] != '/' &&
           (dots == 0 || dots > 2 || (path[dots] != '/' && path[dots] != '\0'));
}

void config_path_check(struct config_parser *parser, const char *key,
                       const char *path)
{
    size_t line = config_key_line_number(parser, key);
    const char *typo = find_path_typo(path);
    char shown[CONFIG_SANITIZED_SIZE];

    (void)config_sanitize(path, shown);
    if (*typo != '\0' && parser->files && path_exists(path)) {
        config_warning(parser, line, "%s: \"%s\"%s; but it exists, and is used",
                       key, shown, typo);
    } else if (*typo != '\0') {
        config_error(parser, line, "%s: \"%s\"%s", key, shown, typo);
    } else if (is_implicitly_relative(path)) {
        config_warning(parser, line,
                       "%s: \"%s\" depends on where corrald is started: begin "
                       "it with /, or with ./ if that is meant",
                       key, shown);
    }
}

void config_paths_check(struct config_parser *parser)
{
    const struct config *config = parser->config;

    if (config->data_dir != NULL && parser->data_dir == NULL) {
        config_path_check(parser, "dataDir", config->data_dir);
    }
    if (config->log_dir != NULL) {
        config_path_check(parser, "dataLogDir", config->log_dir);
    }
    if (config->archive_dir != NULL) {
        config_path_check(parser, "archiveDir", config->archive_dir);
    }
    if (config->log_file != NULL) {
        config_path_check(parser, "logFile", config->log_file);
    }
    if (config->audit_file != NULL) {
        config_path_check(parser, "audit.file", config->audit_file);
        if (!config->audit_enable) {
            config_warning(
                parser, config_key_line_number(parser, "audit.file"),
                "audit.file has no effect without audit.enable=true");
        }
    }
}
