/* Encodes and decodes membership records. */
#include "proto/members.h"

#include "proto/record.pb-c.h"

#include "base/check.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/mem.h"
#include "proto/pb.h"
#include "proto/server_id.h"

const struct member *members_find(const struct member_list *list, uint64_t id)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->items[i].id == id) {
            return &list->items[i];
        }
    }
    return NULL;
}

size_t members_count(const struct members *members)
{
    size_t count = members->now.count;

    for (size_t i = 0; i < members->old.count; i++) {
        count += members_find(&members->now, members->old.items[i].id) == NULL;
    }
    return count;
}

uint64_t members_hash_voters(const struct member_list *list)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < list->count; i++) {
        const struct member *member = &list->items[i];

        if (member->weight > 0) {
            hash = hash_number(hash, member->id);
            hash = hash_number(hash,
                               (uint64_t)member->group << 32 | member->weight);
        }
    }
    return hash | 1;
}

static bool member_list_is_valid(const struct member_list *list)
{
    uint64_t before = 0, weight = 0;

    if (list->count > MEMBERS_MAX) {
        return false;
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct member *member = &list->items[i];

        if (member->id <= before || member->id > SERVER_ID_MAX ||
            member->address.len > MEMBERS_ADDRESS_MAX) {
            return false;
        }
        before = member->id;
        weight += member->weight;
    }
    return weight > 0;
}

static bool members_are_valid(const struct members *members)
{
    return (members->old.count == 0 || member_list_is_valid(&members->old)) &&
           member_list_is_valid(&members->now) &&
           members_count(members) <= MEMBERS_MAX;
}

static void member_list_to_protobuf(const struct member_list *list,
                                    Disk__Member *storage,
                                    Disk__Member **pointers)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct member *member = &list->items[i];
        Disk__Member *item = &storage[i];

        disk__member__init(item);
        item->id = member->id;
        item->has_weight = member->weight != 1;
        item->weight = member->weight;
        item->has_group = member->group != 0;
        item->group = member->group;
        item->has_data = member->data != 0;
        item->data = member->data;
        item->has_address = member->address.len > 0;
        item->address = pb_bytes_from_slice(member->address);
        pointers[i] = item;
    }
}

void members_encode(const struct members *members, struct buf *out)
{
    size_t count = members->old.count + members->now.count;
    Disk__Member *storage = MEM_ARRAY(Disk__Member, count);
    Disk__Member **pointers = MEM_ARRAY(Disk__Member *, count);
    Disk__Members body = DISK__MEMBERS__INIT;
    Disk__TxnMembers message = DISK__TXN_MEMBERS__INIT;
    size_t old = members->old.count;

    CHECK(members_are_valid(members));
    member_list_to_protobuf(&members->old, storage, pointers);
    member_list_to_protobuf(&members->now, storage + old, pointers + old);
    body.n_old = old;
    body.old = pointers;
    body.n_now = members->now.count;
    body.now = pointers + old;
    message.members = members->is_static ? NULL : &body;
    message.static_members = members->is_static ? &body : NULL;
    (void)pb_pack(&message.base, out);
    mem_free(storage);
    mem_free(pointers);
}

static struct member_list member_list_from_protobuf(Disk__Member *const *items,
                                                    size_t count,
                                                    struct arena *arena)
{
    struct member *list;

    if (count == 0) {
        return (struct member_list){0};
    }
    list = ARENA_NEW(arena, struct member, count);
    for (size_t i = 0; i < count; i++) {
        list[i] = (struct member){
            .id = items[i]->id,
            .weight = items[i]->weight,
            .group = items[i]->group,
            .data = items[i]->data,
            .address = pb_bytes_to_slice(&items[i]->address),
        };
    }
    return (struct member_list){list, count};
}

int members_decode(struct slice payload, struct arena *arena,
                   struct members *members)
{
    const Disk__TxnMembers *message;
    const Disk__Members *body;

    *members = (struct members){0};
    if (!members_payload_has_record(payload)) {
        return ERR_MALFORMED;
    }
    message = pb_unpack(&disk__txn_members__descriptor, arena, payload);
    if (message == NULL) {
        return ERR_MALFORMED;
    }
    members->is_static = members_payload_is_static(payload);
    body = members->is_static ? message->static_members : message->members;
    members->old = member_list_from_protobuf(body->old, body->n_old, arena);
    members->now = member_list_from_protobuf(body->now, body->n_now, arena);
    return members_are_valid(members) ? 0 : ERR_MALFORMED;
}
