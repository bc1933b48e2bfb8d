/* Discovers the servers of an ensemble and queries their status with
 * four-letter commands. ZooKeeper always allows srvr, and Corral always allows
 * hlth. If mntr is allowed, it supplies additional metrics. */
#include "admin/health/discover.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/members.h"
#include "admin/operator_link.h"
#include "admin/recovery.h"
#include "admin/tls_probe.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/auth/secure.h"
#include "client-lib/net/hosts.h"
#include "io/thread.h"
#include "proto/frame.h"
#include "proto/members_text.h"

/* The arguments of the thread that queries one server. Each server has its own
 * thread, so that unreachable servers do not delay the other queries. */
struct status_query {
    struct server *server;
    const struct host_name *name;
    const struct secure *secure;
    const struct server_access *access;
};

/* Sends a four-letter command and stores the NUL-terminated reply in answer. On
 * failure, returns false and sets *why. */
static bool send_four_letter_command(const struct status_query *query,
                                     const char *word, struct buf *answer,
                                     struct failure *why)
{
    bool came = operator_link_send_word(
                    query->access->operator_link, query->name, query->secure,
                    word, query->access->timeout_ms, answer, why) == 0;

    if (came && answer->len == 0) {
        *why = FAILURE_CLOSED_BY_SERVER;
        came = false;
    }
    buf_append(answer, slice_make("", 1));
    return came;
}

/* Classifies the failure of a query. */
static enum finding_code classify_failure(const struct status_query *query,
                                          enum failure_cause cause)
{
    const struct operator_link *link = query->access->operator_link;

    if (link != NULL && link->tls_files_unusable &&
        (cause == FAILURE_TLS || cause == FAILURE_CLOSED)) {
        return FINDING_NO_REPLY_LOCAL_TLS_FILES;
    }
    if (cause == FAILURE_CLOSED && query->secure != NULL) {
        return FINDING_NO_REPLY_TLS_CLOSED;
    }
    if (cause == FAILURE_CLOSED) {
        return tls_probe_host(query->name) == TLS_PROBE_REQUIRED
                   ? FINDING_NO_REPLY_TLS_REQUIRED
                   : FINDING_NO_REPLY_CLOSED;
    }
    if (cause == FAILURE_CERTIFICATE_EXPIRED) {
        return FINDING_NO_REPLY_CERTIFICATE_EXPIRED;
    }
    return cause == FAILURE_TLS ? FINDING_NO_REPLY_TLS_FAILED
                                : FINDING_NO_REPLY;
}

/* Returns a copy of the membership lines in a reply to hlth, which have the
 * format of /zookeeper/config, or NULL if there are none. The caller must free
 * the result. */
static char *copy_members(const char *hlth)
{
    const char *members = strstr(hlth, "\nserver.");

    return members == NULL ? NULL : mem_copy_text(members + 1);
}

/* Returns true if the server supports the four-letter command hlth. Other
 * servers would interpret the command as the length of a huge packet and log a
 * warning. Sets *zookeeper if the server has shown that it is not Corral.
 * Stores any reply to envi in *envi. */
static bool supports_hlth(const struct status_query *query, const char *srvr,
                          struct buf *envi, bool *zookeeper)
{
    const char *reply = srvr;
    struct failure ignored;
    bool knows;

    /* Ask for the version with envi, because the srvr reply omits it while the
     * server is not serving clients. */
    if (strstr(srvr, "version: ") == NULL) {
        reply =
            send_four_letter_command(query, FRAME_VERSION_QUERY, envi, &ignored)
                ? (char *)envi->data
                : NULL;
    }
    knows = reply != NULL && state_supports_hlth(reply);
    *zookeeper = reply != NULL && strstr(reply, "corral-") == NULL;
    return knows;
}

