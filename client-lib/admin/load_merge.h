/* What the servers of an ensemble say of their last minute, as one answer: for
 * GET /v1/load and corral top. Pure. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_LOAD_MERGE_H
#define CORRAL_CLIENT_LIB_ADMIN_LOAD_MERGE_H

#include "base/json.h"
#include "client-lib/admin/reports.h"

/* Writes an object: docs/http.md describes it. whose: with what servers say of
 * clients and paths. */
void load_merge(const struct reports *reports, bool whose, struct json *json);

#endif
