/* Keeps the last membership record and stores it in every checkpoint, because
 * after a restart zab reads only the log that follows the checkpoint. */
#include "proto/members.h"
#include "replica/replica_internal.h"

void members_update_standalone(struct replica *r)
{
    struct blob *payload = r->members.record.payload;
    struct members members;

    if (payload == NULL) {
        r->standalone = members_are_standalone(r, r->config.zab.members_count);
    } else if (members_decode(blob_bytes(payload), r->arena, &members) == 0) {
        r->standalone = !members_are_joint(&members) &&
                        members_are_standalone(r, members.now.count);
    }
}

void members_record_set(struct replica *r, zxid_t zxid, struct blob *payload)
{
    struct members members;

    blob_unref(r->members.record.payload);
    r->members.record = (struct store_members){zxid, payload};
    r->members.joint = false;
    r->members.removed = false;
    if (payload != NULL &&
        members_decode(blob_bytes(payload), r->arena, &members) == 0) {
        r->members.joint = members_are_joint(&members);
        members_update_standalone(r);
        r->members.removed =
            !r->members.joint && members_find(&members.now, r->self_id) == NULL;
    }
}

int members_record_load(struct replica *r, const struct record_entry *entry)
{
    struct kept_members kept;
    int err = record_get_members(entry, r->arena, &kept);

    if (err == 0) {
        members_record_set(r, kept.zxid, blob_copy(kept.payload));
    }
    return err;
}

void members_record_encode(const struct replica *r, struct buf *list)
{
    if (r->members.record.payload != NULL) {
        record_put_members(list,
                           &(struct kept_members){
                               .zxid = r->members.record.zxid,
                               .payload = blob_bytes(r->members.record.payload),
                           });
    }
}

void members_notify_changed(struct replica *r)
{
    operators_update_policy(r);
    effect_push(r, REPLICA_MEMBERS);
}
