/* Keeps zxids increasing when an ensemble is recovered from older data, because
 * applications use zxids as fencing tokens.
 *
 * The lost servers may have held elections that are not recorded in the
 * recovered data, so a recovery skips many epochs. The same data may also have
 * been recovered before, so the number grows with the age of the data. If the
 * lost servers may have advanced even further, the operator can specify a zxid
 * that they issued. */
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

/* Sets *epochs to the number of additional epochs to skip for data that was
 * last changed at data_ms. Returns false if now_ms is implausible for that
 * data. Both times are in milliseconds since the Unix epoch. */
bool recovery_epochs_for_age(int64_t data_ms, int64_t now_ms, uint32_t *epochs);
#define RECOVERY_WRONG_CLOCK                                                 \
    "this machine's clock is more than ten minutes before the time of the "  \
    "data, or more than 20 years after it, so fencing tokens could repeat; " \
    "correct "                                                               \
    "the clock, or pass the greatest token in use with --min-zxid"

/* Returns the ID of the placeholder session that a recovery creates at this
 * zxid (replica/clients/lock_wait.c). No client's session has such an ID,
 * because its low 32 bits are 0 and it is not marked as local. */
static inline uint64_t recovery_session_id(zxid_t zxid)
{
    return (uint64_t)(zxid_epoch(zxid) % 0x7fffff + 1) << 32;
}

/* Returns true if the session that was created at this zxid is a placeholder.
 * The zxid is 0 for a session that was imported from ZooKeeper. */
static inline bool recovery_is_placeholder(uint64_t session_id, zxid_t zxid)
{
    return zxid != 0 && session_id == recovery_session_id(zxid);
}

/* Parses the argument of --min-zxid, which is either decimal, like a fencing
 * token, or hexadecimal with the prefix 0x. */
bool recovery_parse_zxid(const char *text, zxid_t *zxid);

#endif
