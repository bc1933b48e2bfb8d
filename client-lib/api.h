/* Request-building helpers shared by api.c and multi.c. */
#ifndef CORRAL_CLIENT_API_H
#define CORRAL_CLIENT_API_H

#include <corral/corral.h>

#include "proto/client.h"

/* Storage for an ACL that has been converted to the protocol's structs. */
struct acl_copy {
    struct zk_acl *owned;
    struct zk_acl small[4];
};
/* Converts list and returns the converted entries in *acl and *count. Returns
 * OK, after which the caller must call acl_copy_deinit(), or BAD_ARGUMENTS. */
int acl_copy_init(struct acl_copy *copy, const struct corral *client,
                  const struct corral_acl_list *list, const struct zk_acl **acl,
                  size_t *count);
void acl_copy_deinit(struct acl_copy *copy);

/* Fills in every field of a create request except the path and the data.
 * Returns OK, after which the caller must call acl_copy_deinit(acl), or
 * BAD_ARGUMENTS. */
int api_build_create_request(const struct corral *client,
                             const struct corral_create_options *options,
                             struct client_request *request,
                             struct acl_copy *acl);
bool api_is_sequential(const struct corral_create_options *options);

/* Returns znode data as a slice. A NULL pointer means null data, regardless of
 * len. */
static inline struct slice api_data_slice(const void *data, size_t len)
{
    return slice_make(data, data == NULL ? 0 : len);
}

#endif
