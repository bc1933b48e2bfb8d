/* Implements the zoo_*_op_init() functions, which initialize the operations of
 * a multi. */
#include "client-lib/compat/zookeeper/zookeeper.h"

static int op_type_for_create_mode(int mode)
{
    switch (mode) {
        case 4: /* ZOO_CONTAINER */
            return ZOO_CREATE_CONTAINER_OP;
        case 5: /* ZOO_PERSISTENT_WITH_TTL */
        case 6: /* ZOO_PERSISTENT_SEQUENTIAL_WITH_TTL */
            return ZOO_CREATE_TTL_OP;
        default:
            return ZOO_CREATE_OP;
    }
}

void zoo_create_op_init(zoo_op_t *op, const char *path, const char *value,
                        int valuelen, const struct ACL_vector *acl, int mode,
                        char *path_buffer, int path_buffer_len)
{
    if (op == NULL) {
        return;
    }
    op->type = op_type_for_create_mode(mode);
    op->create_op.path = path;
    op->create_op.data = value;
    op->create_op.datalen = valuelen;
    op->create_op.buf = path_buffer;
    op->create_op.buflen = path_buffer_len;
    op->create_op.acl = acl;
    op->create_op.flags = mode;
    op->create_op.ttl = 0;
}

/* Apache's libraries export this function without declaring it in a header. */
void zoo_create2_op_init(zoo_op_t *op, const char *path, const char *value,
                         int valuelen, const struct ACL_vector *acl, int mode,
                         char *path_buffer, int path_buffer_len);

void zoo_create2_op_init(zoo_op_t *op, const char *path, const char *value,
                         int valuelen, const struct ACL_vector *acl, int mode,
                         char *path_buffer, int path_buffer_len)
{
    zoo_create_op_init(op, path, value, valuelen, acl, mode, path_buffer,
                       path_buffer_len);
    if (op != NULL && op->type == ZOO_CREATE_OP) {
        op->type = ZOO_CREATE2_OP;
    }
}

void zoo_delete_op_init(zoo_op_t *op, const char *path, int version)
{
    if (op == NULL) {
        return;
    }
    op->type = ZOO_DELETE_OP;
    op->delete_op.path = path;
    op->delete_op.version = version;
}

void zoo_set_op_init(zoo_op_t *op, const char *path, const char *buffer,
                     int buflen, int version, struct Stat *stat)
{
    if (op == NULL) {
        return;
    }
    op->type = ZOO_SETDATA_OP;
    op->set_op.path = path;
    op->set_op.data = buffer;
    op->set_op.datalen = buflen;
    op->set_op.version = version;
    op->set_op.stat = stat;
}

void zoo_check_op_init(zoo_op_t *op, const char *path, int version)
{
    if (op == NULL) {
        return;
    }
    op->type = ZOO_CHECK_OP;
    op->check_op.path = path;
    op->check_op.version = version;
}
