/* Builds the table of all configuration keys, and searches it. The supported
 * keys come from proto/config_keys.def, and the other keys of ZooKeeper from
 * unsupported_keys.def. */
#include <ctype.h>

#include "base/array_size.h"
#include "server/config/config_internal.h"

#define ALPHANUMERIC \
    "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* The types in config_keys.def. enum config_type describes most of them. */
#define RANGE(kind, least, most, unit) \
    .type = (kind), .min = (least), .max = (most), .scale = (unit)
#define TYPE_INT(least, most) RANGE(CONFIG_INT, least, most, 1)
/* These types are integers whose unit appears in the manual. */
#define TYPE_MS TYPE_INT
#define TYPE_TICKS TYPE_INT
#define TYPE_SECONDS TYPE_INT
#define TYPE_DAYS TYPE_INT
#define TYPE_PORT TYPE_INT(0, 65535)
/* A number of bytes. */
#define TYPE_SIZE(least, most) RANGE(CONFIG_SIZE, least, most, 1)
#define TYPE_LIMIT(most) RANGE(CONFIG_LIMIT, INT32_MIN, most, 1)
/* A number of KiB, stored in bytes. */
#define TYPE_KIB(least, most) RANGE(CONFIG_INT, least, most, 1024)
/* If the member is a bool, the first choice means false. */
#define TYPE_CHOICE(...) \
    .type = CONFIG_CHOICE, .choices = ((const char *const[]){__VA_ARGS__, NULL})
#define TYPE_BOOL .type = CONFIG_BOOL
#define TYPE_YES_NO .type = CONFIG_YES_NO
#define TYPE_TEXT .type = CONFIG_TEXT
#define TYPE_PATH .type = CONFIG_PATH
#define TYPE_HOST .type = CONFIG_HOST
#define TYPE_WORDS .type = CONFIG_WORDS
#define TYPE_DIGEST .type = CONFIG_DIGEST
#define TYPE_LINES .type = CONFIG_LINES
#define TYPE_IDS .type = CONFIG_IDS
#define TYPE_PROVIDER .type = CONFIG_PROVIDER
#define TYPE_FEATURES .type = CONFIG_FEATURES
#define TYPE_SERVER_LINE .type = CONFIG_SERVER
#define TYPE_VOTES .type = CONFIG_VOTES
#define TYPE_SOURCE .type = CONFIG_SOURCE
/* A key that does not exist in ZooKeeper. */
#define TYPE_CORRAL(kind) TYPE_##kind
/* A value that is never printed. */
#define TYPE_SECRET(kind) TYPE_##kind, .secret = true
/* A number for which the nearest value in the range is a safe substitute. */
#define TYPE_CLAMPED(kind) TYPE_##kind, .clamped = true
/* A key that may be set to an empty value, or to 0, to select the default. */
#define TYPE_OPTIONAL(kind) TYPE_##kind, .harmless = ""
#define TYPE_OR_ZERO(kind) TYPE_##kind, .harmless = "0"
#define TYPE_PASSWORD TYPE_SECRET(OPTIONAL(TEXT))

/* Converts the rows of config_keys.def into elements of keys[]. */
#define KEY(text, shared, member, kind, value, description) \
    {.name = (text),                                        \
     .sharing = CONFIG_##shared,                            \
     member,                                                \
     TYPE_##kind,                                           \
     .initial = (value)},
#define UNSET(text) NULL
#define MEMBER(field)                                         \
    .stored = true, .offset = offsetof(struct config, field), \
    .width = sizeof(((struct config *)0)->field)
#define SERVER(type, field) MEMBER(field)
#define REPLICA(type, field) MEMBER(field)
#define REPLICA_TEXT(field) MEMBER(field)
#define NO_MEMBER .stored = false

/* Converts the rows of unsupported_keys.def into elements of keys[]. */
#define GROUP(description)
/* Defines a key that is accepted but irrelevant to Corral. */
#define IGNORED(text, kind)   \
    {.name = (text),          \
     .class = CONFIG_IGNORED, \
     .type = (kind),          \
     .min = INT64_MIN,        \
     .max = INT64_MAX},
#define IGNORED_RANGE(text, least, most) \
    {.name = (text),                     \
     .class = CONFIG_IGNORED,            \
     .type = CONFIG_INT,                 \
     .min = (least),                     \
     .max = (most)},
/* Defines a key that is not implemented yet. Any value other than the argument
 * `off` causes a warning. */
#define NOT_YET(text, kind, off) \
    {.name = (text),             \
     .class = CONFIG_NOT_YET,    \
     .type = (kind),             \
     .min = INT64_MIN,           \
     .max = INT64_MAX,           \
     .harmless = (off)},
/* Works like NOT_YET, and adds the advice in `why` to the warning. */
#define NOT_YET_BUT(text, kind, off, why) \
    {.name = (text),                      \
     .class = CONFIG_NOT_YET,             \
     .type = (kind),                      \
     .min = INT64_MIN,                    \
     .max = INT64_MAX,                    \
     .harmless = (off),                   \
     .instead = ": " why},
/* Defines an unsupported key that affects security, durability or quorums. Any
 * value other than the argument `off` prevents startup. */
#define REFUSED(text, kind, off) \
    {.name = (text),             \
     .class = CONFIG_REFUSED,    \
     .type = (kind),             \
     .min = -1,                  \
     .max = INT64_MAX,           \
     .harmless = (off)},
