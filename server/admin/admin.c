/* Runs admin commands as jobs: checks their preconditions and authorization,
 * executes them in slices, and frees them. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/parse.h"
#include "server/admin/admin_internal.h"
#include "server/config/config.h"

#define SLICE_US 1000
#define MASK_SIZE 8
#define HOLD_BREAK_MS_MIN 20

static const char not_serving[] =
    "This ZooKeeper instance is not currently serving requests";

bool admin_is_dump(const char *word)
{
    return (admin_find_four_letter(word)->flags & ADMIN_DUMP) != 0;
}

bool admin_may_dump(struct loop *loop)
{
    const struct admin_state *state = loop_admin_state(loop);

    return state->dump == NULL && loop_now_ms(loop) >= state->dump_again_ms;
}

bool admin_needs_argument(const char *word, struct slice rest)
{
    return strcmp(word, "stmk") == 0 && rest.len < MASK_SIZE;
}

static struct admin_job *create_job(struct loop *loop,
                                    const struct admin_command *command)
{
    struct admin_job *job = MEM_NEW(struct admin_job);

    job->loop = loop;
    loop_view(loop, &job->view);
    job->replica = job->view.replica;
    job->command = command;
    job->status = 200;
    return job;
}

struct admin_job *admin_begin(struct loop *loop, const char *word,
                              struct slice rest, bool for_operator)
{
    /* The lookup succeeds, because frame_four_letter_word() returns only known
     * commands. */
    struct admin_job *job = create_job(loop, admin_find_four_letter(word));

    CHECK(job->command != NULL);
    CHECK(!admin_needs_argument(word, rest));
    job->for_operator = for_operator;
    if (job->command->fn == admin_set_trace_mask) {
        job->argument = bytes_load64(rest.ptr);
    }
    return job;
}

struct admin_job *admin_begin_http(struct loop *loop,
                                   const struct admin_request *request)
{
    struct admin_job *job = create_job(
        loop, request->path != NULL ? admin_find_page(request->path)
                                    : admin_find_command(request->name));

    job->request = request;
    job->as_json =
        job->command == NULL || (job->command->flags & ADMIN_TEXT) == 0;
    return job;
}

int admin_status(const struct admin_job *job)
{
    return job->status;
}

bool admin_job_is_dump(const struct admin_job *job)
{
    return job->command != NULL && (job->command->flags & ADMIN_DUMP) != 0;
}

/* Marks the job's dump as finished. To let client requests catch up, delays the
 * next dump for as long as this dump blocked them, unless it blocked them for
 * only one time slice. */
static void end_dump(struct admin_job *job)
{
    struct admin_state *state = loop_admin_state(job->loop);

    if (state->dump != job) {
        return;
    }
    if (job->holds) {
        admin_unfreeze_replica(job);
    }
    state->dump = NULL;
    if (job->held_ms > 0) {
        state->dump_again_ms =
            loop_now_ms(job->loop) + (job->held_ms > HOLD_BREAK_MS_MIN
                                          ? job->held_ms
                                          : HOLD_BREAK_MS_MIN);
    }
}

static void set_job_error(struct admin_job *job, int status, const char *why)
{
    job->status = status;
    (void)snprintf(job->error, sizeof(job->error), "%s", why);
}

/* Verifies that the request comes from an administrator. As in ZooKeeper, the
 * Authorization header is "digest USER:PASSWORD", "ip" or "x509". HTTP Basic
 * authentication is treated as digest. A client certificate needs no header. */
static void authorize_request(struct admin_job *job)
{
    const struct admin_request *request = job->request;
    struct inspect_credentials credentials = {
        .address = slice_from_text(request->address)};
    const struct config *config = job->view.config;
    /* The HTTP port cannot enforce ssl.clientHostnameVerification. */
    const char *certificate =
        config->admin.uses_client_tls && config->client_tls.check_client_name
            ? NULL
            : request->certificate;
    const char *header = request->authorization == NULL && certificate != NULL
                             ? "x509"
                             : request->authorization;
    struct buf basic = {0};
    const char *space;
    int code;

    if (header == NULL) {
        set_job_error(
            job, 401,
            "Auth info is missing for the command: send an administrator's "
            "credentials in the Authorization header");
        return;
    }
    space = strchrnul(header, ' ');
    credentials.scheme = slice_make(header, (size_t)(space - header));
    credentials.auth = slice_from_text(*space == ' ' ? space + 1 : space);
    if (certificate != NULL) {
        credentials.certificate = slice_from_text(certificate);
    }
    if (credentials.scheme.len == 5 &&
        strncasecmp(space - 5, "Basic", 5) == 0 &&
        base64_decode(&basic, credentials.auth)) {
        credentials.scheme = SLICE_LITERAL("digest");
        credentials.auth = buf_bytes(&basic);
    }
    code = inspect_may_administer(job->replica, &credentials);
    buf_deinit(&basic);
    switch (code) {
        case ZK_OK:
            return;
        case ZK_AUTH_FAILED:
            set_job_error(job, 401, "Not authenticated");
            return;
        default:
            set_job_error(
                job, 403,
                "Not authorized: this command requires an administrator. Use "
                "the credentials in dataDir/operator.auth on the server, or "
                "add your identity to the administrators key in zoo.cfg");
            return;
    }
}

