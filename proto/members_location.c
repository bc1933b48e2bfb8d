/* Compares and replaces the peer addresses in lists of servers. */
#include "proto/members_location.h"

#include <string.h>

#include "base/mem.h"
#include "proto/address.h"
#include "proto/members_text.h"

static int ascii_to_lower(char c)
{
    return c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
}

static size_t length_without_final_dot(const char *host)
{
    size_t len = strlen(host);

    return len > 0 && host[len - 1] == '.' ? len - 1 : len;
}

/* Returns true if a and b are spellings of the same name or IP address. */
static bool hosts_match(const char *a, const char *b)
{
    size_t len = length_without_final_dot(a);
    struct address_prefix x, y;

    if (address_parse(slice_from_text(a), &x) &&
        address_parse(slice_from_text(b), &y)) {
        /* The same address in another IPv6 zone belongs to another machine. */
        return address_matches(&x, &y) &&
               strcmp(a + strcspn(a, "%"), b + strcspn(b, "%")) == 0;
    }
    if (len != length_without_final_dot(b)) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        if (ascii_to_lower(a[i]) != ascii_to_lower(b[i])) {
            return false;
        }
    }
    return true;
}

static bool addresses_match(const struct member *a, const struct member *b,
                            bool compare_hosts)
{
    struct server_line x = {0}, y = {0};
    bool same = a->id == b->id && server_line_parse(a->address, &x) == NULL &&
                server_line_parse(b->address, &y) == NULL &&
                x.quorum_port == y.quorum_port &&
                x.election_port == y.election_port &&
                (!compare_hosts || hosts_match(x.host, y.host));

    server_line_deinit(&x);
    server_line_deinit(&y);
    return same;
}

bool members_have_peer_address(const struct member_list *list,
                               const struct member *member)
{
    for (size_t i = 0; i < list->count; i++) {
        if (addresses_match(&list->items[i], member, true)) {
            return true;
        }
    }
    return false;
}

/* Returns true if the member's host identifies a machine. A loopback address
 * does so only in an ensemble that runs on a single machine. */
static bool host_is_specific(const struct member *member, bool distributed)
{
    struct server_line line = {0};
    bool specific = server_line_parse(member->address, &line) == NULL &&
                    server_line_host_is_specific(&line) &&
                    !(distributed && address_host_is_local(line.host));

    server_line_deinit(&line);
    return specific;
}

bool members_are_distributed(const struct member_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (host_is_specific(&list->items[i], true)) {
            return true;
        }
    }
    return false;
}

bool members_share_address(const struct member_list *a,
                           const struct member_list *b)
{
    bool distributed = members_are_distributed(b);

    for (size_t i = 0; i < a->count; i++) {
        if (host_is_specific(&a->items[i], distributed) &&
            members_have_peer_address(b, &a->items[i])) {
            return true;
        }
    }
    return false;
}

bool members_same_location(const struct member_list *configured,
                           const struct member_list *recorded, uint64_t self)
{
    const struct member *own = members_find(configured, self);
    bool others_agree = members_share_address(configured, recorded);
    bool comparable = false, has_others = configured->count > 1;

    for (size_t i = 0; i < recorded->count; i++) {
        has_others |= recorded->items[i].id != self &&
                      host_is_specific(&recorded->items[i], false);
    }
    for (size_t i = 0; own != NULL && i < recorded->count; i++) {
        const struct member *member = &recorded->items[i];
        bool specific =
            host_is_specific(own, false) && host_is_specific(member, false);

        comparable |= member->id == self;
        if (addresses_match(own, member, specific) &&
            (others_agree || !has_others)) {
            return true;
        }
    }
    return !comparable && (others_agree || !has_others);
}

bool members_reached_as_recorded(const struct member_list *configured,
                                 const struct member_list *recorded,
                                 uint64_t self, struct slice host)
{
    const struct member *own = members_find(configured, self);
    const struct member *stored = members_find(recorded, self);
    struct server_line line = {0};
    bool reached =
        stored != NULL &&
        host_is_specific(stored, members_are_distributed(recorded)) &&
        (own == NULL || addresses_match(own, stored, false)) &&
        server_line_parse(stored->address, &line) == NULL &&
        slice_equal_text(host, line.host);

    server_line_deinit(&line);
    return reached;
}

static struct slice hide_hosts(struct slice address, struct arena *arena)
{
    struct server_line line = {0};
    struct buf text = {0};

    if (server_line_parse(address, &line) == NULL) {
        mem_free(line.host);
        line.host = mem_copy_text(SERVER_LINE_UNKNOWN_HOST);
        line.client_port = 0;
        server_line_print(&line, "", &text);
        address = arena_copy(arena, buf_bytes(&text));
    }
    buf_deinit(&text);
    server_line_deinit(&line);
    return address;
}

struct member_list members_relocate(const struct member_list *configured,
                                    const struct member_list *recorded,
                                    struct arena *arena)
{
    struct member *items = ARENA_NEW(arena, struct member, recorded->count);

    for (size_t i = 0; i < recorded->count; i++) {
        const struct member *before = &recorded->items[i];
        const struct member *line = members_find(configured, before->id);

        items[i] = *before;
        items[i].address =
            line != NULL ? line->address : hide_hosts(before->address, arena);
        members_text_set_role(&items[i], before->weight == 0, arena);
        items[i].weight = before->weight;
    }
    return (struct member_list){items, recorded->count};
}
