/* Detects common mistakes in configuration keys, values and paths. In a
 * properties file, everything after the key is part of the value, including
 * quotes, comments and template variables. */
#include <ctype.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/array_size.h"
#include "base/edit_distance.h"
#include "base/parse.h"
#include "server/config/config_internal.h"

#define SHA1_BASE64_LEN 28
/* In a shorter key, one edit can produce an unrelated word. */
#define FUZZY_KEY_LEN_MIN 7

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

static bool is_sha1(struct slice text)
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

bool config_is_digest_id(struct slice id)
{
    size_t name_len = parse_until(id, ':').len;

    return name_len > 0 && name_len < id.len &&
           is_sha1(slice_after(id, name_len + 1));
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
        return ": the value contains an invisible character, such as a "
               "no-break space";
    }
    if (is_quoted(value)) {
        return ": quotes are treated as part of the value; remove them";
    }
    if (contains_any(value, comments)) {
        return ": a comment must be on its own line and begin with #";
    }
    if (has_placeholder(value)) {
        return ": variables are not expanded";
    }
    if (len > 0 && (value[len - 1] == ';' || value[len - 1] == ',')) {
        return ": the trailing punctuation is treated as part of the value; "
               "remove it";
    }
    return "";
}

const char *config_key_typo(const char *key)
{
    static const struct {
        const char *start, *hint;
    } typos[] = {
        {";", ": comments must begin with #"},
        {"//", ": comments must begin with #"},
        {"--", ": comments must begin with #"},
        {"[", ": sections are not supported"},
        {"\"", ": keys must not be quoted"},
        {"'", ": keys must not be quoted"},
        {"-D", ": remove the -D prefix, which is Java command-line syntax"},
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
            return ": shell syntax is not supported; use KEY=VALUE";
        }
    }
    return "";
}

/* Copies key without the characters that separate words. Returns false if the
 * result does not fit. */
static bool strip_separators(const char *key, char out[EDIT_DISTANCE_LEN_MAX])
{
    size_t len = 0;

    for (; *key != '\0'; key++) {
        if (strchr("._-", *key) != NULL) {
            continue;
        }
        if (len == EDIT_DISTANCE_LEN_MAX - 1) {
            return false;
        }
        out[len++] = *key;
    }
    out[len] = '\0';
    return true;
}

/* Returns the key for a name that people commonly guess, or NULL. The name must
 * not contain separators. */
static const char *find_guessed_key(const char *name)
{
    static const struct {
        const char *guess, *key;
    } guesses[] = {
        {"logDir", "dataLogDir"},
        {"txnLogDir", "dataLogDir"},
        {"transactionLogDir", "dataLogDir"},
        {"snapDir", "dataDir"},
        {"snapshotDir", "dataDir"},
        {"adminPort", "admin.serverPort"},
        {"adminAddress", "admin.serverAddress"},
        {"clientAddress", "clientPortAddress"},
        {"securePort", "secureClientPort"},
        {"metricsPort", "metricsProvider.httpPort"},
        {"maxClientConnections", "maxClientCnxns"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(guesses); i++) {
        if (strcasecmp(name, guesses[i].guess) == 0) {
            return guesses[i].key;
        }
    }
    return NULL;
}

/* Returns true if name differs from the known key by at most `edits` edits.
 * A short key matches only if no edits are allowed. */
static bool is_similar(const char *name, const char *known, size_t edits)
{
    size_t name_len = strlen(name), known_len = strlen(known);

    if (edits > 0 && known_len < FUZZY_KEY_LEN_MIN) {
        return false;
    }
    /* Compare the lengths first, because computing the distance is expensive
     * and an edit changes the length by at most one. */
    return name_len <= known_len + edits && known_len <= name_len + edits &&
           edit_distance(name, known, true) <= edits;
}

/* Returns the only key that differs from name by at most `edits` edits,
 * ignoring case and separators. Returns NULL if no key or several keys do. */
static const char *find_similar_key(const char *name, size_t edits)
{
    size_t count;
    const struct config_key *keys = config_keys(&count);
    const char *found = NULL;

    for (size_t i = 0; i < count; i++) {
        char known[EDIT_DISTANCE_LEN_MAX];

        if (!strip_separators(keys[i].name, known) ||
            !is_similar(name, known, edits)) {
            continue;
        }
        if (found != NULL) {
            return NULL;
        }
        found = keys[i].name;
    }
    return found;
}

const char *config_key_suggest(const char *name)
{
    char stripped[EDIT_DISTANCE_LEN_MAX];
    const char *key;

    if (!strip_separators(name, stripped)) {
        return NULL;
    }
    key = find_guessed_key(stripped);
    /* Allow only one edit, because two can already reverse the meaning of a
     * key, as in "min" and "max". */
    for (size_t edits = 0; key == NULL && edits <= 1; edits++) {
        key = find_similar_key(stripped, edits);
    }
    return key;
}

static const char *find_path_typo(const char *path)
{
    const char *typo = config_find_typo(path);

    if (*path == '\0') {
        typo = ": the path must not be empty";
    } else if (*typo == '\0' && path[0] == '~') {
        typo = ": ~ is not expanded; use an absolute path";
    } else if (*typo == '\0' && isalpha((unsigned char)path[0]) &&
               path[1] == ':') {
        typo = ": Windows paths are not supported";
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
        config_warning(parser, line,
                       "%s: \"%s\"%s (using the path anyway because it exists)",
                       key, shown, typo);
    } else if (*typo != '\0') {
        config_error(parser, line, "%s: \"%s\"%s", key, shown, typo);
    } else if (is_implicitly_relative(path)) {
        config_warning(
            parser, line,
            "%s: \"%s\" is relative to the working directory; use an absolute "
            "path, or prefix it with ./ if this is intended",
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
    if (config->operator_socket != NULL &&
        strcmp(config->operator_socket, CONFIG_NO_SOCKET) != 0) {
        config_path_check(parser, "operatorSocket", config->operator_socket);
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
