/* Evaluates the search conditions of the find operation. */
#include "proto/find.h"

#include "base/utf8.h"

#define SEQUENCE_DIGITS 10

void find_request_init(struct zk_find_request *request, struct slice path)
{
    *request = (struct zk_find_request){.path = path,
                                        .depth = -1,
                                        .size_max = INT64_MAX,
                                        .created_from = INT64_MIN,
                                        .created_to = INT64_MAX,
                                        .changed_from = INT64_MIN,
                                        .changed_to = INT64_MAX};
}

bool find_request_valid(const struct zk_find_request *request)
{
    int32_t kinds_max =
        ZK_FIND_ALL | (request->depth >= 0 ? ZK_FIND_NAME_BYTES : 0);

    return request->depth >= -1 && request->kinds >= 0 &&
           request->kinds <= kinds_max && request->name.len <= FIND_PATTERN_MAX;
}

/* Consumes and returns one character. A byte that is not valid UTF-8 counts as
 * one character. */
static uint32_t consume_char(struct slice *text)
{
    uint32_t character;
    size_t len = utf8_decode(*text, &character);

    if (len == 0) {
        character = text->ptr[0] | UINT32_C(0x80000000);
        len = 1;
    }
    *text = slice_after(*text, len);
    return character;
}

static uint32_t consume_escaped_char(struct slice *pattern)
{
    uint32_t character = consume_char(pattern);

    return character == '\\' && pattern->len > 0 ? consume_char(pattern)
                                                 : character;
}

/* Consumes the character set that follows a "[" in the pattern, and returns
 * true if the character matches it. If there is no closing "]", the "[" is
 * matched literally. */
static bool char_set_matches(struct slice *pattern, uint32_t character)
{
    struct slice at = *pattern;
    bool inverted = at.len > 0 && (at.ptr[0] == '!' || at.ptr[0] == '^');
    bool found = false, first = true;

    if (inverted) {
        (void)consume_char(&at);
    }
    while (at.len > 0 && (at.ptr[0] != ']' || first)) {
        uint32_t from = consume_escaped_char(&at), to = from;

        first = false;
        if (at.len > 1 && at.ptr[0] == '-' && at.ptr[1] != ']') {
            (void)consume_char(&at);
            to = consume_escaped_char(&at);
        }
        found = found || (character >= from && character <= to);
    }
    if (at.len == 0) {
        return character == '[';
    }
    *pattern = slice_after(at, 1);
    return found != inverted;
}

/* Consumes the first element of the pattern, which must not be "*", and returns
 * true if it matches the character. */
static bool pattern_element_matches(struct slice *pattern, uint32_t character)
{
    if (pattern->ptr[0] == '?') {
        (void)consume_char(pattern);
        return true;
    }
    if (pattern->ptr[0] == '[') {
        (void)consume_char(pattern);
        return char_set_matches(pattern, character);
    }
    return consume_escaped_char(pattern) == character;
}

/* Matches a name against a glob pattern. After a mismatch, it is enough to
 * backtrack to the last "*" and let it match one more character, because each
 * earlier "*" has matched as little as possible. */
bool find_glob_matches(struct slice pattern, struct slice name)
{
    /* The positions in the pattern and in the name just after the last "*". */
    struct slice star = {0}, star_name = {0};
    bool starred = false;

    while (name.len > 0 || pattern.len > 0) {
        struct slice rest = name;

        if (pattern.len > 0 && pattern.ptr[0] == '*') {
            pattern = slice_after(pattern, 1);
            star = pattern;
            star_name = name;
            starred = true;
            continue;
        }
        if (name.len > 0 && pattern.len > 0 &&
            pattern_element_matches(&pattern, consume_char(&rest))) {
            name = rest;
            continue;
        }
        /* Fail if there is no "*" to backtrack to, or if the name is too short
         * for the rest of the pattern. */
        if (!starred || name.len == 0) {
            return false;
        }
        (void)consume_char(&star_name);
        pattern = star;
        name = star_name;
    }
    return true;
}

bool find_is_sequential(struct slice name)
{
    size_t digits = 0;

    while (digits < name.len && name.ptr[name.len - 1 - digits] >= '0' &&
           name.ptr[name.len - 1 - digits] <= '9') {
        digits++;
    }
    return digits >= SEQUENCE_DIGITS;
}

static bool name_matches(const struct zk_find_request *request,
                         struct slice name)
{
    if ((request->kinds & ZK_FIND_SEQUENTIAL) != 0 &&
        !find_is_sequential(name)) {
        return false;
    }
    return request->name.len == 0 || (name.len <= FIND_NAME_MAX &&
                                      find_glob_matches(request->name, name));
}

static bool conditions_need_stat(const struct zk_find_request *request)
{
    return (request->kinds & ZK_FIND_STORED) != 0 || request->owner != 0 ||
           request->size_min > 0 || request->size_max < INT64_MAX ||
           request->children_min > 0 || request->created_from > INT64_MIN ||
           request->created_to < INT64_MAX ||
           request->changed_from > INT64_MIN ||
           request->changed_to < INT64_MAX || request->text.len > 0;
}

bool find_matches(const struct zk_find_request *request, struct slice name,
                  enum zk_find_kind kind, const struct zk_stat *stat)
{
    int32_t stored = request->kinds & ZK_FIND_STORED;

    if (stat == NULL) {
        return !conditions_need_stat(request) && name_matches(request, name);
    }
    return (stored == 0 || (stored & (int32_t)kind) != 0) &&
           (request->owner == 0 ||
            (uint64_t)request->owner == stat->ephemeral_owner) &&
           stat->data_length >= request->size_min &&
           stat->data_length <= request->size_max &&
           stat->num_children >= request->children_min &&
           stat->ctime >= request->created_from &&
           stat->ctime <= request->created_to &&
           stat->mtime >= request->changed_from &&
           stat->mtime <= request->changed_to && name_matches(request, name);
}

bool find_has_text(const struct zk_find_request *request, struct slice data)
{
    return request->text.len == 0 ||
           (data.len >= request->text.len &&
            memmem(data.ptr, data.len, request->text.ptr, request->text.len) !=
                NULL);
}