static void *query_server_status(void *arg)
{
    const struct status_query *query = arg;
    struct server *server = query->server;
    struct buf srvr = {0}, mntr = {0}, hlth = {0}, envi = {0};
    struct failure why, ignored;

    if (!send_four_letter_command(query, "srvr", &srvr, &why)) {
        state_parse_replies(&server->state, "", NULL, NULL);
        server->state.answered = false;
        (void)snprintf(
            server->state.failure_text, sizeof(server->state.failure_text),
            "%s%s",
            why.cause == FAILURE_TIMEOUT ? "" : "no answer: ", why.text);
        server->state.failure = classify_failure(query, why.cause);
        server->cut_off = why.cause == FAILURE_CLOSED;
        server->refused = why.cause == FAILURE_REFUSED;
    } else {
        bool more = send_four_letter_command(query, "mntr", &mntr, &ignored) &&
                    strncmp((char *)mntr.data, "zk_", 3) == 0;
        bool zookeeper;
        bool health =
            supports_hlth(query, (char *)srvr.data, &envi, &zookeeper) &&
            send_four_letter_command(query, "hlth", &hlth, &ignored) &&
            strncmp((char *)hlth.data, "server\t", 7) == 0;

        state_parse_replies(&server->state, (char *)srvr.data,
                            more ? (char *)mntr.data : NULL,
                            health ? (char *)hlth.data : NULL);
        state_parse_version(&server->state, buf_text(&envi));
        server->state.received_ms = clock_wall_ms();
        server->state.runs_zookeeper = zookeeper;
        server->mntr_refused =
            !more && !health && server->state.role != SERVER_ROLE_NONE;
        server->members = health ? copy_members((char *)hlth.data) : NULL;
    }
    buf_deinit(&srvr);
    buf_deinit(&mntr);
    buf_deinit(&hlth);
    buf_deinit(&envi);
    return NULL;
}

/* Copies a server's address and status. `to` must not own a member list. */
static void copy_server(struct server *to, const struct server *from)
{
    *to = *from;
    to->members = from->members == NULL ? NULL : mem_copy_text(from->members);
}

/* Copies the server's status from an earlier round of queries. Returns false if
 * the server was not queried in that round. */
static bool reuse_earlier_status(struct servers *earlier, struct server *server)
{
    for (size_t i = 0; i < earlier->count; i++) {
        struct server *asked = &earlier->items[i];

        if (strcmp(asked->address, server->address) == 0) {
            copy_server(server, asked);
            return true;
        }
    }
    return false;
}

static void format_address(const struct host_name *name, char *text,
                           size_t size)
{
    (void)snprintf(text, size,
                   strchr(name->name, ':') != NULL ? "[%s]:%u" : "%s:%u",
                   name->name, (unsigned)name->port);
}

/* Queries the servers in the connect string hosts concurrently. Servers that
 * appear in earlier are not queried again. */
static int query_hosts(const char *hosts, const struct secure *secure,
                       const struct server_access *access,
                       struct servers *earlier, struct servers *servers,
                       const char **why)
{
    struct status_query *queries;
    const struct host_name *names;
    struct hosts *parsed;
    size_t count = 0;
    int err = hosts_create(hosts, &parsed, why);

    *servers = (struct servers){0};
    if (err != 0) {
        return err;
    }
    names = hosts_names(parsed, &servers->count);
    servers->items = MEM_ARRAY(struct server, servers->count + 1);
    queries = MEM_ARRAY(struct status_query, servers->count + 1);
    for (size_t i = 0; i < servers->count; i++) {
        struct server *server = &servers->items[i];

        format_address(&names[i], server->address, sizeof(server->address));
        server->port = names[i].port;
        server->local =
            access->operator_link != NULL &&
            strcmp(server->address, access->operator_link->address) == 0;
        if (!reuse_earlier_status(earlier, server)) {
            queries[count++] = (struct status_query){.server = server,
                                                     .name = &names[i],
                                                     .secure = secure,
                                                     .access = access};
        }
    }
    thread_run_parallel(query_server_status, queries, count, sizeof(*queries));
    mem_free(queries);
    hosts_destroy(parsed);
    return 0;
}

