/* Reads and changes the membership through an administrator's session. */
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#include "admin/config_file.h"
#include "admin/tls_probe.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client-lib/net/operator_password.h"
#include "client-lib/report.h"
#include "proto/server_id.h"
#include "server/join/join_internal.h"

#define AUTH_FILE_MAX ((size_t)1024 * 1024)

/* ---- the session ---- */

static bool apply_credential(struct join_ensemble *ensemble,
                             const struct join_credential *credential)
{
    const char *why;

    if (credential->option >= JOIN_SECURITY) {
        return security_set_option(
                   &ensemble->security,
                   (enum security_option)(credential->option - JOIN_SECURITY),
                   credential->value) ||
               join_fail("%s", ensemble->security.why);
    }
    if (credential->option == JOIN_AUTH) {
        buf_append_text(&ensemble->logins, credential->value);
        memset(credential->value, '*', strlen(credential->value));
    } else if (text_file_read(credential->value, AUTH_FILE_MAX,
                              &ensemble->logins, &why) != 0) {
        return join_fail("cannot read credentials from %s: %s",
                         credential->value, why);
    }
    buf_append_text(&ensemble->logins, "\n");
    return true;
}

static bool read_credentials(struct join *join)
{
    struct join_ensemble *ensemble = &join->ensemble;
    char *variable = text_copy_env("CORRAL_AUTH");

    if (variable != NULL) {
        buf_printf(&ensemble->logins, "%s\n", variable);
        mem_free(variable);
    }
    if (!security_read_environment(&ensemble->security)) {
        return join_fail("%s", ensemble->security.why);
    }
    for (size_t i = 0; i < join->options->credentials_count; i++) {
        if (!apply_credential(ensemble, &join->options->credentials[i])) {
            return false;
        }
    }
    security_prompt_for_password(&ensemble->security);
    return true;
}

static void save_warning(void *arg, enum corral_log_level level,
                         const char *line)
{
    struct join_ensemble *ensemble = arg;

    (void)level;
    (void)pthread_mutex_lock(&ensemble->mutex);
    (void)snprintf(ensemble->warning, sizeof(ensemble->warning), "%.*s",
                   (int)strcspn(line, ";"), line);
    (void)pthread_mutex_unlock(&ensemble->mutex);
}

/* Returns false after reporting an error if a password needs TLS, as it would
 * in corral. */
static bool check_password(const struct join *join, struct slice login)
{
    const char *refusal;

    if (!security_defaults_to_plaintext(&join->ensemble.security)) {
        return true;
    }
    operator_password_set_protected(true);
    refusal = config_file_asks_for_tls()
                  ? CONFIG_FILE_PASSWORD_REFUSAL
                  : operator_password_refusal(join->options->host, login);
    return refusal == NULL || join_fail("%s", refusal);
}

static bool send_logins(struct join *join)
{
    struct join_ensemble *ensemble = &join->ensemble;
    struct slice rest = buf_bytes(&ensemble->logins), line;

    while (text_next_line(&rest, &line)) {
        struct slice trimmed = slice_trim(line);
        char *scheme;

        if (trimmed.len == 0 || trimmed.ptr[0] == '#') {
            continue;
        }
        if (memchr(line.ptr, ':', line.len) == NULL || trimmed.ptr[0] == ':') {
            return join_fail("invalid credentials: expected SCHEME:CRED, such "
                             "as digest:USER:PASSWORD");
        }
        scheme = text_copy(slice_trim(parse_field(&line, ':')));
        if (strcmp(scheme, "ip") != 0 && !check_password(join, line)) {
            mem_free(scheme);
            return false;
        }
        /* The next request reports an authentication failure. */
        (void)corral_add_auth(ensemble->client, scheme, line.ptr, line.len,
                              NULL, NULL);
        mem_free(scheme);
    }
    return true;
}

static bool open_session(struct join *join)
{
    struct join_ensemble *ensemble = &join->ensemble;
    struct corral_options options =
        security_client_options(&ensemble->security);

    if (options.sasl != NULL && strcasecmp(options.sasl, "DIGEST-MD5") == 0 &&
        !check_password(join, SLICE_LITERAL(""))) {
        return false;
    }
    options.hosts = join->options->host;
    options.no_replay = 1; /* so that no request waits for a reconnection */
    options.fail_fast = true;
    options.log = save_warning;
    options.log_arg = ensemble;
    corral_close(ensemble->client);
    ensemble->client = NULL;
    if (corral_open(&options, &ensemble->client) != CORRAL_OK) {
        return join_fail("cannot connect to %s: %s", options.hosts,
                         corral_reason());
    }
    return send_logins(join);
}

