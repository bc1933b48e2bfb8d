/* CRC-32C (Castagnoli), the checksum used for all data on disk and all messages
 * between servers. Uses the CPU's CRC instruction if available. */
#ifndef CORRAL_BASE_CRC32C_H
#define CORRAL_BASE_CRC32C_H

#include "base/slice.h"

/* Updates a checksum with more bytes. Pass 0 as the initial value.
 * crc32c(crc32c(0, a), b) equals the checksum of a followed by b. */
uint32_t crc32c(uint32_t crc, struct slice bytes);

#endif
