/* Keeps zxids increasing when an ensemble is recovered from older data, because
 * applications use zxids as fencing tokens.
 *
 * The lost servers may have held elections that the recovered data knows
 * nothing about, so a recovery skips many epochs. If that might not be enough,
 * the operator can name a zxid that the lost servers have issued. */
#ifndef CORRAL_PROTO_RECOVERY_H
#define CORRAL_PROTO_RECOVERY_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/zxid.h"

#define RECOVERY_SKIPPED_EPOCHS 4096
/* The highest epoch that an operator may name. Clients treat zxids as signed
 * numbers, and half of that range remains for later elections. */
#define RECOVERY_EPOCH_MAX (INT32_MAX / 2)

/* Returns the last epoch to skip after recovering data of the given epoch. No
 * epoch is skipped if too few would remain. */
static inline uint32_t recovery_epoch(uint32_t epoch)
{
    return epoch < INT32_MAX - 2 * RECOVERY_SKIPPED_EPOCHS
               ? epoch + RECOVERY_SKIPPED_EPOCHS
               : epoch;
}

/* Parses the argument of --min-zxid, which is either decimal, like a fencing
 * token, or hexadecimal with the prefix 0x. */
bool recovery_parse_zxid(const char *text, zxid_t *zxid);

#endif
