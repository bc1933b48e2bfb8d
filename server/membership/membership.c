/* Owns the current list of members. */
#include "server/membership/membership.h"

#include <inttypes.h>

#include "base/buf.h"
#include "base/mem.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "server/config/config.h"

void membership_init(struct membership *membership, const struct config *config)
{
    *membership = (struct membership){
        .my_id = config->my_id,
        .ensemble = config->ensemble,
        .servers = MEM_ARRAY(struct server_line, config->servers_count + 1),
        .servers_count = config->servers_count,
        .votes = mem_copy_text(config->votes),
        .votes_escaped = mem_copy_text(config->votes_escaped),
        .version = config->members_zxid};
    for (size_t i = 0; i < config->servers_count; i++) {
        membership->servers[i] = server_line_copy(&config->servers[i]);
    }
}

static void free_list(struct membership *membership)
{
    server_lines_free(membership->servers, membership->servers_count);
    mem_free(membership->votes);
    mem_free(membership->votes_escaped);
}

void membership_deinit(struct membership *membership)
{
    free_list(membership);
    server_line_deinit(&membership->former_own);
    *membership = (struct membership){0};
}

/* Returns the group.N and weight.N lines for the membership's servers, or NULL
 * if there are no groups. The caller must free the result. */
static char *format_votes(const struct membership *membership,
                          const struct member_list *recorded)
{
    struct member items[MEMBERS_MAX];
    struct member_list listed = {items, 0};
    struct buf text = {0};
    char *votes;

    /* A group must not name a server that has no line. */
    for (size_t i = 0; i < recorded->count; i++) {
        if (membership_find(membership, recorded->items[i].id) != NULL) {
            items[listed.count++] = recorded->items[i];
        }
    }
    if (!members_have_groups(&listed)) {
        return NULL;
    }
    members_text_print_groups(&listed, &text);
    /* A participant needs a group or weight 0, even if it has been removed. */
    for (size_t i = 0; i < membership->servers_count; i++) {
        const struct server_line *line = &membership->servers[i];
        const struct member *member = members_find(&listed, line->id);

        if (!line->observer && (member == NULL || member->group == 0)) {
            buf_printf(&text, "weight.%" PRIu64 "=0\n",
                       server_number(line->id));
        }
    }
    votes = text_copy(buf_bytes(&text));
    buf_deinit(&text);
    return votes;
}

void membership_set(struct membership *membership, const struct config *config,
                    struct server_line *lines, size_t count,
                    const struct member_list *recorded, zxid_t version)
{
    const struct server_line *own = membership_own_line(membership);

    if (own != NULL) {
        membership->own_was_any |= config_is_wildcard_address(own->host);
        server_line_deinit(&membership->former_own);
        membership->former_own = server_line_copy(own);
    }
    free_list(membership);
    membership->servers = lines;
    membership->servers_count = count;
    membership->votes = format_votes(membership, recorded);
    membership->votes_escaped = mem_copy_text(membership->votes);
    membership->version = version;
    membership->ensemble = count > 1 || !config->standalone_enabled;
}

void membership_format(const struct membership *membership, struct buf *out)
{
    if (membership->ensemble) {
        config_format_server_lines(membership->servers,
                                   membership->servers_count, membership->votes,
                                   membership->version, out);
    }
}
