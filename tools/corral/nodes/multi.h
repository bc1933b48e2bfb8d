/* The operations of a multi, read from text. */
#ifndef CORRAL_TOOLS_CORRAL_NODES_MULTI_H
#define CORRAL_TOOLS_CORRAL_NODES_MULTI_H

#include "tools/corral/cli.h"
#include "tools/corral/text.h"

/* The memory that the ops point into. */
struct multi_line {
    struct multi_line *next;
    struct cli_words words;
    struct cli_acl acl;
    struct cli_data data;
};

struct multi {
    struct corral_op *ops;
    size_t count, capacity;
    bool reads; /* all operations read; else none does */
    struct multi_line *lines;
};

/* Changes text. CLI_USAGE: the error was reported, and multi is empty. */
int multi_read(struct cli *cli, char *text, struct multi *multi);
void multi_finish(struct multi *multi);

#endif