static void parse_trace_mask(struct admin_job *job)
{
    const char *text = job->request->trace_mask;
    int64_t mask;

    if (text == NULL) {
        set_job_error(job, 200,
                      "setTraceMask requires long traceMask argument");
        return;
    }
    if (parse_int(slice_from_text(text), PARSE_SPACE | PARSE_PLUS, INT64_MIN,
                  INT64_MAX, &mask)) {
        job->argument = (uint64_t)mask;
    } else {
        (void)snprintf(job->error, sizeof(job->error),
                       "setTraceMask requires long traceMask argument, got %s",
                       text);
    }
}

/* Checks an HTTP request's method, origin, authorization and parameters before
 * the command runs. */
static void check_request(struct admin_job *job)
{
    int flags = job->command->flags;

    if (job->request->path == NULL &&
        job->view.config->admin.commands_need_auth) {
        flags |= ADMIN_AUTHORISED;
    }
    if ((flags & ADMIN_POST) != 0 && !job->request->post) {
        set_job_error(job, 405,
                      "This command modifies the server and requires POST");
    } else if ((flags & (ADMIN_CHANGES | ADMIN_AUTHORISED)) != 0 &&
               job->request->cross_site) {
        set_job_error(job, 403, "Cross-site requests are not allowed");
    } else if ((flags & ADMIN_AUTHORISED) != 0) {
        authorize_request(job);
    }
    if (job->error[0] == '\0' && job->command->fn == admin_set_trace_mask) {
        parse_trace_mask(job);
    }
}

/* Checks whether the job may run, and starts it. Returns false with the reason
 * in job->error if it is rejected. */
static bool start_job(struct admin_job *job)
{
    struct inspect_server server;
    int always = job->as_json ? ADMIN_JSON_ALWAYS : ADMIN_ALWAYS;

    job->begun = true;
    if (job->command == NULL) {
        (void)snprintf(job->error, sizeof(job->error), "Unknown command: %s",
                       job->request->name);
        return false;
    }
    if (job->command->fn == admin_ruok &&
        admin_import_problem(&job->view) != NULL) {
        set_job_error(job, 503, admin_import_problem(&job->view));
        return false;
    }
    admin_inspect_server(job, &server);
    if (((!server.serving && !server.read_only) || server.draining) &&
        (job->command->flags & always) == 0) {
        set_job_error(job, 200, not_serving);
        return false;
    }
    if (job->as_json) {
        check_request(job);
    }
    if (job->error[0] == '\0' && (job->command->flags & ADMIN_DUMP) != 0) {
        CHECK(loop_admin_state(job->loop)->dump == NULL);
        loop_admin_state(job->loop)->dump = job;
    }
    return job->error[0] == '\0';
}

/* Closes the JSON response. Responses under /commands end with the fields
 * "command" and "error". */
static void end_json(struct admin_job *job)
{
    struct json *json = &job->json;

    if (job->request->path == NULL) {
        json_text(json, "command",
                  job->command != NULL ? job->command->names[0]
                                       : job->request->name);
        json_text(json, "error", job->error[0] != '\0' ? job->error : NULL);
    }
    json_close(json, '}');
    buf_append_text(json->out, "\n");
}

/* Starts the job if necessary and runs its command once. Returns true when the
 * command is complete. */
static bool run_command(struct admin_job *job, struct buf *out)
{
    if (!job->begun && !start_job(job)) {
        if (!job->as_json) {
            buf_printf(out, "%s\n", job->error);
        }
        return true;
    }
    return job->command->fn(job, out);
}

static bool run_slice(struct admin_job *job, struct buf *out)
{
    bool done;

    job->json.out = out;
    job->json.spaced = true;
    if (job->as_json && !job->begun) {
        json_open(&job->json, NULL, '{');
    }
    job->items = 0;
    job->slice_end_us = clock_monotonic_us() + SLICE_US;
    done = run_command(job, out);
    if (done && job->as_json) {
        end_json(job);
    }
    return done;
}

bool admin_step(struct admin_job *job, struct buf *out)
{
    bool done;

    loop_view(job->loop, &job->view);
    done = run_slice(job, out);
    if (done) {
        end_dump(job);
    }
    return done;
}

bool admin_try_detach_job(struct admin_job *job)
{
    if (job->has_copied) {
        end_dump(job);
        job->loop = NULL;
        job->replica = NULL;
    }
    return job->has_copied;
}

bool admin_step_detached(struct admin_job *job, struct buf *out)
{
    return run_slice(job, out);
}

void admin_end(struct admin_job *job)
{
    if (job->loop != NULL) {
        end_dump(job);
    }
    arena_destroy(job->arena);
    admin_table_deinit(&job->table);
    buf_deinit(&job->copy);
    mem_free(job);
}
