/* Converts ACLs from the structs of Apache's C API to those of libcorral. */
#include "base/array_size.h"
#include "base/mem.h"
#include "client-lib/compat/calls.h"

static const char *string_or_empty(const char *text)
{
    return text == NULL ? "" : text;
}

void acls_init(struct acls *acls, const struct ACL_vector *from)
{
    size_t count = from == NULL || from->count <= 0 || from->data == NULL
                       ? 0
                       : (size_t)from->count;

    acls->items = acls->small;
    if (count > ARRAY_SIZE(acls->small)) {
        acls->items = MEM_ARRAY(struct corral_acl, count);
    }
    for (size_t i = 0; i < count; i++) {
        acls->items[i] = (struct corral_acl){
            .perms = from->data[i].perms,
            .scheme = string_or_empty(from->data[i].id.scheme),
            .id = string_or_empty(from->data[i].id.id),
        };
    }
    acls->list = (struct corral_acl_list){.items = acls->items, .count = count};
}

void acls_deinit(struct acls *acls)
{
    if (acls->items != acls->small) {
        mem_free(acls->items);
    }
}
