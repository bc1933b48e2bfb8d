/* Encodes and decodes the reply to OPERATOR_SOCKET_QUERY. */
#include "proto/operator_socket.h"

#include "base/parse.h"

#define FIELDS(X)       \
    X(address)          \
    X(tls_address)      \
    X(loopback_address) \
    X(network)          \
    X(credentials)      \
    X(tls_ca)           \
    X(tls_cert)         \
    X(tls_key)          \
    X(tls_password)     \
    X(trust_password)   \
    X(prefers_tls)      \
    X(tls_any_name)     \
    X(revoked_keys)     \
    X(listeners)

static void encode_field(const char *name, const char *value, struct buf *out)
{
    if (value != NULL) {
        buf_printf(out, "%s=%s", name, value);
        buf_append(out, slice_make("", 1));
    }
}

void operator_info_encode(const struct operator_info *info, struct buf *out)
{
#define X(name) encode_field(#name, info->name, out);
    FIELDS(X)
#undef X
}

static void decode_field(struct slice field, struct slice prefix,
                         const char **value)
{
    if (slice_starts_with(field, prefix)) {
        *value = (const char *)field.ptr + prefix.len;
    }
}

bool operator_info_decode(struct slice bytes, struct operator_info *info)
{
    *info = (struct operator_info){0};
    if (bytes.len == 0 || bytes.ptr[bytes.len - 1] != '\0') {
        return false;
    }
    while (bytes.len > 0) {
        struct slice field = parse_field(&bytes, '\0');

#define X(name) decode_field(field, SLICE_LITERAL(#name "="), &info->name);
        FIELDS(X)
#undef X
    }
    return info->address != NULL || info->tls_address != NULL;
}
