/* A sample request and reply of every type, and memberwise comparisons. They
 * are used for round-trip tests and as fuzzing seeds. */
#ifndef CORRAL_TESTS_SUPPORT_CLIENT_SAMPLES_H
#define CORRAL_TESTS_SUPPORT_CLIENT_SAMPLES_H

#include "proto/client.h"

extern const struct client_request client_sample_requests[];
extern const size_t client_sample_requests_count;
extern const struct client_reply client_sample_replies[];
extern const size_t client_sample_replies_count;

/* Compares two requests. A null field differs from an empty one. */
bool client_request_equal(const struct client_request *a,
                          const struct client_request *b);
/* Compares two replies. The parts of a multi are compared by their opcodes on
 * the wire, where every create that returns a stat is CREATE2 and every error
 * is ERROR. */
bool client_reply_equal(const struct client_reply *a,
                        const struct client_reply *b);

#endif
