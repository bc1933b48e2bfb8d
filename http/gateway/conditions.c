/* Implements conditional requests with If-Match and If-None-Match (RFC 9110,
 * section 13) and with the "version" query parameter.
 *
 * An entity tag is built from the znode's stat as "VERSION-CZXID-PZXID-OTHER".
 * For data, VERSION is the data version and OTHER is the ACL version; for an
 * ACL, the two are swapped. The first two numbers identify the content, even if
 * the znode was deleted and re-created. The other two change with the rest of
 * the stat in the response. A tag that consists only of VERSION matches any
 * znode with that version.
 *
 * Weak tags (W/"...") are treated as strong tags, even for If-Match. Proxies
 * weaken tags when they compress a response, but the tags still identify the
 * content. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client-lib/reason.h"
#include "http/gateway/gateway_internal.h"

enum { NUMBERS = 4 };

struct tag {
    int64_t numbers[NUMBERS];
    /* the number of valid numbers, or 0 if the tag is not in the gateway's
     * format */
    size_t count;
};

static struct tag tag_of(enum tagged what, const struct corral_stat *stat)
{
    int32_t own = what == OF_DATA ? stat->version : stat->aversion;
    int32_t other = what == OF_DATA ? stat->aversion : stat->version;

    return (struct tag){
        .numbers = {(uint32_t)own, stat->czxid, stat->pzxid, (uint32_t)other},
        .count = NUMBERS};
}

void call_add_tag(struct call *call, enum tagged what,
                  const struct corral_stat *stat)
{
    struct tag tag = tag_of(what, stat);
    char text[96];

    (void)snprintf(text, sizeof(text), "\"%lld-%lld-%lld-%lld\"",
                   (long long)tag.numbers[0], (long long)tag.numbers[1],
                   (long long)tag.numbers[2], (long long)tag.numbers[3]);
    http_add_header(call->request, "ETag", text);
}

/* Parses the hyphen-separated numbers between text and end into tag. Sets
 * tag->count to 0 if the text has another format. */
static void read_numbers(const char *text, const char *end, struct tag *tag)
{
    tag->count = 0;
    for (size_t count = 0; count < NUMBERS; count++) {
        size_t digits = strspn(text, "0123456789");

        if (digits == 0 || digits > 18) {
            return;
        }
        tag->numbers[count] = strtoll(text, NULL, 10);
        text += digits;
        if (text == end) {
            tag->count = count + 1;
            return;
        }
        if (*text++ != '-') {
            return;
        }
    }
}

/* Parses the next entity tag of a comma-separated list, and advances *list past
 * it. Returns false at the end of the list or on a syntax error. After a syntax
 * error, *list is not at the end of the string. */
static bool take_tag(const char **list, struct tag *tag)
{
    const char *at = *list + strspn(*list, ", \t"), *end;

    *list = at;
    at += strncmp(at, "W/", 2) == 0 ? 2 : 0;
    end = *at == '"' ? strchr(at + 1, '"') : NULL;
    if (end == NULL) {
        return false;
    }
    read_numbers(at + 1, end, tag);
    *list = end + 1;
    /* strchr() also matches the terminating NUL. */
    return strchr(", \t", **list) != NULL;
}

static bool is_sound(const char *list)
{
    struct tag tag;

    if (strcmp(list, "*") == 0) {
        return true;
    }
    while (take_tag(&list, &tag)) {
    }
    return *list == '\0';
}

/* Returns true if tag matches there, the znode's current tag. Compares all
 * numbers in tag if whole is true, and otherwise only the version and czxid. */
static bool is_same(const struct tag *tag, const struct tag *there, bool whole)
{
    size_t count = whole || tag->count < 2 ? tag->count : 2;

    for (size_t i = 0; i < count; i++) {
        if (tag->numbers[i] != there->numbers[i]) {
            return false;
        }
    }
    return count > 0;
}

/* Returns true if any request header with the given name contains "*" or a tag
 * that matches the znode's current tag. */
static bool has_tag(const struct call *call, const char *header,
                    const struct tag *there, bool whole)
{
    const char *list;
    struct tag tag;

    for (size_t i = 0;
         (list = http_header_at(call->request, header, i)) != NULL; i++) {
        if (strcmp(list, "*") == 0) {
            return true;
        }
        while (take_tag(&list, &tag)) {
            if (is_same(&tag, there, whole)) {
                return true;
            }
        }
    }
    return false;
}

static bool has_header(const struct call *call, const char *name)
{
    return http_header(call->request, name) != NULL;
}

/* Checks the syntax of If-Match and If-None-Match. If either is invalid,
 * replies with 400 and returns false. */
