/* Writes history diffs and restore plans as JSON, for the HTTP gateway and the
 * CLI's --json option. Each function adds fields to an object that the caller
 * has opened. Password hashes in ACLs are masked. */
#ifndef CORRAL_ADMIN_PLAN_JSON_H
#define CORRAL_ADMIN_PLAN_JSON_H

#include <corral/revert.h>

#include "base/json.h"

/* Writes one difference as "path", "differs" (the names of the attributes that
 * differ), and the znode states "from" and "to". A state is null if the znode
 * did not exist. */
void json_write_diff_item(struct json *json,
                          const struct corral_difference *item, bool with_data);
/* Writes a diff as the zxids "from" and "to", the flag "clock_went_back" and
 * the array "differences". */
void json_diff(struct json *json, const struct corral_diff *diff,
               bool with_data);
/* Writes a plan as "zxid", "clock_went_back", "base", "cause" (a change without
 * its data, or null), "changes", "applied" (a zxid or null), "refused" (a
 * message or null) and "steps".
 *
 * Each step has "action", "path", "why" (a keyword or null), "because" (a
 * message or null), the znode states "then" and "now", and "done". A step that
 * failed also has "failed", which is the name of the error code. */
void json_plan(struct json *json, const struct corral_plan *plan,
               bool with_data);

/* These functions wrap the error of a failed diff or plan in a struct
 * corral_page, so that json_page_error() can write it. Only the error code, the
 * reason and the retained history ranges (chapters) are set. */
struct corral_page diff_error_to_page(const struct corral_diff *diff);
struct corral_page plan_error_to_page(const struct corral_plan *plan);

#endif
