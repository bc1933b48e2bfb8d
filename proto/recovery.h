/* Keeps zxids increasing when an ensemble is recovered from older data, because
 * applications use zxids as fencing tokens.
 *
 * The lost servers may have held elections that are not recorded in the
 * recovered data, so a recovery skips many epochs. If the lost servers may have
 * advanced even further, the operator can specify a zxid that they issued. */
#ifndef CORRAL_PROTO_RECOVERY_H
#define CORRAL_PROTO_RECOVERY_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/zxid.h"

#define RECOVERY_SKIPPED_EPOCHS 4096
/* The highest epoch that an operator may specify. Clients treat zxids as signed
 * numbers, and this limit leaves half of the positive range for later
 * elections. */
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
