/* Base64 encoding and decoding (RFC 4648). */
#ifndef CORRAL_BASE_BASE64_H
#define CORRAL_BASE_BASE64_H

#include "base/buf.h"

void base64_encode(struct buf *out, struct slice bytes);
/* Decodes base64 text and appends the bytes to `out`, ignoring whitespace and
 * line breaks. Returns false if the text is not valid base64. */
bool base64_decode(struct buf *out, struct slice text);

#endif
