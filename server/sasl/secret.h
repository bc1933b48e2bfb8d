/* Computes the DIGEST-MD5 hash of a user name and password (RFC 2831,
 * 2.1.2.1). */
#ifndef CORRAL_SERVER_SASL_SECRET_H
#define CORRAL_SERVER_SASL_SECRET_H

#include "base/slice.h"

#define SECRET_SIZE 33 /* 32 hex digits and a NUL */

/* Finds the variant of the hash that the client used to compute response, and
 * stores it in secret. Returns false if the password is wrong or MD5 is
 * unavailable. */
bool secret_find(struct slice response, const char *name, const char *password,
                 char secret[SECRET_SIZE]);

#endif
