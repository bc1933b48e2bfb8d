/* Parses and formats ACL permissions, and recognizes well-known ACLs. */
#include "client-lib/acl_text.h"

#include <string.h>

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
