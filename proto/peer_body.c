/* Converts the bodies of messages between servers to and from protobuf-c
 * structs. */
#include "proto/peer_body.h"

#include "base/array_size.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/pb.h"

static Peer__Auth **put_auths(struct peer_body *storage,
                              const struct zk_auth *auth, size_t count)
{
    Peer__Auth *items = storage->few_auth, **pointers = storage->few_pointers;

    CHECK(count <= PEER_AUTH_MAX);
    if (count > PEER_AUTH_FEW) {
        storage->many_auth = items = MEM_ARRAY(Peer__Auth, count);
        storage->many_pointers = pointers = MEM_ARRAY(Peer__Auth *, count);
    }
    for (size_t i = 0; i < count; i++) {
        peer__auth__init(&items[i]);
        items[i].scheme = pb_bytes_from_slice(auth[i].scheme);
        items[i].id = pb_bytes_from_slice(auth[i].id);
        items[i].super = auth[i].super;
        pointers[i] = &items[i];
    }
    return pointers;
}

static const struct zk_auth *get_auths(Peer__Auth *const *items, size_t count,
                                       struct arena *arena)
{
    struct zk_auth *auth;

    if (count == 0) {
        return NULL;
    }
    auth = ARENA_NEW(arena, struct zk_auth, count);
    for (size_t i = 0; i < count; i++) {
        auth[i].scheme = pb_bytes_to_slice(&items[i]->scheme);
        auth[i].id = pb_bytes_to_slice(&items[i]->id);
        auth[i].super = items[i]->super;
    }
    return auth;
}

/* The check_...() functions validate the field values of a decoded body. */

static int check_vote(const struct peer_msg *msg)
{
    return msg->vote.state >= PEER_LOOKING &&
                   msg->vote.state <= PEER_ESTABLISHED
               ? 0
               : ERR_MALFORMED;
}

static int check_ack_epoch(const struct peer_msg *msg)
{
    const zxid_t *ends = msg->ack_epoch.epoch_ends;

    for (uint32_t i = 1; i < msg->ack_epoch.epoch_ends_count; i++) {
        if (zxid_epoch(ends[i]) <= zxid_epoch(ends[i - 1])) {
            return ERR_MALFORMED;
        }
    }
    return 0;
}

static int check_snap(const struct peer_msg *msg)
{
    return msg->snap.number != 0 ? 0 : ERR_MALFORMED;
}

/* Validates a REFUSED message. The rejected multi cannot have more operations
 * than fit into the frame that carried it to the leader. */
static int check_refused(const struct peer_msg *msg)
{
    uint32_t count = msg->refused.parts_count,
             failed = msg->refused.part_failed;

    if (count > PEER_FRAME_SIZE_MAX / PEER_MULTI_OP_SIZE_MIN) {
        return ERR_TOO_BIG;
    }
    return failed == 0 || failed < count ? 0 : ERR_MALFORMED;
}

/* Generate the put_<body>() functions, which copy the fields of msg into a
 * protobuf body and link it to head. Casting away const is safe because packing
 * only reads the arrays. */
