/* Parses individual server.N and migrateFrom.server.N lines. */
#include <inttypes.h>
#include <strings.h>

#include "base/mem.h"
#include "proto/address.h"
#include "proto/server_id.h"
#include "server/config/config_internal.h"

const struct server_line *config_server_find(const struct config *config,
                                             uint64_t id)
{
    return server_lines_find(config->servers, config->servers_count, id);
}

char *config_parse_host(const char *text)
{
    struct slice host = slice_from_text(text);
    char *copy;

    if (host.len > 2 && host.ptr[0] == '[' && host.ptr[host.len - 1] == ']') {
        host = slice_make(host.ptr + 1, host.len - 2);
        if (memchr(host.ptr, ':', host.len) == NULL) {
            return NULL;
        }
    }
    if (!server_line_host_is_valid(host)) {
        return NULL;
    }
    copy = text_copy(host);
    if (!address_host_is_well_formed(copy)) {
        mem_free(copy);
        return NULL;
    }
    return copy;
}

/* Reports an error and returns true if another line already uses this id.
 * server.1 and server.01 are different keys with the same id. */
static bool report_if_duplicate_id(struct config_parser *parser,
                                   const struct config_entry *entry,
                                   uint64_t id)
{
    const struct server_line *known = config_server_find(parser->config, id);

    if (known != NULL) {
        const struct config_location *location =
            &parser->servers[known - parser->config->servers];

        config_error(
            parser, entry->line,
            "%s: server ID %" PRIu64 " is already defined at %.256s:%zu",
            entry->key, server_number(id), location->file, location->line);
    }
    return known != NULL;
}

/* Inserts the line into an array that is sorted by id, and returns its
 * index. */
static size_t insert_server_line(struct server_line **lines, size_t *count,
                                 const struct server_line *line)
{
    size_t at = (*count)++;

    *lines = mem_realloc(*lines, *count * sizeof(*line));
    for (; at > 0 && (*lines)[at - 1].id > line->id; at--) {
        (*lines)[at] = (*lines)[at - 1];
    }
    (*lines)[at] = *line;
    return at;
}

/* Parses the entry into line. The caller must release line on success. Returns
 * false after reporting an error. */
static bool parse_server_entry(struct config_parser *parser,
                               const struct config_entry *entry,
                               struct server_line *line)
{
    const char *wrong;
    int64_t id;

    if (!config_parse_int(strrchr(entry->key, '.') + 1, &id) || id < 0 ||
        id > SERVER_NUMBER_MAX) {
        config_error(parser, entry->line,
                     "%.64s: server ID must be between 0 and %d", entry->key,
                     SERVER_NUMBER_MAX);
        return false;
    }
    line->id = server_id_from_number((uint64_t)id);
    wrong = server_line_parse_with(slice_from_text(entry->value),
                                   SERVER_LINE_TLS, line);
    if (wrong != NULL) {
        config_error(
            parser, entry->line,
            "%s: %s (expected "
            "HOST:QUORUM_PORT:ELECTION_PORT[:ROLE][;[HOST:]CLIENT_PORT])%s",
            entry->key, wrong, config_find_typo(entry->value));
        server_line_deinit(line);
    }
    return wrong == NULL;
}

static bool report_if_too_many_servers(struct config_parser *parser,
                                       const struct config_entry *entry,
                                       size_t count)
{
    if (count == CONFIG_SERVERS_MAX) {
        config_error(parser, entry->line,
                     "%s: too many servers (the maximum is %d)", entry->key,
                     CONFIG_SERVERS_MAX);
    }
    return count == CONFIG_SERVERS_MAX;
}

void config_add_server(struct config_parser *parser,
                       const struct config_entry *entry)
{
    struct config *config = parser->config;
    struct server_line line = {0};

    if (report_if_too_many_servers(parser, entry, config->servers_count) ||
        !parse_server_entry(parser, entry, &line)) {
        return;
    }
    if (report_if_duplicate_id(parser, entry, line.id)) {
        server_line_deinit(&line);
    } else {
        size_t at =
            insert_server_line(&config->servers, &config->servers_count, &line);
        struct config_location *location = &parser->servers[at];

        memmove(location + 1, location,
                (config->servers_count - 1 - at) * sizeof(*location));
        *location = (struct config_location){entry->file, entry->line};
    }
}

/* Stores the line without validating it. members_text_parse() validates the
 * group.N and weight.N lines once all servers are known. */
void config_add_votes_entry(struct config_parser *parser,
                            const struct config_entry *entry)
{
    buf_printf(&parser->votes, "%s=%s\n", entry->key, entry->value);
    config_text_print(entry->key, slice_from_text(entry->value),
                      &parser->votes_escaped);
}

void config_add_migration_source(struct config_parser *parser,
                                 const struct config_entry *entry)
{
    struct config *config = parser->config;
    struct server_line line = {0};

    if (!report_if_too_many_servers(parser, entry, config->sources_count) &&
        parse_server_entry(parser, entry, &line)) {
        (void)insert_server_line(&config->sources, &config->sources_count,
                                 &line);
    }
}

void config_server_report(struct config_parser *parser, bool error,
                          size_t index, const char *what)
{
    const struct config_location *location = &parser->servers[index];
    const char *name = parser->name;

    parser->name = location->file;
    (error ? config_error : config_warning)(
        parser, location->line, "server.%" PRIu64 ": %s",
        server_number(parser->config->servers[index].id), what);
    parser->name = name;
}

/* Returns true if the TLS port listens on the host that a server line names. */
static bool is_secure_host(const struct config *config, const char *host)
{
    return config_is_wildcard_address(host) ||
           (config->secure_address != NULL &&
            strcasecmp(host, config->secure_address) == 0);
}

void config_server_check_tls_address(struct config_parser *parser, size_t index)
{
    const struct server_line *line = &parser->config->servers[index];

    if (line->tls_port == 0) {
        return;
    }
    /* Require the keys instead of applying the address, because the membership
     * has no TLS addresses. The next membership change rewrites the line
     * without the address. */
    if (line->tls_port != parser->config->secure_port) {
        config_server_report(
            parser, true, index,
            "set secureClientPort to the TLS client port in this line");
    } else if (line->tls_host != NULL &&
               !is_secure_host(parser->config, line->tls_host)) {
        config_server_report(
            parser, true, index,
            "set secureClientPortAddress to the TLS client host in this line");
    }
}

const struct server_line *
config_server_in_print_order(const struct server_line *lines, size_t count,
                             size_t index)
{
    bool zero = lines[count - 1].id == SERVER_ID_MAX;

    return &lines[zero ? (index + count - 1) % count : index];
}

void config_server_print(const struct server_line *line, const char *any,
                         struct buf *out)
{
    buf_printf(out, "server.%" PRIu64 "=", server_number(line->id));
    server_line_print(line, any, out);
}
