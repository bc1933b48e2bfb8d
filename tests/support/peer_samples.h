/* Sample server-to-server messages of every type, with minimum and maximum
 * field values. They are used for round-trip tests and as fuzzing seeds. */
#ifndef CORRAL_TESTS_SUPPORT_PEER_SAMPLES_H
#define CORRAL_TESTS_SUPPORT_PEER_SAMPLES_H

#include "proto/peer.h"

size_t peer_samples_count(void);
/* Copies a sample into msg. The caller must release the payloads with
 * peer_msg_release_payloads(). */
void peer_sample(size_t index, struct arena *arena, struct peer_msg *msg);

/* Appends the whole frame, its length and the payloads' bytes included. */
void peer_frame(const struct peer_msg *msg, struct buf *out);

/* Compares the fields that the message type uses, and the payload bytes. */
bool peer_msg_is_equal(const struct peer_msg *a, const struct peer_msg *b);

#endif
