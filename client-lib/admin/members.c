/* Parses the "server.N=..." lines that describe an ensemble's membership. */
#include "client-lib/admin/members.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/text_file.h"
#include "client-lib/hosts.h"

/* Returns the length of the line's prefix "server.", "group." or "weight.", or
 * 0 if the line has none of these prefixes. */
static size_t member_prefix_length(const char *line)
{
    static const char *const kinds[] = {"server.", "group.", "weight."};

    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (strncasecmp(line, kinds[i], strlen(kinds[i])) == 0) {
            return strlen(kinds[i]);
        }
    }
    return 0;
}

/* Returns true if the line looks like a misspelled member, such as
 * "sever.3=..." or "server3=...". Apart from authProvider, only membership keys
 * end in a digit. */
static bool is_misspelled_member(const char *line)
{
    size_t len = strcspn(line, "=: \t");

    return line[0] != '#' && line[0] != '!' && len > 0 &&
           line[len - 1] >= '0' && line[len - 1] <= '9' &&
           strncmp(line, "authProvider.", 13) != 0 &&
           strncmp(line, "zookeeper.authProvider.", 23) != 0;
}

const char *members_text_to_list(char *text)
{
    size_t used = 0;
    char *rest = text;
    char *line;

    CHECK(text != NULL);
    while ((line = strsep(&rest, "\n")) != NULL) {
        size_t kind;

        line += strspn(line, " \t");
        kind = member_prefix_length(line);
        if (kind == 0 && is_misspelled_member(line)) {
            return line;
        }
        if (kind == 0) {
            continue;
        }
        if (used > 0) {
            text[used++] = ',';
        }
        for (size_t i = 0; line[i] != '\0'; i++) {
            if (strchr(" \t", line[i]) == NULL) { /* Skip spaces and tabs. */
                text[used++] = (char)(i < kind ? tolower((unsigned char)line[i])
                                               : line[i]);
            }
        }
    }
    text[used] = '\0';
    return NULL;
}

/* Returns the host at the start of text. The host ends at the first colon that
 * is not inside IPv6 brackets, or at the end of the line. Returns an empty host
 * if the closing bracket is missing. */
static struct slice parse_host(const char *text)
{
    size_t len = strcspn(text, text[0] == '[' ? "]\r\n" : ":\r\n");

    if (text[0] == '[') {
        len = text[len] == ']' ? len + 1 : 0;
    }
    return slice_make(text, len);
}

static bool is_wildcard_address(struct slice host)
{
    return slice_equal_text(host, "0.0.0.0") ||
           slice_equal_text(host, "[::]") ||
           slice_equal_text(host, "[0:0:0:0:0:0:0:0]");
}

/* Appends host:port to the comma-separated list in out, unless the list already
 * contains it. */
static void append_address(struct buf *out, struct slice host,
                           struct slice port)
{
    struct buf one = {0};
    struct slice rest = buf_bytes(out);

    buf_append(&one, host);
    buf_append_text(&one, ":");
    buf_append(&one, port);
    while (rest.len > 0) {
        const uint8_t *comma = memchr(rest.ptr, ',', rest.len);
        size_t len = comma == NULL ? rest.len : (size_t)(comma - rest.ptr);

        if (slice_equal(slice_make(rest.ptr, len), buf_bytes(&one))) {
            buf_deinit(&one);
            return;
        }
        len += comma != NULL;
        rest = slice_make(rest.ptr + len, rest.len - len);
    }
    buf_append_text(out, out->len == 0 ? "" : ",");
    buf_append(out, buf_bytes(&one));
    buf_deinit(&one);
}

/* The address at which a member accepts clients. port is empty if the member's
 * line has no client port. */
struct client_endpoint {
    struct slice host, port;
    uint64_t number;
    bool observer;
};

/* Parses a line such as "server.1=host:2888:3888:participant;2181". The part
 * after the semicolon may also be "address:2181". */
static struct client_endpoint parse_server_line(const char *line, size_t len)
{
    const char *host = memchr(line, '=', len);
    const char *client = memchr(line, ';', len);
    const char *port, *end = line + len;
    struct client_endpoint found = {0};

    if (host == NULL) {
        return found;
    }
    found.number = strtoull(line + strlen("server."), NULL, 10);
    /* The role is the last field before the client address. */
    found.observer = slice_ends_with(
        slice_make(line, client == NULL ? len : (size_t)(client - line)),
        SLICE_LITERAL(":observer"));
    found.host = parse_host(host + 1);
    if (client == NULL || client < host) {
        return found;
    }
    client++;
    port = memrchr(client, ':', (size_t)(end - client));
    if (port != NULL && !is_wildcard_address(parse_host(client))) {
        found.host = parse_host(client);
    }
    port = port == NULL ? client : port + 1;
    found.port = slice_make(port, (size_t)(end - port));
    return found;
}

/* Parses the next "server." line and advances *text past it. Returns false if
 * there are no more such lines. */
