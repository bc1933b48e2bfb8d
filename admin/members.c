/* Derives client addresses and other facts from an ensemble's membership. */
#include "admin/members.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/parse.h"
#include "base/text_file.h"
#include "client-lib/net/hosts.h"
#include "proto/members_text.h"
#include "proto/server_id.h"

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

static bool is_wildcard_address(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "[::]") == 0 ||
           strcmp(host, "[0:0:0:0:0:0:0:0]") == 0;
}

/* An address at which a member accepts clients. An IPv6 host has brackets. port
 * is empty if the member's line has no client port. */
struct client_endpoint {
    char host[260], port[8];
};

/* Appends host:port to the comma-separated list in out, unless the list already
 * contains it. */
static void append_address(struct buf *out, const struct client_endpoint *end)
{
    struct buf one = {0};
    struct slice rest = buf_bytes(out);
    bool listed = false;

    buf_printf(&one, "%s:%s", end->host, end->port);
    while (rest.len > 0 && !listed) {
        listed = slice_equal(parse_field(&rest, ','), buf_bytes(&one));
    }
    if (!listed) {
        buf_printf(out, "%s%s", out->len == 0 ? "" : ",", buf_text(&one));
    }
    buf_deinit(&one);
}

struct member_line {
    uint64_t number;
    bool observer;
    /* Index 1 is for TLS clients, and equals index 0 if the line has no TLS
     * address. */
    struct client_endpoint endpoints[2];
};

static void format_host(const char *name, struct client_endpoint *end)
{
    (void)snprintf(end->host, sizeof(end->host),
                   strchr(name, ':') != NULL ? "[%s]" : "%s", name);
}

/* Uses the peer host if the client host is NULL or a wildcard address. */
static struct client_endpoint make_endpoint(const char *peer_host,
                                            const char *host, uint16_t port)
{
    struct client_endpoint end = {0};

    format_host(host != NULL ? host : peer_host, &end);
    if (is_wildcard_address(end.host)) {
        format_host(peer_host, &end);
    }
    if (port != 0) {
        (void)snprintf(end.port, sizeof(end.port), "%u", (unsigned)port);
    }
    return end;
}

/* Parses the next valid "server." line and advances *text past it. Returns
 * false if there are no more such lines. The text may come from ZooKeeper,
 * which allows larger IDs and more forms of addresses than Corral. */
