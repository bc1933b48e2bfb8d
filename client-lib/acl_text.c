/* Parses and formats ACL permissions, and recognizes well-known ACLs. */
#include "client-lib/acl_text.h"

#include <string.h>
#include <strings.h>

#include "base/array_size.h"

static const struct {
    char letter;
    int perm;
} perms_letters[] = {{'c', CORRAL_PERM_CREATE},
                     {'d', CORRAL_PERM_DELETE},
                     {'r', CORRAL_PERM_READ},
                     {'w', CORRAL_PERM_WRITE},
                     {'a', CORRAL_PERM_ADMIN}};
enum { LETTERS = ARRAY_SIZE(perms_letters) };

int acl_perms_parse(const char *text)
{
    int perms = 0;

    if (strcmp(text, "-") == 0) {
        return 0;
    }
    for (; *text != '\0'; text++) {
        size_t i = 0;

        while (i < LETTERS && perms_letters[i].letter != *text) {
            i++;
        }
        if (i == LETTERS) {
            return -1;
        }
        perms |= perms_letters[i].perm;
    }
    return perms == 0 ? -1 : perms;
}

void acl_perms_format(int perms, char text[6])
{
    size_t len = 0;

    for (size_t i = 0; i < LETTERS; i++) {
        if ((perms & perms_letters[i].perm) != 0) {
            text[len++] = perms_letters[i].letter;
        }
    }
    if (len == 0) {
        text[len++] = '-';
    }
    text[len] = '\0';
}

const struct corral_acl_list *acl_by_name(const char *name)
{
    return strcmp(name, "open") == 0      ? &corral_acl_open
           : strcmp(name, "read") == 0    ? &corral_acl_read
           : strcmp(name, "creator") == 0 ? &corral_acl_creator
                                          : NULL;
}

bool acl_is_open(const struct corral_acl *items, size_t count)
{
    return count == 1 && items->perms == CORRAL_PERM_ALL &&
           strcmp(items->scheme, "world") == 0 &&
           strcmp(items->id, "anyone") == 0;
}

bool acl_is_masked(const struct corral_acl *items, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *colon = strrchr(items[i].id, ':');

        if (strcmp(items[i].scheme, "digest") == 0 && colon != NULL &&
            strcmp(colon, ":x") == 0) {
            return true;
        }
    }
    return false;
}

/* Returns the standard spelling of the attribute type with which text begins,
 * or NULL if servers do not write that type by name. */
static const char *find_attribute_type(const char *text)
{
    static const char *const types[] = {"CN", "C",      "L",  "ST", "O",
                                        "OU", "STREET", "DC", "UID"};

    text += strspn(text, " ");
    for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
        size_t len = strlen(types[i]);

        if (strncasecmp(text, types[i], len) == 0 &&
            text[len + strspn(text + len, " ")] == '=') {
            return types[i];
        }
    }
    return NULL;
}

/* Advances *text past an attribute and its separator. Returns false if servers
 * would write the attribute in another case or without some of the spaces. */
static bool consume_attribute(const char **text)
{
    const char *at = *text, *type = find_attribute_type(at);
    size_t len = type == NULL ? 0 : strlen(type);
    bool begins_well = type == NULL || (strncmp(at, type, len) == 0 &&
                                        at[len] == '=' && at[len + 1] != ' ');
    bool ends_with_space = false;

    while (*at != '\0' && *at != ',' && *at != '+') {
        ends_with_space = *at == ' ';
        at += at[0] == '\\' && at[1] != '\0' ? 2 : 1;
    }
    *text = *at == '\0' ? at : at + 1;
    return begins_well && !ends_with_space;
}

const char *acl_check_subject(const struct corral_acl *entry)
{
    /* An ID that is not a subject may be a subject alternative name. */
    if (strcmp(entry->scheme, "x509") != 0 ||
        find_attribute_type(entry->id) == NULL) {
        return NULL;
    }
    for (const char *at = entry->id; *at != '\0';) {
        if (!consume_attribute(&at)) {
            return "invalid ACL: the x509 subject would match no certificate "
                   "(use upper-case attribute names and no spaces around ',' "
                   "or '=', as in x509:CN=NAME or x509:CN=NAME,O=COMPANY)";
        }
    }
    return NULL;
}