static bool parse_next_server(const char **text, struct client_endpoint *end)
{
    while (**text != '\0') {
        const char *line = *text;
        size_t len = strcspn(line, "\r\n");

        *text += len;
        *text += strspn(*text, "\r\n");
        if (strncmp(line, "server.", 7) == 0) {
            *end = parse_server_line(line, len);
            if (end->host.len > 0) {
                return true;
            }
        }
    }
    return false;
}

/* Guesses a member's client port from the parsed connect string in names.
 * Returns the port of the entry for the same host, or the port of the first
 * entry if the host is not listed. */
static uint16_t find_port(const struct host_name *names, size_t count,
                          struct slice host)
{
    if (host.len > 2 && host.ptr[0] == '[') {
        host = slice_make(host.ptr + 1, host.len - 2);
    }
    for (size_t i = 0; i < count; i++) {
        if (slice_equal_text(host, names[i].name)) {
            return names[i].port;
        }
    }
    return names[0].port;
}

/* Returns true if the client port of any member is one of the ports in
 * names. */
static bool any_member_uses_port(const char *text,
                                 const struct host_name *names, size_t count)
{
    struct client_endpoint end;
    char port[8];

    while (parse_next_server(&text, &end)) {
        for (size_t i = 0; i < count; i++) {
            (void)snprintf(port, sizeof(port), "%u", (unsigned)names[i].port);
            if (slice_equal_text(end.port, port)) {
                return true;
            }
        }
    }
    return false;
}

static size_t count_hosts(struct slice hosts)
{
    size_t count = hosts.len > 0;

    for (size_t i = 0; i < hosts.len; i++) {
        count += hosts.ptr[i] == ',';
    }
    return count;
}

size_t members_client_addresses(const char *text, const char *given, bool tls,
                                struct buf *out)
{
    const struct host_name *names;
    struct client_endpoint end;
    struct hosts *hosts;
    const char *reason;
    char here[300];
    size_t count, members = 0;
    bool all_ports_known = true, own_ports;

    if (hosts_create(given, true, 0, &hosts, &reason) != 0) {
        buf_append_text(out, given);
        return 0;
    }
    names = hosts_names(hosts, &count);
    own_ports = !tls || any_member_uses_port(text, names, count);
    (void)snprintf(here, sizeof(here),
                   strchr(names[0].name, ':') != NULL ? "[%s]" : "%s",
                   names[0].name);
    for (; parse_next_server(&text, &end); members++) {
        char port[8];

        if (end.port.len == 0 || !own_ports) {
            (void)snprintf(port, sizeof(port), "%u",
                           (unsigned)find_port(names, count, end.host));
            end.port = slice_from_text(port);
            all_ports_known = false;
        }
        /* A wildcard address such as 0.0.0.0 is not reachable from other
         * machines. Assume that it belongs to the server that replied, because
         * no better address is known. */
        append_address(out,
                       is_wildcard_address(end.host) ? slice_from_text(here)
                                                     : end.host,
                       end.port);
    }
    /* Fall back to the servers in the connect string if the member list yielded
     * no additional addresses. This happens with a standalone server, which has
     * no member list, and with a chroot, which hides /zookeeper/config. */
    if (out->len == 0 ||
        (!all_ports_known && count_hosts(buf_bytes(out)) <= count)) {
        buf_clear(out);
        buf_append_text(out, given);
    }
    hosts_destroy(hosts);
    return members;
}

uint64_t members_find_server_id(const char *text, const char *address)
{
    const char *colon = strrchr(address, ':');
    size_t same_host = 0;
    uint64_t number = 0;
    struct client_endpoint end;

    while (colon != NULL && parse_next_server(&text, &end)) {
        if (!slice_equal(end.host,
                         slice_make(address, (size_t)(colon - address)))) {
            continue;
        }
        if (slice_equal_text(end.port, colon + 1)) {
            return end.number;
        }
        number = end.number;
        same_host++;
    }
    return same_host == 1 ? number : 0;
}

bool members_contain_address(const char *text, const char *address)
{
    const char *colon = strrchr(address, ':');
    struct client_endpoint end;

    while (colon != NULL && parse_next_server(&text, &end)) {
        if (slice_equal_text(end.port, colon + 1) &&
            (is_wildcard_address(end.host) ||
             slice_equal(end.host,
                         slice_make(address, (size_t)(colon - address))))) {
            return true;
        }
    }
    return false;
}

static bool has_line_with_prefix(struct slice text, const char *prefix)
{
    struct slice line;

    while (text_next_line(&text, &line)) {
        if (slice_starts_with(line, slice_from_text(prefix))) {
            return true;
        }
    }
    return false;
}

size_t members_count_voters(const char *text)
{
    size_t voters = 0;
    struct client_endpoint end;

    if (has_line_with_prefix(slice_from_text(text), "group.") ||
        has_line_with_prefix(slice_from_text(text), "weight.")) {
        return 0;
    }
    while (parse_next_server(&text, &end)) {
        voters += !end.observer;
    }
    return voters;
}
