/* Parses and prints the value of a server.N configuration line. */
#include "proto/server_line.h"

#include <string.h>

#include "base/mem.h"
#include "base/parse.h"
#include "proto/address.h"

#define HOST_MAX 255

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static uint8_t ascii_to_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c;
}

bool server_line_host_is_valid(struct slice text)
{
    if (text.len == 0 || text.len > HOST_MAX) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = ascii_to_lower(text.ptr[i]);

        if (!is_digit(c) && (c < 'a' || c > 'z') &&
            (c == '\0' || strchr(".-_:%", c) == NULL)) {
            return false;
        }
    }
    return true;
}

/* Consumes a host name, an IPv4 address or a bracketed IPv6 address, which must
 * be followed by ':' or the end of the text. Returns false if the host is
 * invalid. */
static bool consume_host(struct slice *s, struct slice *host)
{
    if (s->len > 0 && *s->ptr == '[') {
        *s = slice_after(*s, 1);
        if (memchr(s->ptr, ']', s->len) == NULL) {
            return false;
        }
        *host = parse_field(s, ']');
        if (s->len > 0 && *s->ptr != ':') {
            return false;
        }
        *s = slice_after(*s, s->len > 0 ? 1 : 0);
        return server_line_host_is_valid(*host);
    }
    *host = parse_field(s, ':');
    return server_line_host_is_valid(*host);
}

/* Parses [CLIENT_HOST:]CLIENT_PORT. Returns NULL on success, or an error
 * message. */
static const char *parse_client_address(struct slice part, char **host,
                                        uint16_t *port)
{
    struct slice name;
    bool has_host = part.len > 0 && memchr(part.ptr, ':', part.len) != NULL;

    if (has_host && !consume_host(&part, &name)) {
        return "invalid client address";
    }
    if (!parse_port(part, port)) {
        return "client port must be a number from 1 to 65535";
    }
    if (has_host) {
        *host = text_copy(name);
    }
    return NULL;
}

/* Returns true if the text names the given role. As in ZooKeeper, case and
 * surrounding whitespace are ignored. */
static bool is_role(struct slice text, const char *role)
{
    while (text.len > 0 && (*text.ptr == ' ' || *text.ptr == '\t')) {
        text = slice_after(text, 1);
    }
    while (text.len > 0 &&
           (text.ptr[text.len - 1] == ' ' || text.ptr[text.len - 1] == '\t')) {
        text.len--;
    }
    if (text.len != strlen(role)) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (ascii_to_lower(text.ptr[i]) != (uint8_t)role[i]) {
            return false;
        }
    }
    return true;
}

/* Parses HOST:QUORUM_PORT:ELECTION_PORT[:ROLE]. Returns NULL on success, or an
 * error message. */
static const char *parse_peer_address(struct slice part,
                                      struct server_line *line)
{
    struct slice host, role;

    if (part.len > 0 && memchr(part.ptr, '|', part.len) != NULL) {
        return "multiple addresses (multiAddress) are not supported";
    }
    if (!consume_host(&part, &host)) {
        return "missing or invalid host name";
    }
    if (!parse_port(parse_field(&part, ':'), &line->quorum_port)) {
        return "quorum port must be a number from 1 to 65535";
    }
    if (!parse_port(parse_field(&part, ':'), &line->election_port)) {
        return "election port must be a number from 1 to 65535";
    }
    role = part;
    line->observer = is_role(role, "observer");
    if (role.len > 0 && !line->observer && !is_role(role, "participant")) {
        return "role must be participant or observer";
    }
    line->host = text_copy(host);
    return NULL;
}

/* Parses a list of peer addresses, any of which may state the role. */
static const char *parse_peer_addresses(struct slice part,
                                        struct server_line *line)
{
    const char *error = parse_peer_address(parse_field(&part, '|'), line);

    while (error == NULL && part.len > 0) {
        struct server_line other = {0};

        error = parse_peer_address(parse_field(&part, '|'), &other);
        line->observer |= other.observer;
        server_line_deinit(&other);
    }
    return error;
}

