/* Differences and plans as JSON: in answers of the gateway and what corral
 * prints with --json. Each function adds fields to an open object. ACLs are
 * shown without hashes. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_PLAN_JSON_H
#define CORRAL_CLIENT_LIB_ADMIN_PLAN_JSON_H

#include <corral/revert.h>

#include "base/json.h"

/* "path", "differs" (a list of words), and the nodes "from" and "to", null
 * where there is none. */
void json_difference(struct json *json, const struct corral_difference *item,
                     bool with_data);
/* "from" and "to" (zxids), "clock_went_back", "differences". */
void json_diff(struct json *json, const struct corral_diff *diff,
               bool with_data);
/* "zxid", "clock_went_back", "base", "cause" (a change without data, or null),
 * "changes", "applied" (a zxid or null), "refused" (a sentence or null) and
 * "steps". A step has "action", "path", "why" and "because" (a word and a
 * sentence, or null), the nodes "then" and "now", "done", and "failed" (the
 * name of a code) if so. */
void json_plan(struct json *json, const struct corral_plan *plan,
               bool with_data);

/* A page with only the code, reason and chapters: for json_page_error(). */
struct corral_page diff_as_page(const struct corral_diff *diff);
struct corral_page plan_as_page(const struct corral_plan *plan);

#endif
