/* Owns the current list of members. */
#include "server/membership/membership.h"

#include "base/mem.h"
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

void membership_set(struct membership *membership, const struct config *config,
                    struct server_line *lines, size_t count, zxid_t version)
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
    membership->votes = NULL;
    membership->votes_escaped = NULL;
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
