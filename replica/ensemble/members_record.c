/* Keeps the last membership record and stores it in every checkpoint, because
 * after a restart zab reads only the log that follows the checkpoint. */
#include "base/err.h"
#include "proto/members_location.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "replica/replica_internal.h"

void members_get_configured(const struct replica *r, struct member_list *list)
{
    if (members_text_parse(r->config.members_text, r->arena, list) != NULL ||
        list->count == 0) {
        struct member *self = ARENA_NEW(r->arena, struct member, 1);

        *self = (struct member){
            .id = r->self_id, .weight = 1, .address = r->config.own_address};
        *list = (struct member_list){self, 1};
    }
}

void members_update_standalone(struct replica *r)
{
    struct blob *payload = r->members.record.payload;
    struct members members;

    if (payload == NULL) {
        r->standalone =
            members_are_standalone(r, r->config.zab.members_count) &&
            (r->members.static_record.payload == NULL ||
             (!r->members.joint &&
              r->members.static_voters == r->members.configured_voters));
    } else if (members_decode(blob_bytes(payload), r->arena, &members) == 0) {
        r->standalone = !members_are_joint(&members) &&
                        members_are_standalone(r, members.now.count);
    }
}

static void remember_voters(struct replica *r, const struct member_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        uint64_t number = server_number(list->items[i].id);

        if (list->items[i].weight > 0 && number > r->members.voter_id_max) {
            r->members.voter_id_max = number;
        }
    }
}

/* Completes a relocation once a new record contains a configured address. */
static void update_relocation(struct replica *r, zxid_t zxid,
                              const struct member_list *recorded)
{
    struct member_list configured;

    if (r->members.relocated_zxid == 0 || zxid <= r->members.relocated_zxid) {
        return;
    }
    members_get_configured(r, &configured);
    if (members_share_address(&configured, recorded) ||
        members_same_location(&configured, recorded, r->self_id)) {
        r->members.relocated_zxid = 0;
    }
}

void members_record_set(struct replica *r, zxid_t zxid, struct blob *payload)
{
    bool is_static =
        payload != NULL && members_payload_is_static(blob_bytes(payload));
    struct members members;

    /* A standalone server's data can contain static records of the ensemble
     * that the server has left. */
    if (is_static && r->config.zab.standalone) {
        blob_unref(payload);
        return;
    }
    blob_unref(r->members.record.payload);
    blob_unref(r->members.static_record.payload);
    r->members.record = r->members.static_record = (struct store_members){0};
    *(is_static ? &r->members.static_record : &r->members.record) =
        (struct store_members){zxid, payload};
    r->members.joint = false;
    r->members.removed = false;
    if (payload != NULL &&
        members_decode(blob_bytes(payload), r->arena, &members) == 0) {
        remember_voters(r, &members.old);
        remember_voters(r, &members.now);
        update_relocation(r, zxid, &members.now);
        r->members.joint = members_are_joint(&members);
        r->members.static_voters = members_hash_voters(&members.now);
        members_update_standalone(r);
        r->members.removed = !is_static && !r->members.joint &&
                             members_find(&members.now, r->self_id) == NULL;
    }
    if (r->members.removed) {
        wake(r, WAIT_SERVING); /* See may_read_after_removal(). */
    }
}

int members_record_load(struct replica *r, const struct record_entry *entry)
{
    struct kept_members kept;
    int err = record_get_members(entry, r->arena, &kept);

    if (err == 0) {
        members_record_set(r, kept.zxid, blob_copy(kept.payload));
    }
    return err == ERR_NOT_FOUND ? 0 : err;
}

static struct kept_members to_kept_members(const struct store_members *record)
{
    return (struct kept_members){record->zxid, blob_bytes(record->payload)};
}

void members_record_encode(const struct replica *r, struct buf *list,
                           struct marker_record *marker)
{
    if (r->members.record.payload != NULL) {
        struct kept_members kept = to_kept_members(&r->members.record);

        record_put_members(list, &kept);
    } else if (r->members.static_record.payload != NULL) {
        marker->static_members = to_kept_members(&r->members.static_record);
    }
}

void members_notify_changed(struct replica *r)
{
    operators_update_policy(r);
    effect_push(r, REPLICA_MEMBERS);
}
