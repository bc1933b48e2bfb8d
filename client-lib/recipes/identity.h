/* The name of this process, for people who look at the holders of a lock. */
#ifndef CORRAL_RECIPES_IDENTITY_H
#define CORRAL_RECIPES_IDENTITY_H

#include "base/buf.h"

/* Gives (mem_free) a line such as "anna@web3 pid 4711 nightly.sh", in UTF-8.
 * program: its path; NULL: this one. A user without a name in /etc/passwd is a
 * number. Any thread; asks neither name servers nor directories of users. */
char *recipe_identity(const char *program);
/* Appends a part of such a line: "?" for bytes that are not text. */
void recipe_identity_put(struct buf *out, struct slice name);

struct corral_claim;
/* Replaces the default description of the owner of a new claim. Has no effect
 * if the claim was created with data. Unlike data supplied by the caller, the
 * description is omitted if it would exceed a quota. */
void claim_describe_owner(struct corral_claim *claim, const char *description);

#endif
