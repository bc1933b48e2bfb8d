/* Implements /v1/acl, and hashes the passwords in the ACLs of requests. */
#include <string.h>

#include "admin/import/input.h"
#include "admin/password.h"
#include "base/mem.h"
#include "http/gateway/gateway_internal.h"
#include "proto/address.h"

static void on_get_acl_reply(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    bool reads = http_method(call->request) != HTTP_PUT;
    struct json *json;

    if (!call_check_result(call, result->code)) {
        return;
    }
    if (reads && !call_check_read_conditions(call, ETAG_OF_ACL, result->stat)) {
        return;
    }
    call_add_etag(call, ETAG_OF_ACL, result->stat);
    json = call_begin_reply(call, call->path);
    if (reads) {
        json_acl(json, "acl", result->acl, result->acl_count, true);
    }
    json_stat(json, result->stat);
    call_reply(call, 200);
}

void api_acl_get(struct call *call)
{
    call_fail_on_error(
        call, corral_get_acl(call->client, call->path, on_get_acl_reply, call));
}

/* ---- Hashing passwords ---- */

static const char *copy_text(struct arena *arena, const char *text)
{
    return (const char *)arena_copy(arena, slice_make(text, strlen(text) + 1))
        .ptr;
}

/* Returns the caller's digest credentials as USER:PASSWORD, or NULL. */
static const char *digest_login(const struct call *call)
{
    const struct api_session *session = call->session;

    return session->user.len == 0 || session->by_sasl
               ? NULL
               : (const char *)session->user.data;
}

bool api_acl_is_ambiguous(const struct corral_acl_list *acl)
{
    for (size_t i = 0; i < acl->count; i++) {
        if (password_resembles_long_hash(&acl->items[i])) {
            return true;
        }
    }
    return false;
}

const char *api_acl_hash(const struct call *call, struct arena *arena,
                         enum server_kind server, struct corral_acl_list *acl)
{
    struct corral_acl *items = ARENA_NEW(arena, struct corral_acl, acl->count);
    const char *login = digest_login(call), *problem = NULL;

    for (size_t i = 0; i < acl->count && problem == NULL; i++) {
        const struct corral_acl *entry = &acl->items[i];
        struct buf id = {0};

        if (login != NULL && strcmp(entry->scheme, "digest") == 0 &&
            strcmp(entry->id, login) == 0) {
            problem = password_hash_login(login, &id);
        } else if (server == SERVER_ZOOKEEPER &&
                   password_resembles_long_hash(entry)) {
            buf_append_text(&id, entry->id);
        } else {
            problem = password_hash(entry, &id);
        }
        items[i] =
            (struct corral_acl){.perms = entry->perms,
                                .scheme = copy_text(arena, entry->scheme),
                                .id = copy_text(arena, buf_text(&id))};
        buf_deinit(&id);
    }
    acl->items = items;
    return problem;
}

/* ---- The caller's access ---- */

/* Returns true if the entry names the caller's digest credentials. The server's
 * list of identities omits the hash, so it cannot reveal a wrong password. */
static bool names_digest_login(const struct call *call,
                               const struct corral_acl *entry)
{
    const char *login = digest_login(call);
    struct buf id = {0};
    bool names = login != NULL && password_hash_login(login, &id) == NULL &&
                 strcmp(buf_text(&id), entry->id) == 0;

    buf_deinit(&id);
    return names;
}

static bool names_identity(const struct corral_acl *entry,
                           const struct corral_acl *identity)
{
    struct address_prefix prefix, address;

    if (strcmp(identity->scheme, "ip") != 0) {
        return strcmp(entry->scheme, "auth") == 0 ||
               (strcmp(entry->scheme, identity->scheme) == 0 &&
                strcmp(entry->id, identity->id) == 0);
    }
    return strcmp(entry->scheme, "ip") == 0 &&
           address_prefix_parse(slice_from_text(entry->id), &prefix) &&
           address_parse(slice_from_text(identity->id), &address) &&
           address_matches(&address, &prefix);
}

/* Returns the permissions that the ACL grants to the caller. whoami lists the
 * caller's identities. */
