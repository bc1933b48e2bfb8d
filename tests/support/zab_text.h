/* Functions that the golden traces and the exhaustive search need in addition
 * to the API of zab. */
#ifndef CORRAL_TESTS_ZAB_TEXT_H
#define CORRAL_TESTS_ZAB_TEXT_H

#include "zab/zab.h"

/* These functions format an input or effect as one line of text. They write at
 * most size bytes including the NUL, and return the untruncated length. */
size_t zab_input_format(const struct zab_input *in, char *text, size_t size);
size_t zab_effect_format(const struct zab_effect *e, char *text, size_t size);

/* Returns a hash of all state that determines the next steps. */
uint64_t zab_state_hash(const struct zab *zab);

#endif