/* Works like REFUSED, and adds the advice in `why` to the error. */
#define REFUSED_BUT(text, kind, off, why) \
    {.name = (text),                      \
     .class = CONFIG_REFUSED,             \
     .type = (kind),                      \
     .harmless = (off),                   \
     .instead = ": " why},
/* These two macros define a key under both ssl. and ssl.quorum. */
#define TLS_IGNORED(text) \
    IGNORED("ssl." text, CONFIG_TEXT) IGNORED("ssl.quorum." text, CONFIG_TEXT)
#define TLS_REFUSED(text, kind, off, why)    \
    REFUSED_BUT("ssl." text, kind, off, why) \
    REFUSED_BUT("ssl.quorum." text, kind, off, why)

static const struct config_key keys[] = {
#include "proto/config_keys.def"
#include "server/config/unsupported_keys.def"
};

#define KEYS_COUNT ARRAY_SIZE(keys)

/* Aliases for keys whose name in ZooKeeper's manual differs from the name in
 * its code. */
static const struct {
    const char *manual, *code;
} manual_names[] = {
    {"observer.syncEnabled", "syncEnabled"},
    {"connectionMaxTokens", "connection_throttle_tokens"},
    {"connectionTokenFillTime", "connection_throttle_fill_time"},
    {"connectionTokenFillCount", "connection_throttle_fill_count"},
    {"connectionFreezeTime", "connection_throttle_freeze_time"},
    {"connectionDropIncrease", "connection_throttle_drop_increase"},
    {"connectionDropDecrease", "connection_throttle_drop_decrease"},
    {"connectionDecreaseRatio", "connection_throttle_decrease_ratio"},
    {"requestThrottleLimit", "request_throttle_max_requests"},
    {"requestThrottleStallTime", "request_throttle_stall_time"},
    {"requestThrottleDropStale", "request_throttle_drop_stale"},
    {"requestStaleLatencyCheck", "request_stale_latency_check"},
    {"requestStaleConnectionCheck", "request_stale_connection_check"},
    {"throttledOpWaitTime", "throttled_op_wait_time"},
    {"advancedFlowControlEnabled", "netty.advancedFlowControl.enabled"},
    {"outstandingHandshake.limit", "netty.server.outstandingHandshake.limit"},
    {"maxConcurrentSnapSyncs", "leader.maxConcurrentSnapSyncs"},
    {"maxConcurrentDiffSyncs", "leader.maxConcurrentDiffSyncs"},
    {"maxTimeToWaitForEpoch", "leader.maxTimeToWaitForEpoch"},
    {"enforce.auth.scheme", "enforce.auth.schemes"},
    {"authProvider", "authProvider.X"},
};

const struct config_key *config_keys(size_t *count)
{
    *count = KEYS_COUNT;
    return keys;
}

/* Returns true if name is a pattern that ends in ".*", ".X" or ".N". */
static bool is_key_pattern(const char *name)
{
    size_t len = strlen(name);

    return len > 2 && name[len - 2] == '.' &&
           (name[len - 1] == '*' || name[len - 1] == 'X' ||
            name[len - 1] == 'N');
}

static bool is_all_digits(const char *text)
{
    for (const char *c = text; *c != '\0'; c++) {
        if (!isdigit((unsigned char)*c)) {
            return false;
        }
    }
    return *text != '\0';
}

static bool matches_key_pattern(const char *family, const char *name)
{
    /* length of the prefix, including the dot */
    size_t stem = strlen(family) - 1;

    if (strncmp(family, name, stem) != 0 || name[stem] == '\0') {
        return false;
    }
    return family[stem] != 'N' || is_all_digits(name + stem);
}

const char *config_key_usual_name(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(manual_names); i++) {
        if (strcmp(manual_names[i].manual, name) == 0) {
            return manual_names[i].code;
        }
    }
    return name;
}

const struct config_key *config_key_find(const char *name)
{
    const struct config_key *found = NULL;

    name = config_key_usual_name(name);
    for (size_t i = 0; i < KEYS_COUNT; i++) {
        if (is_key_pattern(keys[i].name)) {
            /* If several patterns match, choose the longest. */
            if (matches_key_pattern(keys[i].name, name) &&
                (found == NULL || strlen(keys[i].name) > strlen(found->name))) {
                found = &keys[i];
            }
        } else if (strcmp(keys[i].name, name) == 0) {
            return &keys[i];
        }
    }
    return found;
}

bool config_has_key(const char *name)
{
    return config_key_find(name) != NULL;
}

/* Returns true if the two names are equal when case and punctuation are
 * ignored. */
static bool names_match_loosely(const char *name, const char *letters)
{
    do {
        name += strcspn(name, ALPHANUMERIC);
        letters += strcspn(letters, ALPHANUMERIC);
        if (tolower((unsigned char)*name) != tolower((unsigned char)*letters)) {
            return false;
        }
        letters++;
    } while (*name++ != '\0');
    return true;
}

const char *config_key_find_loosely(const char *letters)
{
    for (size_t i = 0; i < KEYS_COUNT; i++) {
        if (!is_key_pattern(keys[i].name) &&
            names_match_loosely(keys[i].name, letters)) {
            return keys[i].name;
        }
    }
    return NULL;
}
