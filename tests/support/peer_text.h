/* Formats server-to-server messages as text for traces. */
#ifndef CORRAL_TESTS_PEER_TEXT_H
#define CORRAL_TESTS_PEER_TEXT_H

#include "proto/peer.h"

const char *peer_msg_name(enum peer_msg_type type); /* "follower-info" */
/* Formats a message as one line, omitting payload bytes and secrets. The return
 * value is the same as that of snprintf(). */
size_t peer_msg_format(const struct peer_msg *msg, char *text, size_t size);

#endif
