/* Admin jobs, which answer a query about the server with text. Four-letter
 * commands and HTTP requests run the same jobs and differ only in their output
 * format. A job produces its text in slices, so that dumping a million watches
 * does not delay other requests. Call these functions on the event loop
 * thread. */
#ifndef CORRAL_SERVER_ADMIN_JOB_H
#define CORRAL_SERVER_ADMIN_JOB_H

#include "base/buf.h"
#include "base/slice.h"

struct loop;
struct admin_job;

/* ---- four-letter commands ---- */

/* Creates the job for a four-letter command. word is the static string returned
 * by frame_four_letter_word(), and rest holds the bytes received after the
 * command so far (stmk needs eight). for_operator is true on the operator
 * socket. The caller must release the job with admin_end(). */
struct admin_job *admin_begin(struct loop *loop, const char *word,
                              struct slice rest, bool for_operator);
/* Returns true if the command is a dump, which needs the server's state to stay
 * unchanged while it runs. Dumps run one at a time, and each is followed by a
 * pause of the same duration. Start a dump only while admin_may_dump() returns
 * true. */
bool admin_is_dump(const char *word);
bool admin_may_dump(struct loop *loop);
/* Returns true if the command is still waiting for its argument bytes
 * (stmk). */
bool admin_needs_argument(const char *word, struct slice rest);

/* ---- four-letter commands and HTTP requests ---- */

/* Runs the job for about 1 ms and appends its output to out. Returns true when
 * the job is complete. */
bool admin_step(struct admin_job *job, struct buf *out);
/* Frees the job. The job may be incomplete, for example if its client has
 * disconnected. */
void admin_end(struct admin_job *job);

#endif
