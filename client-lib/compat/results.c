/* Copies libcorral results into the structs of Apache's C API. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "client-lib/compat/calls.h"

void results_copy_stat(const struct corral_stat *from, struct Stat *to)
{
    *to = (struct Stat){
        .czxid = from->czxid,
        .mzxid = from->mzxid,
        .ctime = from->ctime,
        .mtime = from->mtime,
        .version = from->version,
        .cversion = from->cversion,
        .aversion = from->aversion,
        .ephemeralOwner = from->ephemeral_owner,
        .dataLength = from->data_length,
        .numChildren = from->children_count,
        .pzxid = from->pzxid,
    };
}

void results_copy_string(const char *from, char *to, int size)
{
    size_t len;

    if (from == NULL || to == NULL || size <= 0) {
        return;
    }
    len = strnlen(from, (size_t)size - 1);
    memcpy(to, from, len);
    to[len] = '\0';
}

int results_copy_children(const struct corral_result *from,
                          struct String_vector *to)
{
    if (allocate_String_vector(to, (int32_t)from->names_count) != 0) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < from->names_count; i++) {
        to->data[i] = strdup(from->names[i]);
        if (to->data[i] == NULL) {
            (void)deallocate_String_vector(to);
            return -ENOMEM;
        }
    }
    return 0;
}

int results_copy_acl(const struct corral_result *from, struct ACL_vector *to)
{
    if (allocate_ACL_vector(to, (int32_t)from->acl_count) != 0) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < from->acl_count; i++) {
        struct Id *id = &to->data[i].id;

        to->data[i].perms = from->acl[i].perms;
        id->scheme = strdup(from->acl[i].scheme);
        id->id = strdup(from->acl[i].id);
        if (id->scheme == NULL || id->id == NULL) {
            (void)deallocate_ACL_vector(to);
            return -ENOMEM;
        }
    }
    return 0;
}

/* Copies the output pointers from ops to results before the multi is sent,
 * because the application may free ops before the reply arrives. */
void results_prepare_multi(int count, const zoo_op_t *ops,
                           zoo_op_result_t *results)
{
    for (int i = 0; i < count; i++) {
        results[i].value = NULL;
        results[i].valuelen = 0;
        results[i].stat = NULL;
        if (ops[i].type == ZOO_SETDATA_OP) {
            results[i].stat = ops[i].set_op.stat;
        } else if (ops[i].type != ZOO_DELETE_OP &&
                   ops[i].type != ZOO_CHECK_OP) {
            results[i].value = ops[i].create_op.buf;
            results[i].valuelen = ops[i].create_op.buflen;
        }
    }
}

void results_copy_multi(int count, zoo_op_result_t *results,
                        const struct corral_result *from)
{
    for (size_t i = 0; i < from->parts_count && i < (size_t)count; i++) {
        const struct corral_result *part = &from->parts[i];

        results[i].err = handle_map_reply_error(part->code);
        /* The multi failed, so none of its operations took effect. */
        if (from->code != CORRAL_OK) {
            results[i].value = NULL;
            results[i].stat = NULL;
            continue;
        }
        results_copy_string(part->path, results[i].value, results[i].valuelen);
        if (part->stat != NULL && results[i].stat != NULL) {
            results_copy_stat(part->stat, results[i].stat);
        }
    }
}
