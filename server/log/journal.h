/* Sets the priority of log lines in systemd's journal. The journal reads the
 * priority from a prefix such as "<4>" and removes the prefix (see
 * sd-daemon(3)). */
#ifndef CORRAL_SERVER_LOG_JOURNAL_H
#define CORRAL_SERVER_LOG_JOURNAL_H

#include <stdbool.h>

#include "base/buf.h"

#define JOURNAL_PREFIX_LEN 3
#define JOURNAL_ERROR "<3>"
#define JOURNAL_WARNING "<4>"
#define JOURNAL_INFO "<6>"

/* Returns true if the descriptor is connected to the journal. It is not enough
 * that JOURNAL_STREAM is set, because redirected children inherit it too. */
bool journal_is_connected(int fd);
/* Appends whole lines to out, each with the prefix for its level. A line
 * without a level, such as an audit record, is informational. */
void journal_append(struct slice lines, struct buf *out);

#endif
