/* Maps zkCli command names and misspelled names to corral commands. */
#include "tools/corral/names.h"

#include <stdint.h>
#include <string.h>
#include <strings.h>

#include "base/array_size.h"
#include "base/edit_distance.h"

#define NAME_MAX_LEN 32

static const struct cli_alias aliases[] = {
    {"addWatch", "watch -R", NULL},
    {"delquota", "quota delete", NULL},
    {"getAllChildrenNumber", "count", NULL},
    {"getEphemerals", "ephemerals", NULL},
    {"listquota", "quota list", NULL},
    {"ls2", "ls -s", NULL},
    {"rmr", "deleteall", NULL},
    {"setquota", "quota set", NULL},
    {"close", NULL, "use quit to close the session"},
    {"connect", NULL, "start corral with --servers HOSTS"},
    {"history", NULL,
     "use log to list changes to znodes, or the arrow keys and Ctrl-R to "
     "recall earlier commands"},
    {"printwatches", NULL, "events are always printed"},
    {"redo", NULL, "use the arrow keys and Ctrl-R to recall earlier commands"},
    {"removewatches", NULL,
     "a watch is removed when the command that set it exits"},
    /* These names are not in zkCli, but users often try them. */
    {"cat", NULL, "use get to print a znode's data"},
    {"list", NULL, "use ls to list a znode's children"},
    {"mkdir", NULL, "use create, with -p to create missing parents"},
    {"put", NULL, "use set for an existing znode, or create for a new znode"},
    {"rm", NULL, "use delete for one znode, or deleteall for a subtree"},
};

const struct cli_alias *cli_alias_at(size_t index)
{
    return index < ARRAY_SIZE(aliases) ? &aliases[index] : NULL;
}

const struct cli_alias *cli_alias_find(const char *name)
{
    const struct cli_alias *alias;

    for (size_t i = 0; (alias = cli_alias_at(i)) != NULL; i++) {
        if (strcasecmp(alias->name, name) == 0) {
            return alias;
        }
    }
    return NULL;
}

bool cli_is_zkcli_option(const char *word)
{
    static const char *const options[] = {"-server", "-add", "-remove",
                                          "-members", "-file"};

    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (strcmp(options[i], word) == 0) {
            return true;
        }
    }
    return false;
}

size_t cli_edit_distance(const char *a, const char *b)
{
    return strlen(a) > NAME_MAX_LEN || strlen(b) > NAME_MAX_LEN
               ? SIZE_MAX
               : edit_distance(a, b, true);
}

size_t cli_suggestion_distance(const char *typed, const char *name)
{
    size_t typed_len = strlen(typed);
    size_t distance = cli_edit_distance(typed, name);

    if (typed_len >= 2 && strncasecmp(typed, name, typed_len) == 0) {
        return 1; /* The typed text is a prefix of name. */
    }
    return distance <= 1 + typed_len / 4 && distance < typed_len ? distance
                                                                 : SIZE_MAX;
}
