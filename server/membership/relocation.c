/* Compares the configured addresses with the stored ones, and maintains the
 * file CONFIG_ADDRESSES_FILE, which explains the differences that membership
 * commands have caused. */
#include "server/membership/relocation.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "io/resolver.h"
#include "io/socket.h"
#include "proto/members_location.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "proto/store_op.h"
#include "server/config/config.h"
#include "server/membership/membership.h"
#include "server/replace_file.h"
#include "store/owner.h"

#define FILE_HEADER "# Known addresses of this data, format 1"
#define FILE_SIZE_MAX ((size_t)4 * 1024 * 1024)
#define ADDRESSES_MAX 1024 /* The file keeps the most recent addresses. */
#define LINES_MAX (2 * ADDRESSES_MAX) /* Limits the search for duplicates. */
#define RESOLVE_TIMEOUT_MS 10000

/* Returns the distinct addresses in the server.N lines of the text. */
static struct member_list parse_addresses(struct slice text,
                                          struct arena *arena)
{
    struct member *items = ARENA_NEW(arena, struct member, ADDRESSES_MAX);
    struct member_list list = {items, 0};
    struct slice line;

    for (int i = 0; i < LINES_MAX && list.count < ADDRESSES_MAX &&
                    text_next_line(&text, &line);
         i++) {
        struct member member;

        if (members_text_parse_server(line, arena, &member) == NULL &&
            !members_have_peer_address(&list, &member)) {
            items[list.count++] = member;
        }
    }
    return list;
}

static void format_lines(const struct server_line *lines, size_t count,
                         struct buf *out)
{
    for (size_t i = 0; i < count; i++) {
        buf_printf(out, "server.%" PRIu64 "=", server_number(lines[i].id));
        server_line_print(&lines[i], "0.0.0.0:", out);
        buf_append_text(out, "\n");
    }
}

static struct member_list lines_to_list(const struct server_line *lines,
                                        size_t count, struct arena *arena)
{
    struct buf text = {0};
    struct member_list list;

    format_lines(lines, count, &text);
    list = parse_addresses(buf_bytes(&text), arena);
    buf_deinit(&text);
    return list;
}

void relocation_format_configured(const struct config *config, struct buf *out)
{
    format_lines(config->configured, config->configured_count, out);
}

struct member_list relocation_configured(const struct config *config,
                                         struct arena *arena)
{
    return lines_to_list(config->configured, config->configured_count, arena);
}

/* Returns the contents of the file, or nothing if the file is unreadable or has
 * another format. */
static struct slice read_known_addresses(const char *data_dir,
                                         struct arena *arena)
{
    char *path = text_printf("%s/" CONFIG_ADDRESSES_FILE, data_dir);
    struct slice text = SLICE_LITERAL("");
    struct buf raw = {0}, bytes = {0};
    const char *why;

    if (text_file_read_raw(path, FILE_SIZE_MAX, &raw) == 0) {
        struct slice rest, header;

        /* Use the lines before any error, because they can reveal a copy. */
        (void)text_decode(buf_bytes(&raw), &bytes, &why);
        rest = buf_bytes(&bytes);
        if (text_next_line(&rest, &header) &&
            slice_equal_text(header, FILE_HEADER)) {
            text = arena_copy(arena, buf_bytes(&bytes));
        }
    }
    buf_deinit(&raw);
    buf_deinit(&bytes);
    mem_free(path);
    return text;
}

/* ---- detection ---- */

/* Returns a socket that listens on the line's host. Returns ERR_NOT_FOUND if
 * the host cannot be resolved, and ERR_IO if listening fails. */
static int listen_on_host(const struct server_line *line, uint16_t port)
{
    struct addrinfo *found;
    int fd = -1;

    if (!server_line_host_is_specific(line) ||
        resolve(line->host, port, RESOLVE_TIMEOUT_MS, -1, &found) != 0) {
        return ERR_NOT_FOUND;
    }
    for (struct addrinfo *at = found; at != NULL && fd < 0; at = at->ai_next) {
        fd = socket_listen(at->ai_addr, at->ai_addrlen, 0, 1);
    }
    freeaddrinfo(found);
    return fd >= 0 ? fd : ERR_IO;
}

/* Returns true if the stored address is an unused address of this machine, and
 * the configured host is not a second such address. Both arguments can be NULL.
 */
static bool runs_at_stored_address(const struct member *stored,
                                   const struct member *configured)
{
    struct server_line first = {0}, second = {0};
    int fds[] = {-1, -1};

    if (stored != NULL && server_line_parse(stored->address, &first) == NULL) {
        fds[0] = listen_on_host(&first, first.election_port);
    }
    if (fds[0] >= 0 && configured != NULL &&
        server_line_parse(configured->address, &second) == NULL &&
        strcmp(first.host, second.host) != 0) {
        fds[1] = listen_on_host(&second, first.election_port);
    }
    server_line_deinit(&first);
    server_line_deinit(&second);
    for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
        if (fds[i] >= 0) {
            (void)close(fds[i]); /* nothing was written */
        }
    }
    return fds[0] >= 0 && fds[1] < 0;
}

/* Returns true if the configuration differs from a dynamic record only because
 * membership commands have made the configuration outdated. */
static bool commands_explain_difference(const struct config *config,
                                        const struct member_list *configured,
                                        const struct member_list *recorded,
                                        struct arena *arena)
{
    const struct member_list known =
        parse_addresses(read_known_addresses(config->data_dir, arena), arena);
    const struct member *own = members_find(configured, config->my_id);
    const struct member *stored = members_find(recorded, config->my_id);

