/* Checks that the archive contains the records that have left the log. */
#ifndef CORRAL_TESTS_SIM_ARCHIVE_CHECK_H
#define CORRAL_TESTS_SIM_ARCHIVE_CHECK_H

#include "base/slice.h"
#include "proto/zxid.h"

struct archive_check;

struct archive_check *archive_check_create(void);
/* Returns NULL if check is NULL. */
struct archive_check *archive_check_copy(const struct archive_check *check);
void archive_check_destroy(struct archive_check *check); /* Accepts NULL. */
/* Notes that the log records in the list, up to zxid, must appear in the
 * archive. */
void archive_check_expect(struct archive_check *check, struct slice list,
                          zxid_t zxid);
/* Reads all archive files in dir. If complete is true, each expected record
 * must have been found by this call or an earlier one. Returns NULL, or a
 * description of the error. */
const char *archive_check_files(struct archive_check *check, const char *dir,
                                bool complete);

#endif
