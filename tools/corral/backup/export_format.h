/* What export writes and import reads. */
#ifndef CORRAL_TOOLS_CORRAL_BACKUP_EXPORT_FORMAT_H
#define CORRAL_TOOLS_CORRAL_BACKUP_EXPORT_FORMAT_H

#include <cJSON.h>

#include "base/buf.h"
#include "tools/corral/cli.h"

/* A parsed line. Zeroed: empty. */
struct copy_node {
    cJSON *json;      /* the texts point into it */
    const char *path; /* as in the file; NULL in the first and the last line */
    const char *root; /* of the first line */
    int64_t nodes;    /* of the last line; -1 elsewhere */
    int64_t sequence; /* number of the next sequential child; -1: unknown */
    bool ephemeral;
    const void *data;
    size_t len;
    struct corral_acl_list acl; /* count 0: open */
};
/* 0 or ERR_MALFORMED, and why says what is wrong. */
int copy_parse(const char *line, size_t len, struct copy_node *node,
               struct buf *why);
void copy_finish(struct copy_node *node);

extern const struct cli_option cli_import_options[];
int cli_import(struct cli *cli, const struct cli_args *args);

#endif