const char *server_line_parse_with(struct slice text, unsigned flags,
                                   struct server_line *line)
{
    struct slice part = parse_field(&text, ';');
    bool tls = (flags & SERVER_LINE_TLS) != 0;
    const char *error = part.len == 0 ? "server address is empty"
                        : (flags & SERVER_LINE_MULTI_ADDRESS) != 0
                            ? parse_peer_addresses(part, line)
                            : parse_peer_address(part, line);

    if (error != NULL || text.len == 0) {
        return error;
    }
    part = parse_field(&text, ';');
    if (text.len > 0 && !tls) {
        return "the TLS client port must be set with secureClientPort";
    }
    if (text.len > 0 &&
        parse_client_address(text, &line->tls_host, &line->tls_port) != NULL) {
        return "the TLS client address must be [HOST:]PORT, with a port from 1 "
               "to 65535";
    }
    return part.len == 0 && tls ? NULL
                                : parse_client_address(part, &line->client_host,
                                                       &line->client_port);
}

const char *server_line_parse(struct slice text, struct server_line *line)
{
    return server_line_parse_with(text, 0, line);
}

void server_line_deinit(struct server_line *line)
{
    mem_free(line->host);
    mem_free(line->client_host);
    mem_free(line->tls_host);
    line->host = line->client_host = line->tls_host = NULL;
}

void server_lines_free(struct server_line *lines, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        server_line_deinit(&lines[i]);
    }
    mem_free(lines);
}

const struct server_line *server_lines_find(const struct server_line *lines,
                                            size_t count, uint64_t id)
{
    for (size_t i = 0; i < count; i++) {
        if (lines[i].id == id) {
            return &lines[i];
        }
    }
    return NULL;
}

struct server_line server_line_copy(const struct server_line *line)
{
    struct server_line copy = *line;

    copy.host = mem_copy_text(line->host);
    copy.client_host =
        line->client_host != NULL ? mem_copy_text(line->client_host) : NULL;
    copy.tls_host =
        line->tls_host != NULL ? mem_copy_text(line->tls_host) : NULL;
    return copy;
}

static bool texts_equal(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

bool server_line_equal(const struct server_line *a, const struct server_line *b)
{
    return a->id == b->id && a->quorum_port == b->quorum_port &&
           a->election_port == b->election_port &&
           a->client_port == b->client_port && a->observer == b->observer &&
           texts_equal(a->host, b->host) &&
           texts_equal(a->client_host, b->client_host);
}

static void print_host(const char *host, struct buf *out)
{
    bool six = strchr(host, ':') != NULL;

    buf_printf(out, "%s%s%s", six ? "[" : "", host, six ? "]" : "");
}

void server_line_print(const struct server_line *line, const char *any,
                       struct buf *out)
{
    print_host(line->host, out);
    buf_printf(out, ":%u:%u:%s", line->quorum_port, line->election_port,
               line->observer ? "observer" : "participant");
    if (line->client_port != 0) {
        buf_append_text(out, ";");
        if (line->client_host != NULL) {
            print_host(line->client_host, out);
            buf_append_text(out, ":");
        } else {
            buf_append_text(out, any);
        }
        buf_printf(out, "%u", line->client_port);
    }
}

bool server_line_same_peer_address(const struct server_line *a,
                                   const struct server_line *b)
{
    return strcmp(a->host, b->host) == 0 && a->quorum_port == b->quorum_port &&
           a->election_port == b->election_port;
}

bool server_line_host_is_specific(const struct server_line *line)
{
    struct slice host = slice_from_text(line->host);
    struct address_prefix address;
    char text[ADDRESS_TEXT_MAX];

    /* Normalize the address, because Java prints "::" as "0:0:0:0:0:0:0:0". */
    if (address_parse(host, &address)) {
        host = address_format(&address, text);
    }
    return !slice_equal_text(host, "0.0.0.0") &&
           !slice_equal_text(host, "::") &&
           !slice_equal_text(host, SERVER_LINE_UNKNOWN_HOST);
}