    /* Releases up to 0.5.0 did not write the file. With data from such a
     * release, the file is missing or describes the directory's previous data.
     */
    if (!members_share_address(&known, recorded)) {
        /* A single line with "localhost" identifies no machine. */
        bool placeholder = configured->count == 1 &&
                           !members_are_distributed(configured) &&
                           members_are_distributed(recorded);

        return members_share_address(configured, recorded) ||
               runs_at_stored_address(stored, placeholder ? NULL : own);
    }
    if (members_same_location(configured, &known, config->my_id)) {
        return true;
    }
    if (stored == NULL) { /* This server has been removed. */
        stored = members_find(&known, config->my_id);
    }
    /* The configuration of a formerly standalone server may name no machine. */
    return (own == NULL || (configured->count == 1 &&
                            members_have_peer_address(&known, own))) &&
           runs_at_stored_address(stored, NULL);
}

static enum relocation compare_with_record(const struct config *config,
                                           const struct members *record,
                                           struct arena *arena)
{
    const struct member_list configured = relocation_configured(config, arena);

    if (members_same_location(&configured, &record->now, config->my_id) ||
        (!record->is_static && commands_explain_difference(
                                   config, &configured, &record->now, arena))) {
        return RELOCATION_NONE;
    }
    return members_share_address(&configured, &record->now)
               ? RELOCATION_SERVER
               : RELOCATION_ENSEMBLE;
}

static bool decode_last_record(const struct durable_state *durable,
                               struct arena *arena, struct members *record)
{
    return durable->members_count > 0 &&
           members_decode(
               blob_bytes(durable->members[durable->members_count - 1].payload),
               arena, record) == 0;
}

enum relocation relocation_detect(const struct config *config, bool ensemble,
                                  const struct durable_state *durable)
{
    struct arena *arena = arena_create(4096);
    enum relocation relocation = RELOCATION_NONE;
    struct members record;

    /* A standalone server ignores static records. */
    if (decode_last_record(durable, arena, &record) &&
        (ensemble || !record.is_static)) {
        relocation = compare_with_record(config, &record, arena);
    }
    arena_destroy(arena);
    return relocation;
}

/* Returns false if the host resolves, but this server cannot listen there. */
static bool may_be_local(const struct server_line *line)
{
    int fd = listen_on_host(line, line->election_port);

    if (fd >= 0) {
        (void)close(fd); /* nothing was written */
    }
    return fd != ERR_IO;
}

bool relocation_adopt_address(const struct config *config,
                              struct membership *membership,
                              const struct durable_state *durable)
{
    struct arena *arena = arena_create(4096);
    struct server_line *line = MEM_NEW(struct server_line);
    struct members record;
    const struct member *stored = decode_last_record(durable, arena, &record)
                                      ? members_find(&record.now, config->my_id)
                                      : NULL;
    bool usable = config->configured_count == 0 && stored != NULL &&
                  server_line_parse(stored->address, line) == NULL &&
                  server_line_host_is_specific(line) &&
                  (config->quorum_listen_on_all || may_be_local(line));

    if (usable) {
        line->id = config->my_id;
        membership_set(membership, config, line, 1, &(struct member_list){0},
                       membership->version);
    } else {
        server_lines_free(line, 1);
    }
    arena_destroy(arena);
    return usable;
}

bool relocation_affects_members_file(const struct config *config)
{
    struct arena *arena = arena_create(4096);
    const struct members saved = {
        .now = lines_to_list(config->servers, config->servers_count, arena)};
    bool affected =
        config->members_file_used &&
        compare_with_record(config, &saved, arena) != RELOCATION_NONE;

    arena_destroy(arena);
    return affected;
}

/* ---- writing the file ---- */

static void write_known_addresses(const char *data_dir, const struct buf *text)
{
    const struct stat like = {
        .st_mode = 0644, .st_uid = geteuid(), .st_gid = getegid()};
    char *path = text_printf("%s/" CONFIG_ADDRESSES_FILE, data_dir);
    int err = replace_file(path, text, &like);
    struct log_line line;

    if (err == 0) {
        owner_inherit_from_parent(path);
    } else {
        log_begin(&line, LOG_WARN, "members_not_written");
        log_text(&line, "file", path);
        log_text(&line, "reason", errno_text(err));
        log_end(&line);
    }
    mem_free(path);
}

void relocation_remember(const char *data_dir, uint64_t self,
                         struct slice configured, struct slice members)
{
    struct arena *arena = arena_create(4096);
    const struct slice before = read_known_addresses(data_dir, arena);
    const struct member_list ours = parse_addresses(configured, arena);
    struct member_list known = parse_addresses(before, arena);
    struct buf text = {0};

    buf_append(&text, configured);
    buf_append(&text, members);
    /* Forget the addresses from before a move, so that the data can be moved
     * back to them. */
    if (ours.count == 0 || members_same_location(&ours, &known, self)) {
        buf_append_text(&text, "\n");
        buf_append(&text, before);
    }
    known = parse_addresses(buf_bytes(&text), arena);
    buf_clear(&text);
    buf_append_text(&text, FILE_HEADER "\n");
    for (size_t i = 0; i < known.count; i++) {
        buf_printf(&text, "server.%" PRIu64 "=",
                   server_number(known.items[i].id));
        buf_append(&text, known.items[i].address);
        buf_append_text(&text, "\n");
    }
    if (!slice_equal(buf_bytes(&text), before)) {
        write_known_addresses(data_dir, &text);
    }
    buf_deinit(&text);
    arena_destroy(arena);
}
