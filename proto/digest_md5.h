/* Helpers for DIGEST-MD5 tokens (RFC 2831), which are comma-separated lists of
 * "name=value" items. GNU SASL crashes on malformed tokens, so each token is
 * validated before it is passed to that library. */
#ifndef CORRAL_PROTO_DIGEST_MD5_H
#define CORRAL_PROTO_DIGEST_MD5_H

#include "base/buf.h"

/* Returns true if the token is not empty and each of its items has a value. */
bool digest_md5_token_is_valid(struct slice token);
/* Returns the value of the named item without its quotes. The slice's ptr is
 * NULL if there is no such item. */
struct slice digest_md5_value(struct slice token, const char *name);

/* Appends a username or password in the encoding that DIGEST-MD5 hashes,
 * followed by a NUL. The UTF-8 text is converted to ISO 8859-1 if all of its
 * characters can be represented, and is appended unchanged otherwise. */
void digest_md5_encode_for_hash(const char *text, struct buf *out);
/* Appends the client's token to out, replacing the username at its start with
 * the original UTF-8 name. This is needed because GNU SASL hashes the name
 * exactly as it sends it, so the library has to be given the name in the
 * encoding for hashing. */
void digest_md5_set_name(struct slice token, const char *name, struct buf *out);

#endif
