/* Parses the operations of a multi request from text. */
#ifndef CORRAL_TOOLS_CORRAL_NODES_MULTI_H
#define CORRAL_TOOLS_CORRAL_NODES_MULTI_H

#include "tools/corral/cli.h"
#include "tools/corral/text.h"

/* Owns the memory that the operation parsed from one line points into. */
struct multi_line {
    struct multi_line *next;
    struct cli_words words;
    struct cli_acl acl;
    struct cli_data data;
};

struct multi {
    struct corral_op *ops;
    size_t count, capacity;
    bool reads; /* True if all operations are reads, false if all are writes. */
    struct multi_line *lines;
};

/* Parses text, which is modified in place, into multi. On failure, reports the
 * error, leaves multi empty and returns the exit status. */
int multi_read(struct cli *cli, char *text, struct multi *multi);
void cli_multi_deinit(struct multi *multi);

#endif
