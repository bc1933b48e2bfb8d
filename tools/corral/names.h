/* Recognizes the command names of ZooKeeper's zkCli.sh and misspelled command
 * names. This module performs no I/O. */
#ifndef CORRAL_TOOLS_CORRAL_NAMES_H
#define CORRAL_TOOLS_CORRAL_NAMES_H

#include <stdbool.h>
#include <stddef.h>

struct cli_alias {
    const char *name; /* Name in zkCli, matched case-insensitively. */
    /* Equivalent corral command with the same arguments, or NULL. */
    const char *words;
    const char *hint; /* Advice to print if there is no equivalent. */
};
/* Returns the alias with this name. Returns NULL if the name is unknown, or is
 * the same in zkCli and corral. */
const struct cli_alias *cli_alias_find(const char *name);
/* Returns the alias at index, or NULL if index is past the end. */
const struct cli_alias *cli_alias_at(size_t index);

/* Returns true if word is one of zkCli's single-dash long options, such as
 * -server or -add. */
bool cli_is_zkcli_option(const char *word);

/* Returns the case-insensitive edit distance between a and b, counting
 * insertions, deletions, substitutions and transpositions of adjacent
 * characters. */
size_t cli_edit_distance(const char *a, const char *b);
/* Rates name as a suggestion for typed. A smaller result is a closer match, and
 * SIZE_MAX means that name should not be suggested. */
size_t cli_suggestion_distance(const char *typed, const char *name);

#endif
