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
#include <string.h>

#include "client-lib/reason.h"
#include "http/gateway/etag.h"
#include "http/gateway/gateway_internal.h"

static struct etag etag_from_stat(enum etag_subject what,
                                  const struct corral_stat *stat)
{
    int32_t own = what == ETAG_OF_DATA ? stat->version : stat->aversion;
    int32_t other = what == ETAG_OF_DATA ? stat->aversion : stat->version;

    return (struct etag){
        .numbers = {(uint32_t)own, stat->czxid, stat->pzxid, (uint32_t)other},
        .count = ETAG_NUMBERS};
}

void call_add_etag(struct call *call, enum etag_subject what,
                   const struct corral_stat *stat)
{
    struct etag tag = etag_from_stat(what, stat);
    char text[96];

    (void)snprintf(text, sizeof(text), "\"%lld-%lld-%lld-%lld\"",
                   (long long)tag.numbers[0], (long long)tag.numbers[1],
                   (long long)tag.numbers[2], (long long)tag.numbers[3]);
    http_add_header(call->request, "ETag", text);
}

/* Returns true if tag matches current, the znode's current entity tag. Compares
 * all numbers in tag if compare_all is true, and otherwise only the version and
 * czxid. */
static bool etag_matches(const struct etag *tag, const struct etag *current,
                         bool compare_all)
{
    size_t count = compare_all || tag->count < 2 ? tag->count : 2;

    for (size_t i = 0; i < count; i++) {
        if (tag->numbers[i] != current->numbers[i]) {
            return false;
        }
    }
    return count > 0;
}

/* Returns true if any request header with the given name contains "*" or a tag
 * that matches the znode's current tag. */
static bool header_matches_etag(const struct call *call, const char *header,
                                const struct etag *current, bool compare_all)
{
    const char *list;
    struct etag tag;

    for (size_t i = 0;
         (list = http_header_at(call->request, header, i)) != NULL; i++) {
        if (strcmp(list, "*") == 0) {
            return true;
        }
        while (etag_parse_next(&list, &tag)) {
            if (etag_matches(&tag, current, compare_all)) {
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
static bool validate_condition_headers(struct call *call)
{
    static const char *const headers[] = {"If-Match", "If-None-Match"};
    const char *list;

    for (size_t h = 0; h < 2; h++) {
        for (size_t i = 0;
             (list = http_header_at(call->request, headers[h], i)) != NULL;
             i++) {
            if (!etag_list_is_valid(list)) {
                http_error(call->request, 400, "BAD_ARGUMENTS",
                           "invalid %s header: expected * or a list of quoted "
                           "versions or entity tags, such as \"3\"",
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
static void fail_precondition(struct call *call)
{
    reason_set("");
    call_fail(call, CORRAL_BAD_VERSION, call->path);
}

/* ---- Reads ---- */

bool call_check_read_conditions(struct call *call, enum etag_subject what,
                                const struct corral_stat *stat)
{
    struct etag current = etag_from_stat(what, stat);
    /* A raw response contains only the znode's data and not its stat, so
     * compare only the part of the entity tag that identifies the data. */
    bool compare_all = http_query(call->request, "raw") == NULL;

    if (!validate_condition_headers(call)) {
        return false;
    }
    if (has_header(call, "If-Match") &&
        !header_matches_etag(call, "If-Match", &current, compare_all)) {
        fail_precondition(call);
        return false;
    }
    if (header_matches_etag(call, "If-None-Match", &current, compare_all)) {
        call_add_etag(call, what, stat);
        http_answer(call->request, 304, NULL, (struct slice){0});
        call_free(call);
        return false;
    }
    return true;
}

/* ---- Writes ---- */

bool call_check_create_conditions(struct call *call)
{
    if (!validate_condition_headers(call)) {
        return false;
    }
    /* If-Match can never be satisfied by a znode that does not exist yet. */
    if (has_header(call, "If-Match")) {
        fail_precondition(call);
        return false;
    }
    /* A create never overwrites a znode, so it always satisfies
     * If-None-Match. */
    return true;
}

/* Parses the "version" query parameter, which may also be an entity tag without
 * quotes. Sets tag->count to 0 if any version is acceptable. If the value is
 * invalid, replies with 400 and returns false. */
static bool parse_version_parameter(struct call *call, struct etag *tag)
{
    const char *text = http_query(call->request, "version");

    *tag = (struct etag){0};
    if (text == NULL || strcmp(text, "-1") == 0) {
        return true;
    }
    etag_parse_numbers(text, text + strlen(text), tag);
    if (tag->count == 0 || tag->numbers[0] > INT32_MAX) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    "invalid value for parameter version: expected an integer "
                    "from -1 to 2147483647");
        return false;
    }
    return true;
}

/* Returns true if the request's conditions reduce to a single expected version
 * (or -1), which is stored in *version. Returns false if the znode's stat is
 * needed to evaluate them. */
static bool conditions_to_version(const struct call *call,
                                  const struct etag *wanted, int32_t *version)
{
    const char *match = http_header(call->request, "If-Match");
    struct etag tag;

    *version = wanted->count == 0 ? -1 : (int32_t)wanted->numbers[0];
    if (has_header(call, "If-None-Match") || wanted->count > 1) {
        return false;
    }
    if (match == NULL || strcmp(match, "*") == 0) {
        return true;
    }
    if (wanted->count == 0 && etag_parse_next(&match, &tag) && *match == '\0' &&
        tag.count == 1 && tag.numbers[0] <= INT32_MAX &&
        http_header_at(call->request, "If-Match", 1) == NULL) {
        *version = (int32_t)tag.numbers[0];
        return true;
    }
    return false;
}

static void on_current_stat(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    struct etag current, wanted;

    if (!call_check_result(call, result->code)) {
        return;
    }
    if (!parse_version_parameter(call, &wanted)) {
        return;
    }
    current = etag_from_stat(call->condition_of, result->stat);
    if ((wanted.count > 0 && !etag_matches(&wanted, &current, false)) ||
        (has_header(call, "If-Match") &&
         !header_matches_etag(call, "If-Match", &current, false)) ||
        header_matches_etag(call, "If-None-Match", &current, false)) {
        fail_precondition(call);
        return;
    }
    /* Pass the version that was checked, so that a concurrent write makes this
     * write fail. Only a znode that is deleted and re-created in the meantime
     * could go undetected. */
    call->write(call, (int32_t)current.numbers[0]);
}

void call_conditional_write(struct call *call, enum etag_subject what,
                            call_write_fn *write)
{
    struct etag wanted;
    int32_t version;

    if (!validate_condition_headers(call) ||
        !parse_version_parameter(call, &wanted)) {
        return;
    }
    if (conditions_to_version(call, &wanted, &version)) {
        write(call, version);
        return;
    }
    call->condition_of = what;
    call->write = write;
    call_fail_on_error(call, corral_exists(call->client, call->path, NULL,
                                           on_current_stat, call));
}
