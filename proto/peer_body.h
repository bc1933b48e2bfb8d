/* Converts the body of a message between servers to and from protobuf-c
 * structs. The body consists of all fields other than the type, epoch, zxid and
 * payloads. This header is internal to proto/. */
#ifndef CORRAL_PROTO_PEER_BODY_H
#define CORRAL_PROTO_PEER_BODY_H

#include "proto/peer.h"
#include "proto/peer.pb-c.h"

/* The number of auth IDs that can be encoded without a heap allocation. */
#define PEER_AUTH_FEW 8

/* Temporary storage for encoding or decoding the body of one message. */
struct peer_body {
    union {
        Peer__Vote vote;
        Peer__FollowerInfo follower_info;
        Peer__NewEpoch new_epoch;
        Peer__AckEpoch ack_epoch;
        Peer__Snap snap;
        Peer__Ping ping;
        Peer__Resign resign;
        Peer__Request request;
        Peer__OpenSession open_session;
        Peer__SyncRequest sync_request;
        Peer__Refused refused;
        Peer__SyncReply sync_reply;
        Peer__Revalidate revalidate;
        Peer__RevalidateReply revalidate_reply;
        Peer__SessionMoved session_moved;
        Peer__Status status;
        Peer__Digest digest;
        Peer__Confirm confirm;
    };
    Peer__Auth few_auth[PEER_AUTH_FEW], *many_auth;
    Peer__Auth *few_pointers[PEER_AUTH_FEW], **many_pointers;
};

/* Builds the protobuf body of msg in `body` and links it to head. Both then
 * point into msg. The caller must call peer_body_deinit() after packing
 * head. */
void peer_body_to_protobuf(struct peer_body *body, const struct peer_msg *msg,
                           Peer__Head *head);
void peer_body_deinit(struct peer_body *body);
/* Validates the body in head and copies it into msg's union. Some message types
 * have no body. Returns ERR_MALFORMED if the body is invalid or does not match
 * the type, and ERR_TOO_BIG if it exceeds a limit. */
int peer_body_from_protobuf(const Peer__Head *head, struct arena *arena,
                            struct peer_msg *msg);

#endif
