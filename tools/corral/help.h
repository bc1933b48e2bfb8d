/* Declares the tables that the help and the generated reference are built from,
 * in addition to the command tables. */
#ifndef CORRAL_TOOLS_CORRAL_HELP_H
#define CORRAL_TOOLS_CORRAL_HELP_H

#include "tools/corral/cli.h"

/* A section of the command list. */
struct cli_group {
    const char *title;
    const char *commands; /* Comma-separated names, in display order. */
};

/* A page that "corral help NAME" prints. */
struct cli_topic {
    const char *name;
    const char *summary;
    /* Paragraphs, separated by empty lines. Indented lines are not wrapped. */
    const char *text;
    /* The global options with ids in this range are listed after the text. */
    int first_option, last_option;
    bool lists_exit_statuses;
    /* Paragraphs about special cases, or NULL. Help prints them last, and the
     * reference omits them. */
    const char *details;
};

/* Each table ends with a zeroed row. */
extern const struct cli_group cli_groups[];
extern const struct cli_topic cli_topics[];

/* Prints a help topic. Returns false if there is no topic with this name. */
bool cli_print_topic(const struct cli *cli, const char *name);
/* Prints all commands and topics as lines of JSON, for scripts/cli_docs.py. The
 * format is internal. */
void cli_describe(const struct cli *cli);

#endif