void join_ensemble_close(struct join *join)
{
    struct join_ensemble *ensemble = &join->ensemble;

    corral_close(ensemble->client);
    security_options_deinit(&ensemble->security);
    buf_wipe(&ensemble->logins);
    config_settings_deinit(&ensemble->settings);
    arena_destroy(ensemble->arena);
}

/* ---- errors ---- */

bool join_ensemble_is_transient(int code)
{
    return code == CORRAL_CONNECTION_LOSS || code == CORRAL_OPERATION_TIMEOUT ||
           code == CORRAL_SESSION_EXPIRED || code == CORRAL_SESSION_MOVED ||
           code == CORRAL_RECONFIG_IN_PROGRESS || code == CORRAL_BAD_VERSION ||
           code == CORRAL_NEW_CONFIG_NO_QUORUM;
}

/* Reports that the only voter needs more lines in its zoo.cfg. */
static bool report_unsafe_growth(const struct member_list *members)
{
    const struct member *voter = members->items;

    for (size_t i = 0; i < members->count; i++) {
        voter = members->items[i].weight > 0 ? &members->items[i] : voter;
    }
    return join_fail(
        "the only voter cannot rewrite its zoo.cfg, so it would start a second "
        "ensemble if it lost its data. Add the lines 'server.%" PRIu64
        "=%.*s' and 'joinEnsemble=true' to that file, restart that server, and "
        "try again",
        server_number(voter->id), (int)voter->address.len,
        (const char *)voter->address.ptr);
}

static bool report_session_error(struct join *join, int code)
{
    struct join_ensemble *ensemble = &join->ensemble;

    (void)pthread_mutex_lock(&ensemble->mutex);
    (void)join_fail(
        "%s %s: %s; check the address, the credentials and the TLS options, "
        "for example with 'corral status'",
        code == CORRAL_AUTH_FAILED ? "cannot authenticate with"
                                   : "no session with",
        join->options->host,
        ensemble->warning[0] != '\0' ? ensemble->warning
                                     : corral_code_text(code));
    (void)pthread_mutex_unlock(&ensemble->mutex);
    return false;
}

bool join_ensemble_fail(struct join *join, int code)
{
    const char *host = join->options->host;

    switch (code) {
        case CORRAL_NO_AUTH:
            return join_fail(
                "%s does not accept you as an administrator; specify an "
                "administrator's credentials with --tls-dir, --auth-file or "
                "--sasl",
                host);
        case CORRAL_SESSION_CLOSED_REQUIRE_SASL:
            return join_fail(
                "%s requires authentication; specify an administrator's "
                "credentials with --sasl or --auth-file",
                host);
        case CORRAL_RECONFIG_DISABLED:
            return join_fail(
                "the leader runs Corral 0.7.0, which requires all servers to "
                "be running for the first membership change. Start any server "
                "that is down, or upgrade the leader");
        case CORRAL_DATA_INCONSISTENCY:
            return report_unsafe_growth(&join->ensemble.members);
        case CORRAL_BAD_ARGUMENTS:
            return join_fail(
                "the ensemble rejected the change. Either it would exceed %d "
                "servers, or a member has an address that other machines "
                "cannot use, such as 0.0.0.0 (see 'corral server list')",
                MEMBERS_RECORD_MAX);
        case CORRAL_NEW_CONFIG_NO_QUORUM:
            return join_fail("too few voters are synchronized with the leader "
                             "(see 'corral status')");
        case CORRAL_RECONFIG_IN_PROGRESS:
        case CORRAL_BAD_VERSION:
            return join_fail("other membership changes are in progress; try "
                             "again later");
        case CORRAL_MARSHALLING_ERROR:
            return join_fail("%s did not send a valid membership and settings; "
                             "add this server with 'corral server add'",
                             host);
        default:
            return report_session_error(join, code);
    }
}

/* ---- requests ---- */

/* Parses the membership. A standalone server has none, so its server.N line is
 * used if its settings contain one. */
static int parse_members(struct join_ensemble *ensemble, struct slice text)
{
    struct buf own = {0};
    const char *wrong;

    for (size_t i = 0; text.len == 0 && i < ensemble->settings.count; i++) {
        const struct config_setting *setting = &ensemble->settings.items[i];

        if (text_starts_with(setting->key, "server.")) {
            buf_printf(&own, "%s=%s\n", setting->key, setting->value);
        }
    }
    arena_reset(ensemble->arena);
    ensemble->members = (struct member_list){0};
    ensemble->version = (int64_t)members_text_version(text);
    wrong = members_text_parse(own.len > 0 ? buf_bytes(&own) : text,
                               ensemble->arena, &ensemble->members);
    buf_deinit(&own);
    return wrong == NULL ? CORRAL_OK : CORRAL_MARSHALLING_ERROR;
}