static bool are_sound(struct call *call)
{
    static const char *const headers[] = {"If-Match", "If-None-Match"};
    const char *list;

    for (size_t h = 0; h < 2; h++) {
        for (size_t i = 0;
             (list = http_header_at(call->request, headers[h], i)) != NULL;
             i++) {
            if (!is_sound(list)) {
                http_error(call->request, 400, "BAD_ARGUMENTS",
                           "%s has versions or entity tags in quotes, as "
                           "\"3\", or *",
                           headers[h]);
                call_free(call);
                return false;
            }
        }
    }
    return true;
}

/* Replies with 412. Clears the client library's error reason first, because it
 * may be left over from an earlier request. */
static void fail(struct call *call)
{
    reason_set("");
    call_fail(call, CORRAL_BAD_VERSION, call->path);
}

/* ---- Reads ---- */

bool call_wants(struct call *call, enum tagged what,
                const struct corral_stat *stat)
{
    struct tag there = tag_of(what, stat);
    /* A raw response does not include the stat, so only the content must
     * match. */
    bool whole = http_query(call->request, "raw") == NULL;

    if (!are_sound(call)) {
        return false;
    }
    if (has_header(call, "If-Match") &&
        !has_tag(call, "If-Match", &there, whole)) {
        fail(call);
        return false;
    }
    if (has_tag(call, "If-None-Match", &there, whole)) {
        call_add_tag(call, what, stat);
        http_answer(call->request, 304, NULL, (struct slice){0});
        call_free(call);
        return false;
    }
    return true;
}

/* ---- Writes ---- */

bool call_may_create(struct call *call)
{
    if (!are_sound(call)) {
        return false;
    }
    /* If-Match can never be satisfied by a znode that does not exist yet. */
    if (has_header(call, "If-Match")) {
        fail(call);
        return false;
    }
    /* A create never overwrites a znode, so it always satisfies
     * If-None-Match. */
    return true;
}

/* Parses the "version" query parameter, which may also be an entity tag without
 * quotes. Sets tag->count to 0 if any version is acceptable. If the value is
 * invalid, replies with 400 and returns false. */
static bool read_version(struct call *call, struct tag *tag)
{
    const char *text = http_query(call->request, "version");

    *tag = (struct tag){0};
    if (text == NULL || strcmp(text, "-1") == 0) {
        return true;
    }
    read_numbers(text, text + strlen(text), tag);
    if (tag->count == 0 || tag->numbers[0] > INT32_MAX) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    "version is a number of -1 to 2147483647");
        return false;
    }
    return true;
}

/* Returns true if the request's conditions reduce to a single expected version
 * (or -1), which is stored in *version. Returns false if the znode's stat is
 * needed to evaluate them. */
static bool is_plain(const struct call *call, const struct tag *wanted,
                     int32_t *version)
{
    const char *match = http_header(call->request, "If-Match");
    struct tag tag;

    *version = wanted->count == 0 ? -1 : (int32_t)wanted->numbers[0];
    if (has_header(call, "If-None-Match") || wanted->count > 1) {
        return false;
    }
    if (match == NULL || strcmp(match, "*") == 0) {
        return true;
    }
    if (wanted->count == 0 && take_tag(&match, &tag) && *match == '\0' &&
        tag.count == 1 && tag.numbers[0] <= INT32_MAX &&
        http_header_at(call->request, "If-Match", 1) == NULL) {
        *version = (int32_t)tag.numbers[0];
        return true;
    }
    return false;
}

static void on_there(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    struct tag there, wanted;

    if (!call_check(call, result->code)) {
        return;
    }
    if (!read_version(call, &wanted)) {
        return;
    }
    there = tag_of(call->condition_of, result->stat);
    if ((wanted.count > 0 && !is_same(&wanted, &there, false)) ||
        (has_header(call, "If-Match") &&
         !has_tag(call, "If-Match", &there, false)) ||
        has_tag(call, "If-None-Match", &there, false)) {
        fail(call);
        return;
    }
    /* Pass the version that was checked, so that a concurrent write makes this
     * write fail. Only a znode that is deleted and re-created in the meantime
     * could go undetected. */
    call->write(call, (int32_t)there.numbers[0]);
}

void call_if(struct call *call, enum tagged what, call_write_fn *write)
{
    struct tag wanted;
    int32_t version;

    if (!are_sound(call) || !read_version(call, &wanted)) {
        return;
    }
    if (is_plain(call, &wanted, &version)) {
        write(call, version);
        return;
    }
    call->condition_of = what;
    call->write = write;
    call_ask(call,
             corral_exists(call->client, call->path, NULL, on_there, call));
}