static int granted_permissions(const struct call *call,
                               const struct corral_acl_list *acl,
                               const struct corral_result *whoami)
{
    int perms = 0;

    for (size_t i = 0; i < acl->count; i++) {
        const struct corral_acl *entry = &acl->items[i];
        bool names = strcmp(entry->scheme, "world") == 0 ||
                     (strcmp(entry->scheme, "digest") == 0 &&
                      names_digest_login(call, entry));

        for (size_t k = 0; k < whoami->acl_count; k++) {
            if (strcmp(whoami->acl[k].scheme, "super") == 0) {
                return CORRAL_PERM_ALL;
            }
            names = names || names_identity(entry, &whoami->acl[k]);
        }
        perms |= names ? entry->perms : 0;
    }
    return perms;
}

/* ---- Replacing an ACL ---- */

struct acl_call {
    struct call *call;
    int32_t version;
    cJSON *body;
    struct corral_acl_list given, hashed;
    struct arena *arena; /* holds this struct and the hashed ACL */
};

static void free_acl_call(struct acl_call *job)
{
    input_acl_free(job->body, &job->given);
    cJSON_Delete(job->body);
    arena_destroy(job->arena);
}

/* Replies with an error and frees the job unless code is CORRAL_OK. */
static bool check_step(struct acl_call *job, int code)
{
    if (!call_check_result(job->call, code)) {
        free_acl_call(job);
    }
    return code == CORRAL_OK;
}

static void write_acl(struct acl_call *job)
{
    struct call *call = job->call;

    call_fail_on_error(call,
                       corral_set_acl(call->client, call->path, &job->hashed,
                                      job->version, on_get_acl_reply, call));
    free_acl_call(job);
}

static void on_identities(void *arg, const struct corral_result *result)
{
    const int needed = CORRAL_PERM_READ | CORRAL_PERM_ADMIN;
    struct acl_call *job = arg;

    /* Older ZooKeeper servers cannot list a client's identities. */
    if (result->code != CORRAL_UNIMPLEMENTED &&
        !check_step(job, result->code)) {
        return;
    }
    if ((granted_permissions(job->call, &job->hashed, result) & needed) ==
        needed) {
        write_acl(job);
    } else {
        call_refuse(job->call, 409, "LOCKOUT",
                    "the new ACL does not give you both the Read and the Admin "
                    "permission (omit keep_access to set it anyway)");
        free_acl_call(job);
    }
}

static void hash_and_write_acl(struct acl_call *job, enum server_kind server)
{
    struct call *call = job->call;
    const char *problem = api_acl_hash(call, job->arena, server, &job->hashed);

    if (problem != NULL) {
        http_error(call->request, 400, "INVALID_ACL", "%s: %s", problem,
                   call->path);
        call_free(call);
        free_acl_call(job);
    } else if (http_query(call->request, "keep_access") != NULL) {
        (void)check_step(job, corral_whoami(call->client, on_identities, job));
    } else {
        write_acl(job);
    }
}

static void on_server_identified(void *arg, const struct corral_result *result)
{
    if (check_step(arg, result->code)) {
        hash_and_write_acl(arg, (enum server_kind)result->number);
    }
}

static void set_acl(struct call *call, int32_t version)
{
    cJSON *body = call_parse_body(call);
    struct corral_acl_list acl;
    struct buf why = {0};
    struct acl_call *job;
    struct arena *arena;

    if (body == NULL) {
        return;
    }
    if (!input_parse_acl(body, &acl, &why)) {
        call_refuse_input(call, "INVALID_ACL", &why);
        cJSON_Delete(body);
        return;
    }
    arena = arena_create(1024);
    job = ARENA_NEW(arena, struct acl_call, 1);
    *job = (struct acl_call){call, version, body, acl, acl, arena};
    if (api_acl_is_ambiguous(&acl)) {
        (void)check_step(job, client_identify_server(
                                  call->client, on_server_identified, job));
    } else {
        hash_and_write_acl(job, SERVER_UNKNOWN);
    }
}

void api_acl_set(struct call *call)
{
    call_conditional_write(call, ETAG_OF_ACL, set_acl);
}