int join_ensemble_read(struct join *join)
{
    struct join_ensemble *ensemble = &join->ensemble;
    struct corral_result *result = NULL;
    int code;

    if (ensemble->client == NULL ||
        (corral_state(ensemble->client) == CORRAL_STATE_EXPIRED &&
         !open_session(join))) {
        return CORRAL_AUTH_FAILED;
    }
    code = corral_connect_wait(ensemble->client, JOIN_POLL_MS);
    if (code == CORRAL_OK) { /* Sync first, because the member may lag. */
        code = corral_sync_wait(ensemble->client, "/");
    }
    if (code == CORRAL_OK) {
        code = corral_get_wait(ensemble->client, "/zookeeper/config", NULL,
                               &result);
    }
    if (code == CORRAL_OK) {
        ensemble->is_dynamic =
            result->stat != NULL && result->stat->version == -1;
        code =
            parse_members(ensemble, slice_make(result->data, result->data_len));
    }
    corral_result_free(result);
    return code;
}

/* Repeats a request for up to JOIN_REQUEST_MS while its error is transient. */
static bool retry(struct join *join, int (*request)(struct join *join))
{
    int64_t deadline_ms = clock_monotonic_ms() + JOIN_REQUEST_MS;
    int code;

    while (join_ensemble_is_transient(code = request(join)) &&
           clock_monotonic_ms() < deadline_ms) {
        if (!join_continue(join, JOIN_POLL_MS)) {
            return false;
        }
    }
    if (code == CORRAL_UNIMPLEMENTED) {
        return join_fail("%s does not support --join; if it runs ZooKeeper, "
                         "replace ZooKeeper with Corral first",
                         join->options->host);
    }
    return code == CORRAL_OK || join_ensemble_fail(join, code);
}

/* Returns false after reporting an error if the member requires TLS, but the
 * options do not enable it. */
static bool check_transport(const struct join *join)
{
    const char *host = join->options->host;

    return security_client_options(&join->ensemble.security).tls !=
               CORRAL_TLS_OFF ||
           !tls_probe_all_require_tls(host) ||
           join_fail("%s accepts only TLS; specify an administrator's "
                     "certificate directory with --tls-dir DIR",
                     host);
}

bool join_ensemble_connect(struct join *join)
{
    return read_credentials(join) && open_session(join) &&
           check_transport(join) && retry(join, join_ensemble_read);
}

static int request_settings(struct join *join)
{
    struct join_ensemble *ensemble = &join->ensemble;
    struct corral_result *result = NULL;
    int code = client_report_wait(ensemble->client, ZK_OP_LOAD, "settings",
                                  NULL, &result);

    config_settings_deinit(&ensemble->settings);
    if (code == CORRAL_BAD_ARGUMENTS) { /* The report is unknown. */
        code = CORRAL_UNIMPLEMENTED;
    } else if (code == CORRAL_OK &&
               !config_settings_parse(
                   slice_make(result->data, result->data_len),
                   join->options->host, &ensemble->settings)) {
        code = CORRAL_MARSHALLING_ERROR;
    }
    corral_result_free(result);
    return code == CORRAL_OK ? join_ensemble_read(join) : code;
}

bool join_ensemble_fetch_settings(struct join *join)
{
    return retry(join, request_settings);
}

void join_ensemble_print_line(const struct join *join, struct server_line line,
                              struct buf *out)
{
    const struct member_list *members = &join->ensemble.members;

    if (members_count_client_addresses(members) < members->count) {
        line.client_port = 0;
    }
    server_line_print(&line, "", out);
}

int join_ensemble_change(struct join *join, enum corral_members_action action,
                         bool observer)
{
    struct server_line line = join->line;
    struct buf text = {0};
    int code;

    buf_printf(&text, "%" PRIu64, server_number(line.id));
    if (action == CORRAL_MEMBERS_ADD) {
        line.observer = observer;
        buf_append_text(&text, "=");
        join_ensemble_print_line(join, line, &text);
    }
    code = client_change_members_if_wait(
        join->ensemble.client, action, buf_text(&text), join->ensemble.version);
    buf_deinit(&text);
    return code;
}

const struct member *join_ensemble_find_self(const struct join *join)
{
    const struct member_list *members = &join->ensemble.members;
    const struct member *found = NULL;

    for (size_t i = 0; i < members->count; i++) {
        struct server_line line = {0};

        if (server_line_parse(members->items[i].address, &line) == NULL &&
            strcasecmp(line.host, join->line.host) == 0 &&
            line.election_port == join->line.election_port) {
            found = &members->items[i];
        }
        server_line_deinit(&line);
    }
    return found;
}