static bool parse_next_server(const char **text, struct member_line *member)
{
    bool valid = false;

    while (!valid && **text != '\0') {
        struct slice rest = slice_make(*text, strcspn(*text, "\r\n"));
        struct server_line line = {0};

        *text += rest.len;
        *text += strspn(*text, "\r\n");
        valid =
            slice_starts_with(rest, SLICE_LITERAL("server.")) &&
            members_text_consume_number(&rest, INT64_MAX, &member->number) &&
            server_line_parse_with(rest,
                                   SERVER_LINE_TLS | SERVER_LINE_MULTI_ADDRESS,
                                   &line) == NULL;
        if (valid) {
            member->observer = line.observer;
            member->endpoints[0] =
                make_endpoint(line.host, line.client_host, line.client_port);
            member->endpoints[1] =
                line.tls_port == 0
                    ? member->endpoints[0]
                    : make_endpoint(line.host, line.tls_host, line.tls_port);
        }
        server_line_deinit(&line);
    }
    return valid;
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

/* Returns true if the port for TLS clients of any member is one of the ports in
 * names. */
static bool any_member_uses_port(const char *text,
                                 const struct host_name *names, size_t count)
{
    struct member_line member;
    char port[8];

    while (parse_next_server(&text, &member)) {
        for (size_t i = 0; i < count; i++) {
            (void)snprintf(port, sizeof(port), "%u", (unsigned)names[i].port);
            if (strcmp(member.endpoints[1].port, port) == 0) {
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

bool members_are_listed(const char *text, const char *given)
{
    struct member_line member;
    size_t members = 0;

    while (parse_next_server(&text, &member)) {
        members++;
    }
    return count_hosts(parse_until(slice_from_text(given), '/')) >= members;
}

size_t members_client_addresses(const char *text, const char *given, bool tls,
                                struct buf *out)
{
    const struct host_name *names;
    struct member_line member;
    struct hosts *hosts;
    const char *reason;
    size_t count, members = 0;
    bool all_ports_known = true, own_ports;

    if (hosts_create(given, &hosts, &reason) != 0) {
        buf_append_text(out, given);
        return 0;
    }
    names = hosts_names(hosts, &count);
    own_ports = !tls || any_member_uses_port(text, names, count);
    for (; parse_next_server(&text, &member); members++) {
        struct client_endpoint *end = &member.endpoints[tls];

        if (end->port[0] == '\0' || !own_ports) {
            (void)snprintf(
                end->port, sizeof(end->port), "%u",
                (unsigned)find_port(names, count, slice_from_text(end->host)));
            all_ports_known = false;
        }
        /* A wildcard address such as 0.0.0.0 is not reachable from other
         * machines. Assume that it belongs to the server that replied, because
         * no better address is known. */
        if (is_wildcard_address(end->host)) {
            format_host(names[0].name, end);
        }
        append_address(out, end);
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

/* Finds a server's entry in a list such as "1=2181, 2=2181;2281", and stores
 * its plaintext and TLS ports. A missing or invalid port is 0. Returns false if
 * both ports are 0. */
static bool find_announced_ports(const char *announced, uint64_t number,
                                 uint16_t ports[2])
{
    ports[0] = ports[1] = 0;
    for (struct slice rest = slice_from_text(announced); rest.len > 0;) {
        struct slice entry = slice_trim(parse_field(&rest, ','));
        uint64_t found;

        if (parse_uint(parse_field(&entry, '='), 10, INT64_MAX, &found) &&
            found == number) {
            (void)parse_port(parse_field(&entry, ';'), &ports[0]);
            (void)parse_port(entry, &ports[1]);
        }
    }
    return ports[0] != 0 || ports[1] != 0;
}

void members_add_client_ports(const char *text, const char *announced,
                              uint64_t source, uint16_t port, struct buf *out)
{
    struct slice rest = slice_from_text(text), line;
    uint16_t ports[2];
    bool forwarded = find_announced_ports(announced, source, ports) &&
                     ports[0] != port && ports[1] != port;

    while (text_next_line(&rest, &line)) {
        uint64_t number;

        buf_append(out, line);
        if (!forwarded && slice_starts_with(line, SLICE_LITERAL("server.")) &&
            memchr(line.ptr, ';', line.len) == NULL &&
            members_text_consume_number(&line, INT64_MAX, &number) &&
            find_announced_ports(announced, number, ports)) {
            /* A precision of 0 prints nothing for the value 0. */
            buf_printf(out, ";%.0u%s%.0u", (unsigned)ports[0],
                       ports[1] != 0 ? ";" : "", (unsigned)ports[1]);
        }
        buf_append_text(out, "\n");
    }
}

static bool has_host(const struct client_endpoint *end, const char *address,
                     const char *colon)
{
    return slice_equal_text(slice_make(address, (size_t)(colon - address)),
                            end->host);
}

uint64_t members_find_server_id(const char *text, const char *address)
{
    const char *colon = strrchr(address, ':');
    size_t same_host = 0;
    uint64_t number = 0;
    struct member_line member;

    while (colon != NULL && parse_next_server(&text, &member)) {
        bool host_matches = false;

        for (size_t i = 0; i < ARRAY_SIZE(member.endpoints); i++) {
            if (has_host(&member.endpoints[i], address, colon)) {
                if (strcmp(member.endpoints[i].port, colon + 1) == 0) {
                    return member.number;
                }
                host_matches = true;
                number = member.number;
            }
        }
        same_host += host_matches;
    }
    return same_host == 1 ? number : 0;
}

bool members_contain_address(const char *text, const char *address)
{
    const char *colon = strrchr(address, ':');
    struct member_line member;

    while (colon != NULL && parse_next_server(&text, &member)) {
        for (size_t i = 0; i < ARRAY_SIZE(member.endpoints); i++) {
            const struct client_endpoint *end = &member.endpoints[i];

            if (strcmp(end->port, colon + 1) == 0 &&
                (is_wildcard_address(end->host) ||
                 has_host(end, address, colon))) {
                return true;
            }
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

bool members_share_server(const char *text, const char *other)
{
    struct slice rest = slice_from_text(text), line;

    while (text_next_line(&rest, &line)) {
        struct slice others = slice_from_text(other), candidate;

        while (slice_starts_with(line, SLICE_LITERAL("server.")) &&
               text_next_line(&others, &candidate)) {
            if (slice_equal(line, candidate)) {
                return true;
            }
        }
    }
    return false;
}

size_t members_count_voters(const char *text)
{
    size_t voters = 0;
    struct member_line member;

    if (has_line_with_prefix(slice_from_text(text), "group.") ||
        has_line_with_prefix(slice_from_text(text), "weight.")) {
        return 0;
    }
    while (parse_next_server(&text, &member)) {
        voters += !member.observer;
    }
    return voters;
}

void members_parse_votes(const char *text, struct members_votes *votes)
{
    struct arena *arena = arena_create(4096);
    struct member_list list;

    *votes = (struct members_votes){0};
    if (text != NULL &&
        members_text_parse(slice_from_text(text), arena, &list) == NULL) {
        for (size_t i = 0; i < list.count; i++) {
            votes->numbers[votes->count++] = server_number(list.items[i].id);
            quorum_add(&votes->quorum.now, i, list.items[i].weight,
                       quorum_group_number(&list, i));
        }
    }
    arena_destroy(arena);
}

uint64_t members_vote_bit(const struct members_votes *votes, uint64_t number)
{
    for (size_t i = 0; i < votes->count; i++) {
        if (votes->numbers[i] == number) {
            return UINT64_C(1) << i;
        }
    }
    return 0;
}