/* Returns the zxid of the reconfiguration that created this membership, or 0 if
 * the membership comes from zoo.cfg. */
static uint64_t members_version(const char *members)
{
    return (uint64_t)members_text_version(slice_from_text(members));
}

/* Returns the newest membership that any server reported, or NULL if no server
 * reported one. */
static const char *find_newest_membership(const struct servers *servers)
{
    const char *found = NULL;

    for (size_t i = 0; i < servers->count; i++) {
        const char *members = servers->items[i].members;

        if (members != NULL && (found == NULL || members_version(members) >
                                                     members_version(found))) {
            found = members;
        }
    }
    return found;
}

/* Returns true if servers contains a server with the same ID or address. The ID
 * is compared because one server can have several addresses. */
static bool has_server(const struct servers *servers,
                       const struct server *server)
{
    for (size_t i = 0; i < servers->count; i++) {
        if (servers->items[i].state.number == server->state.number ||
            strcmp(servers->items[i].address, server->address) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns true if the server is serving clients as the member with this ID. A
 * server that requires authentication does not list the members, so only its ID
 * can be compared. */
static bool serves_as_member(const struct server *server, uint64_t number,
                             const char *members)
{
    return number != 0 && server->state.number == number &&
           (state_serves_as_voter(&server->state) ||
            server->state.role == SERVER_ROLE_OBSERVER) &&
           (server->members == NULL ||
            members_share_server(server->members, members));
}

/* Replaces each member that did not reply at its configured address with the
 * same member from `named`, which lists the servers in the connect string. A
 * client may reach a member only through a forwarded port or a proxy. */
static void use_named_addresses(const struct servers *named,
                                struct servers *servers, const char *members,
                                const char *located)
{
    for (size_t i = 0; i < servers->count; i++) {
        struct server *server = &servers->items[i];
        uint64_t number = members_find_server_id(located, server->address);

        for (size_t k = 0; k < named->count && !server->state.answered; k++) {
            if (serves_as_member(&named->items[k], number, members)) {
                copy_server(server, &named->items[k]);
            }
        }
    }
}

static bool have_all_replied(const struct servers *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        if (!servers->items[i].state.answered) {
            return false;
        }
    }
    return true;
}

/* Moves the servers that replied but are not members of the ensemble from
 * `named`, which lists the servers in the connect string, to the end of
 * `servers`. Such servers are new machines that will be added or will replace a
 * member. Returns the number of servers moved. */
static size_t append_non_members(struct servers *named, struct servers *servers)
{
    struct server *all =
        MEM_ARRAY(struct server, servers->count + named->count + 1);
    size_t before = servers->count;

    memcpy(all, servers->items, before * sizeof(*all));
    mem_free(servers->items);
    servers->items = all;
    for (size_t i = 0; i < named->count; i++) {
        struct server *server = &named->items[i];

        if (server->state.number == 0 || has_server(servers, server)) {
            continue;
        }
        all[servers->count++] = *server;
        server->members = NULL;
    }
    return servers->count - before;
}

/* Returns true if the connect string contains the address. */
static bool is_in_connect_string(const char *hosts, const char *address)
{
    const struct host_name *names;
    struct hosts *parsed;
    const char *why;
    bool found = false;
    size_t count;

    if (hosts_create(hosts, &parsed, &why) != 0) {
        return false;
    }
    names = hosts_names(parsed, &count);
    for (size_t i = 0; i < count; i++) {
        char text[sizeof(((struct server *)NULL)->address)];

        format_address(&names[i], text, sizeof(text));
        found |= strcmp(text, address) == 0;
    }
    hosts_destroy(parsed);
    return found;
}

/* Removes the servers whose client port was guessed incorrectly. The port is
 * guessed when a member's configuration line has no client port. If the
 * connection is refused although all members are running, the guess was wrong,
 * and the member must be reported as unknown instead of failed. */
static void drop_wrong_port_guesses(struct servers *servers, const char *hosts,
                                    const char *members)
{
    bool all_running = false;
    size_t kept = 0;

    for (size_t i = 0; i < servers->count; i++) {
        all_running |= state_all_members_connected(&servers->items[i].state);
    }
    for (size_t i = 0; i < servers->count; i++) {
        const struct server *server = &servers->items[i];

        if (!all_running || !server->refused ||
            is_in_connect_string(hosts, server->address) ||
            members_contain_address(members, server->address)) {
            servers->items[kept++] = *server;
        }
    }
    servers->count = kept;
}

/* Adds what only the membership shows, such as the IDs of silent servers. */
static void apply_membership(struct servers *servers, const char *members,
                             size_t members_count)
{
    for (size_t i = 0; i < servers->count; i++) {
        struct server *server = &servers->items[i];

        if (server->state.number == 0) {
            server->state.number =
                members_find_server_id(members, server->address);
        }
    }
    servers->members = members_count;
    servers->voters = members_count_voters(members);
}

void servers_deinit(struct servers *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        mem_free(servers->items[i].members);
    }
    mem_free(servers->items);
    *servers = (struct servers){0};
}

/* Replaces *known if any server reported a newer membership. Returns true if it
 * was replaced. */
static bool update_known_membership(const struct servers *servers, char **known)
{
    const char *found = find_newest_membership(servers);

    if (found == NULL || ((*known)[0] != '\0' &&
                          members_version(found) <= members_version(*known))) {
        return false;
    }
    mem_free(*known);
    *known = mem_copy_text(found);
    return true;
}

/* Adds the client ports that the servers have announced to the lines of
 * *located, which is the membership `known` with the ports found so far.
 * Returns true if any port was added. */
static bool locate_members(const struct servers *servers, const char *hosts,
                           const char *known, char **located)
{
    size_t before = strlen(*located);

    /* The user may have listed addresses that only the user can reach. */
    if (members_are_listed(known, hosts)) {
        return false;
    }
    for (size_t i = 0; i < servers->count; i++) {
        const struct server *server = &servers->items[i];
        const char *announced = server->state.report.client_ports;
        struct buf text = {0};

        if (announced[0] != '\0' && server->members != NULL &&
            members_share_server(server->members, known)) {
            members_add_client_ports(*located, announced, server->state.number,
                                     server->port, &text);
            mem_free(*located);
            *located = text_copy(buf_bytes(&text));
            buf_deinit(&text);
        }
    }
    return strlen(*located) > before;
}

/* Initializes *located for a new membership. */
static void relocate_members(const struct servers *servers, const char *hosts,
                             const char *known, char **located)
{
    mem_free(*located);
    *located = mem_copy_text(known);
    (void)locate_members(servers, hosts, known, located);
}

/* Returns true if any server is serving clients and none is standalone, which
 * means that /zookeeper/config may list members. */
static bool config_znode_may_have_members(const struct servers *servers)
{
    bool serves = false;

    for (size_t i = 0; i < servers->count; i++) {
        enum server_role role = servers->items[i].state.role;

        if (role == SERVER_ROLE_STANDALONE) {
            return false;
        }
        serves |= role != SERVER_ROLE_NONE && role != SERVER_ROLE_LOOKING;
    }
    return serves;
}

/* Reads the membership from the znode /zookeeper/config into *known, because
 * ZooKeeper does not report it through hlth. Returns
 * true if a membership was found. */
static bool read_membership_znode(const struct server_access *access,
                                  const struct servers *servers, char **known)
{
    struct corral_result *result = NULL;
    struct server_client opened;
    struct buf members = {0};
    char *hosts;

    if (!config_znode_may_have_members(servers)) {
        return false;
    }
    hosts = mem_copy_text(access->client.hosts);
    hosts[strcspn(hosts, "/")] = '\0';
    server_client_open(access, hosts, &opened);
    if (opened.code == CORRAL_OK &&
        corral_get_wait(opened.client, "/zookeeper/config", NULL, &result) ==
            CORRAL_OK) {
        buf_append(&members, slice_make(result->data, result->data_len));
        mem_free(*known);
        *known = mem_copy_text(buf_text(&members));
    }
    corral_result_free(result);
    server_client_close(&opened);
    buf_deinit(&members);
    mem_free(hosts);
    return (*known)[0] != '\0';
}

/* Queries all members, and repeats the discovery whenever a server reports a
 * newer membership or another client port. */
static int discover_and_query_servers(const struct server_access *access,
                                      const struct secure *secure,
                                      const char *members,
                                      struct servers *servers, const char **why)
{
    const char *hosts = access->client.hosts;
    char *known = mem_copy_text(members == NULL ? "" : members);
    bool by_name = known[0] == '\0';
    char *located = NULL; /* `known` with the announced client ports */
    struct servers named = {0};
    bool learned = true;
    size_t count = 0;
    int err = 0;

    *servers = (struct servers){0};
    /* Query the servers in the connect string first, to learn the membership
     * from them. */
    if (by_name) {
        err = query_hosts(hosts, secure, access, &named, servers, why);
        learned =
            err == 0 && (update_known_membership(servers, &known) ||
                         (members == NULL &&
                          read_membership_znode(access, servers, &known)));
    }
    relocate_members(servers, hosts, known, &located);
    while (learned) {
        struct servers earlier = *servers;
        struct buf all = {0};

        learned = false;
        count = members_client_addresses(located, hosts, secure != NULL, &all);
        if (earlier.items == NULL ||
            !slice_equal_text(buf_bytes(&all), hosts)) {
            err = query_hosts(buf_text(&all), secure, access, &earlier, servers,
                              why);
            if (err == 0 && update_known_membership(servers, &known)) {
                relocate_members(servers, hosts, known, &located);
                learned = true;
            } else {
                learned =
                    err == 0 && locate_members(servers, hosts, known, &located);
            }
            if (by_name && named.items == NULL) {
                named = earlier;
            } else {
                servers_deinit(&earlier);
            }
        }
        buf_deinit(&all);
    }
    if (err == 0 && !by_name && !have_all_replied(servers)) {
        err = query_hosts(hosts, secure, access, servers, &named, why);
    }
    if (err == 0) {
        use_named_addresses(&named, servers, known, located);
        drop_wrong_port_guesses(servers, hosts, known);
        servers->newcomers = by_name ? append_non_members(&named, servers) : 0;
        apply_membership(servers, located, count);
        health_assess(servers);
    }
    servers_deinit(&named);
    mem_free(located);
    mem_free(known);
    return err;
}

int servers_query_status(const struct server_access *access,
                         const char *members, struct servers *servers,
                         const char **why)
{
    struct secure *secure;
    int err;

    *servers = (struct servers){0};
    if (secure_create(&access->client, &secure) != CORRAL_OK) {
        return ERR_IO;
    }
    err = discover_and_query_servers(access, secure, members, servers, why);
    secure_release(secure);
    return err;
}

/* Queries only the servers in hosts. The result is empty after an error. The
 * caller must call servers_deinit(). */
static struct servers query_listed_servers(const struct server_access *access,
                                           const char *hosts)
{
    struct servers none = {0}, found = {0};
    struct secure *secure;
    const char *why;

    if (secure_create(&access->client, &secure) == CORRAL_OK) {
        (void)query_hosts(hosts, secure, access, &none, &found, &why);
        secure_release(secure);
    }
    return found;
}

uint64_t servers_query_number(const struct server_access *access,
                              const char *address)
{
    struct servers found = query_listed_servers(access, address);
    uint64_t number = found.count > 0 ? found.items[0].state.number : 0;

    servers_deinit(&found);
    return number;
}

void servers_query_lock_wait(const struct server_access *access,
                             struct buf *text)
{
    struct servers found = query_listed_servers(access, access->client.hosts);

    recovery_describe_lock_wait(&found, text);
    servers_deinit(&found);
}
