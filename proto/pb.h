/* Helpers for protobuf-c that are internal to proto/. Messages to be packed are
 * built on the stack and point to the caller's data. Unpacked messages are
 * allocated in an arena and are freed with it. */
#ifndef CORRAL_PROTO_PB_H
#define CORRAL_PROTO_PB_H

#include "base/arena.h"
#include "base/buf.h"
#include "proto/client.h"

struct ProtobufCMessage;
struct ProtobufCMessageDescriptor;
struct ProtobufCBinaryData;
struct Disk__Acl;

/* The number of ACL entries that can be encoded without a heap allocation. */
#define PB_ACLS_FEW 4
struct pb_acls {
    struct Disk__Acl *items;
    struct Disk__Acl **pointers;
    size_t used, capacity;
};

/* Unpacks a message into the arena. Returns NULL if the input is malformed. */
void *pb_unpack(const struct ProtobufCMessageDescriptor *type,
                struct arena *arena, struct slice bytes);
/* Appends the packed message to out and returns its size. */
size_t pb_pack(const struct ProtobufCMessage *message, struct buf *out);

struct slice pb_bytes_to_slice(const struct ProtobufCBinaryData *bytes);
struct ProtobufCBinaryData pb_bytes_from_slice(struct slice slice);
/* Convert between an optional bytes field and a slice. A missing field
 * corresponds to an absent slice, whose ptr is NULL. */
struct slice pb_get_optional_bytes(int has,
                                   const struct ProtobufCBinaryData *bytes);
void pb_set_optional_bytes(int *has, struct ProtobufCBinaryData *bytes,
                           struct slice slice);

/* Returns true for the default ACL, which grants all permissions to
 * world:anyone. */
bool pb_acl_is_open(const struct zk_acl *acl, size_t count);
/* Converts an ACL to protobuf-c entries in the caller's storage, and sets
 * *items, which is the acl field of a message, to point to them. */
void pb_acl_to_protobuf(struct pb_acls *storage, const struct zk_acl *acl,
                        size_t count, struct Disk__Acl ***items);
/* Converts the acl and acl_empty fields of a message to an ACL. The result is
 * allocated in the arena, except for the default ACL, which is static. */
void pb_acl_from_protobuf(struct Disk__Acl *const *items, size_t items_count,
                          bool empty, struct arena *arena,
                          const struct zk_acl **acl, size_t *count);

#endif