#define BODY(name, type)                                                 \
    static void put_##name(struct peer_body *storage,                    \
                           const struct peer_msg *msg, Peer__Head *head) \
    {                                                                    \
        const __typeof__(msg->name) *from = &msg->name;                  \
        Peer__##type *body = &storage->name;                             \
                                                                         \
        peer__##name##__init(body);                                      \
        head->name = body;
#define FIELD(name) body->name = from->name;
#define OPTIONAL(name)                  \
    body->has_##name = from->name != 0; \
    body->name = from->name;
#define BYTES(name) \
    body->name =    \
        pb_bytes_from_slice(slice_make(from->name, sizeof(from->name)));
#define SLICE(name) \
    pb_set_optional_bytes(&body->has_##name, &body->name, from->name);
#define ZXIDS(name)                                   \
    CHECK(from->name##_count <= PEER_EPOCH_ENDS_MAX); \
    body->n_##name = from->name##_count;              \
    body->name = (uint64_t *)(uintptr_t)from->name;
#define AUTHS(name)                      \
    body->n_##name = from->name##_count; \
    body->name = put_auths(storage, from->name, from->name##_count);
#define END(name) }
#include "proto/peer_bodies.def"

/* Generate the get_<body>() functions, which copy the fields of a protobuf body
 * into msg. */
#define BODY(name, type)                                               \
    static int get_##name(const Peer__Head *head, struct arena *arena, \
                          struct peer_msg *msg)                        \
    {                                                                  \
        const Peer__##type *body = head->name;                         \
        __typeof__(msg->name) *to = &msg->name;
#define FIELD(name) to->name = body->name;
#define OPTIONAL(name) to->name = body->name;
#define BYTES(name)                           \
    if (body->name.len != sizeof(to->name)) { \
        return ERR_MALFORMED;                 \
    }                                         \
    memcpy(to->name, body->name.data, sizeof(to->name));
#define SLICE(name) \
    to->name = pb_get_optional_bytes(body->has_##name, &body->name);
#define ZXIDS(name)                             \
    if (body->n_##name > PEER_EPOCH_ENDS_MAX) { \
        return ERR_TOO_BIG;                     \
    }                                           \
    to->name = body->name;                      \
    to->name##_count = (uint32_t)body->n_##name;
#define AUTHS(name)                                          \
    if (body->n_##name > PEER_AUTH_MAX) {                    \
        return ERR_TOO_BIG;                                  \
    }                                                        \
    to->name = get_auths(body->name, body->n_##name, arena); \
    to->name##_count = (uint32_t)body->n_##name;
#define END(name) \
    (void)arena;  \
    return 0;     \
    }
#include "proto/peer_bodies.def"

struct body_codec {
    bool known;
    Peer__Head__BodyCase body;
    /* The conversion functions, which are NULL if the message type has no
     * body. */
    void (*put)(struct peer_body *storage, const struct peer_msg *msg,
                Peer__Head *head);
    int (*get)(const Peer__Head *head, struct arena *arena,
               struct peer_msg *msg);
    /* Validates a decoded body. NULL if no validation is needed. */
    int (*check)(const struct peer_msg *msg);
};

#define NO_BODY                                          \
    {                                                    \
        .known = true, .body = PEER__HEAD__BODY__NOT_SET \
    }
#define HAS(name, field, check)                                        \
    {                                                                  \
        true, PEER__HEAD__BODY_##name, put_##field, get_##field, check \
    }

static const struct body_codec codecs[] = {
    [PEER_VOTE] = HAS(VOTE, vote, check_vote),
    [PEER_FOLLOWER_INFO] = HAS(FOLLOWER_INFO, follower_info, NULL),
    [PEER_NEW_EPOCH] = HAS(NEW_EPOCH, new_epoch, NULL),
    [PEER_ACK_EPOCH] = HAS(ACK_EPOCH, ack_epoch, check_ack_epoch),
    [PEER_SYNC_DIFF] = NO_BODY,
    [PEER_SYNC_TRUNC] = NO_BODY,
    [PEER_SYNC_SNAP] = NO_BODY,
    [PEER_SNAP_CHUNK] = HAS(SNAP, snap, check_snap),
    [PEER_SNAP_ACK] = HAS(SNAP, snap, check_snap),
    [PEER_NEW_LEADER] = NO_BODY,
    [PEER_ACK_NEW_LEADER] = NO_BODY,
    [PEER_UP_TO_DATE] = NO_BODY,
    [PEER_PROPOSE] = NO_BODY,
    [PEER_ACK] = NO_BODY,
    [PEER_COMMIT] = NO_BODY,
    [PEER_INFORM] = NO_BODY,
    [PEER_PING] = HAS(PING, ping, NULL),
    [PEER_PONG] = HAS(PING, ping, NULL),
    [PEER_RESIGN] = HAS(RESIGN, resign, NULL),
    [PEER_REQUEST] = HAS(REQUEST, request, NULL),
    [PEER_OPEN_SESSION] = HAS(OPEN_SESSION, open_session, NULL),
    [PEER_SYNC_REQUEST] = HAS(SYNC_REQUEST, sync_request, NULL),
    [PEER_REFUSED] = HAS(REFUSED, refused, check_refused),
    [PEER_SYNC_REPLY] = HAS(SYNC_REPLY, sync_reply, NULL),
    [PEER_REVALIDATE] = HAS(REVALIDATE, revalidate, NULL),
    [PEER_REVALIDATE_REPLY] = HAS(REVALIDATE_REPLY, revalidate_reply, NULL),
    [PEER_RECLAIM] = NO_BODY,
    [PEER_SESSION_MOVED] = HAS(SESSION_MOVED, session_moved, NULL),
    [PEER_STATUS] = HAS(STATUS, status, NULL),
    [PEER_DIGEST] = HAS(DIGEST, digest, NULL),
    [PEER_CONFIRM] = HAS(CONFIRM, confirm, NULL),
    [PEER_CONFIRM_REPLY] = HAS(CONFIRM, confirm, NULL),
};

static const struct body_codec *codec_for_type(uint32_t type)
{
    if (type >= ARRAY_SIZE(codecs) || !codecs[type].known) {
        return NULL;
    }
    return &codecs[type];
}

void peer_body_to_protobuf(struct peer_body *body, const struct peer_msg *msg,
                           Peer__Head *head)
{
    const struct body_codec *codec = codec_for_type(msg->type);

    CHECK(codec != NULL);
    body->many_auth = NULL;
    body->many_pointers = NULL;
    head->body_case = codec->body;
    if (codec->put != NULL) {
        codec->put(body, msg, head);
    }
}

void peer_body_deinit(struct peer_body *body)
{
    mem_free(body->many_auth);
    mem_free(body->many_pointers);
}

int peer_body_from_protobuf(const Peer__Head *head, struct arena *arena,
                            struct peer_msg *msg)
{
    const struct body_codec *codec = codec_for_type(head->type);
    int err;

    if (codec == NULL || head->body_case != codec->body) {
        return ERR_MALFORMED;
    }
    err = codec->get != NULL ? codec->get(head, arena, msg) : 0;
    return err == 0 && codec->check != NULL ? codec->check(msg) : err;
}
