/* Implements the quota commands of ZooKeeper's shell. Like the originals, they
 * edit the znodes below /zookeeper/quota, and refuse nested quotas. */
#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "client-lib/quota_text.h"
#include "tools/corral/zkcli/zkcli.h"

/* The contents of a zookeeper_limits or zookeeper_stats znode. */
struct record {
    struct quota values;
    /* ZooKeeper writes a hard limit of -1 only if it has been assigned. */
    bool has_hard_count, has_hard_bytes;
};

/* The state of one command. */
struct job {
    struct corral *client;
    const char *path;
    char *dir, *limits, *stats; /* the paths of the quota's znodes */
};

static struct job begin_job(struct corral *client, const char *path)
{
    return (struct job){
        .client = client,
        .path = path,
        .dir = text_printf(QUOTA_ROOT "%s", path),
        .limits = text_printf(QUOTA_ROOT "%s" QUOTA_LIMITS, path),
        .stats = text_printf(QUOTA_ROOT "%s" QUOTA_STATS, path)};
}

static int end_job(struct job *job, int status)
{
    mem_free(job->dir);
    mem_free(job->limits);
    mem_free(job->stats);
    return status;
}

/* ---- records ---- */

/* Returns the text of a record. The caller must free the result. */
static char *format_record(const struct record *record)
{
    struct buf text = {0};
    char *copy;

    buf_printf(&text, "count=%" PRId64 ",bytes=%" PRId64 "%s",
               record->values.count, record->values.bytes,
               record->has_hard_bytes || record->has_hard_count ? "=" : "");
    if (record->has_hard_bytes) {
        buf_printf(&text, ";byteHardLimit=%" PRId64, record->values.hard_bytes);
    }
    if (record->has_hard_count) {
        buf_printf(&text, ";countHardLimit=%" PRId64,
                   record->values.hard_count);
    }
    copy = text_copy(buf_bytes(&text));
    buf_deinit(&text);
    return copy;
}

/* Reads a record, and returns a result code. */
static int read_record(const struct job *job, const char *path,
                       struct record *record)
{
    struct corral_result *result = NULL;
    int code = corral_get_wait(job->client, path, NULL, &result);

    if (code == CORRAL_OK) {
        char *text = text_copy(slice_make(result->data, result->data_len));

        quota_parse(slice_from_text(text), &record->values);
        record->has_hard_count = strstr(text, "countHardLimit=") != NULL;
        record->has_hard_bytes = strstr(text, "byteHardLimit=") != NULL;
        mem_free(text);
    }
    corral_result_free(result);
    return code;
}

/* Creates or replaces a record, and returns the exit status. */
static int write_record(const struct job *job, const char *path,
                        const struct record *record, bool is_new)
{
    char *text = format_record(record);
    int code = is_new ? corral_create_wait(job->client, path, text,
                                           strlen(text), NULL, NULL)
                      : corral_set_wait(job->client, path, text, strlen(text),
                                        -1, NULL);

    mem_free(text);
    return zkcli_report(code, path);
}

/* Returns the letter of the given option, or 0 if there is none. */
static char selected_limit(const struct zkcli_args *args)
{
    for (size_t i = 0; args->names[i] != NULL; i++) {
        if (args->values[i] != NULL) {
            return args->names[i][0];
        }
    }
    return '\0';
}

static void assign_limit(struct record *record, char letter, int64_t value)
{
    struct quota *values = &record->values;

    *(letter == 'n'   ? &values->count
      : letter == 'b' ? &values->bytes
      : letter == 'N' ? &values->hard_count
                      : &values->hard_bytes) = value;
    record->has_hard_count |= letter == 'N';
    record->has_hard_bytes |= letter == 'B';
}

/* ---- listquota ---- */

static void print_record(const char *what, const char *path,
                         const struct record *record)
{
    char *text = format_record(record);

    zkcli_print(stdout, "Output %s for %s %s", what, path, text);
    mem_free(text);
}

static int run_list(struct zkcli *shell, const struct zkcli_args *args)
{
    struct job job = begin_job(NULL, args->words[0]);
    struct record limits = {0}, stats = {0};
    int code;

    zkcli_print(stderr, "absolute path is %s", job.limits);
    job.client = zkcli_client(shell, job.limits);
    if (job.client == NULL) {
        return end_job(&job, CLI_FAILED);
    }
    code = read_record(&job, job.limits, &limits);
    code = code == CORRAL_OK ? read_record(&job, job.stats, &stats) : code;
    if (code == CORRAL_OK) {
        print_record("quota", job.path, &limits);
        print_record("stat", job.path, &stats);
    } else if (code == CORRAL_NO_NODE) {
        zkcli_print(stderr, "quota for %s does not exist.", job.path);
        code = CORRAL_OK;
    }
    return end_job(&job, zkcli_report(code, job.limits));
}

/* ---- setquota ---- */

struct search {
    const struct job *job;
    char *found; /* the first descendant that has a quota, or NULL */
};

static void note_descendant_quota(void *arg, const char *path)
{
    struct search *search = arg;
    const char *name = strrchr(path, '/');

    if (search->found == NULL && strcmp(name, QUOTA_LIMITS) == 0 &&
        strcmp(path, search->job->limits) != 0) {
        path += strlen(QUOTA_ROOT);
        search->found = text_copy(slice_make(path, (size_t)(name - path)));
    }
}

/* Fails if a descendant has a quota. Returns the exit status. */
static int check_descendants(const struct job *job)
{
    struct search search = {job, NULL};
    char *failed;
    int code = zkcli_visit_subtree(job->client, job->dir, NULL,
                                   note_descendant_quota, &search, &failed);
    int status = code == CORRAL_NO_NODE ? CLI_OK : zkcli_report(code, failed);

    if (search.found != NULL) {
        zkcli_print(stderr, "%s has a child %s which has a quota", job->path,
                    search.found);
        status = CLI_FAILED;
    }
    mem_free(search.found);
    mem_free(failed);
    return status;
}

/* Fails if an ancestor has a quota. Returns the exit status. */
static int check_ancestors(const struct job *job)
{
    for (const char *slash = strchr(job->path + 1, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        int len = (int)(slash - job->path);
        char *limits =
            text_printf(QUOTA_ROOT "%.*s" QUOTA_LIMITS, len, job->path);
        int code = corral_exists_wait(job->client, limits, NULL, NULL);

        mem_free(limits);
        if (code == CORRAL_OK) {
            zkcli_print(stderr, "%s has a parent %.*s which has a quota",
                        job->path, len, job->path);
            return CLI_FAILED;
        }
    }
    return CLI_OK;
}

static void warn_if_exceeded(const char *what, int64_t soft, int64_t hard,
                             int64_t used)
{
    if ((soft >= 0 && soft < used) || (hard >= 0 && hard < used)) {
        zkcli_print(stdout,
                    "[Warning]: the %s quota you create is less than the "
                    "existing %s:%" PRId64,
                    what, what, used);
    }
}

/* Creates job->dir and its ancestors without data. Returns a result code. */
static int create_directories(const struct job *job)
{
    const char *end = job->dir + strlen(QUOTA_ROOT);
    int code = CORRAL_OK;

    while (code == CORRAL_OK && *end != '\0') {
        char *path;

        end += 1 + strcspn(end + 1, "/");
        path = text_copy(slice_make(job->dir, (size_t)(end - job->dir)));
        code = corral_create_wait(job->client, path, NULL, 0, NULL, NULL);
        code = code == CORRAL_NODE_EXISTS ? CORRAL_OK : code;
        mem_free(path);
    }
    return code;
}

/* Creates or changes the quota's znodes. Returns the exit status. */
static int store_limit(const struct job *job, char letter, int64_t value)
{
    struct record limits = {{-1, -1, -1, -1}, true, true}, stats = {0};
    int code = read_record(job, job->limits, &limits);
    bool is_new = code == CORRAL_NO_NODE;
    int status =
        zkcli_report(is_new ? create_directories(job) : code, job->dir);

    assign_limit(&limits, letter, value);
    if (status == CLI_OK) {
        status = write_record(job, job->limits, &limits, is_new);
    }
    if (status == CLI_OK && is_new) {
        status = write_record(job, job->stats, &stats, true);
    }
    if (status == CLI_OK) {
        status = zkcli_report(read_record(job, job->stats, &stats), job->stats);
    }
    if (status == CLI_OK) {
        warn_if_exceeded("count", limits.values.count, limits.values.hard_count,
                         stats.values.count);
        warn_if_exceeded("bytes", limits.values.bytes, limits.values.hard_bytes,
                         stats.values.bytes);
    }
    return status;
}

/* Reads the new limit. Returns ZooKeeper's reason for ignoring the command, or
 * NULL. */
static const char *read_limit(const struct zkcli_args *args, char letter,
                              int64_t *value)
{
    bool is_count = letter == 'n' || letter == 'N';

    if (text_starts_with(args->words[0], QUOTA_ROOT)) {
        return "cannot set a quota under the path: " QUOTA_ROOT;
    }
    if (!zkcli_parse_number(zkcli_option(args, (char[]){letter, '\0'}),
                            is_count ? INT32_MAX : INT64_MAX, value)) {
        return "NumberFormatException happens when parsing the option value";
    }
    if (is_count) {
        return *value > 0 ? NULL : "the num quota must be greater than zero";
    }
    return *value >= 0
               ? NULL
               : "the bytes quota must be greater than or equal to zero";
}

static int set_quota(const struct job *job, char letter, int64_t value)
{
    int code = corral_exists_wait(job->client, job->path, NULL, NULL);

    if (code == CORRAL_NO_NODE) {
        zkcli_print(stderr, "%s does not exist.", job->path);
        return CLI_FAILED;
    }
    if (zkcli_report(code, job->path) != CLI_OK ||
        !zkcli_accept_path(job->dir) || check_descendants(job) != CLI_OK ||
        check_ancestors(job) != CLI_OK) {
        return CLI_FAILED;
    }
    return store_limit(job, letter, value);
}

static int run_set(struct zkcli *shell, const struct zkcli_args *args)
{
    char letter = selected_limit(args);
    const char *refusal;
    struct job job;
    int64_t value = 0;

    if (letter == '\0') {
        return zkcli_fail(
            "org.apache.commons.cli.MissingOptionException: Missing required "
            "option: [-n num soft quota, -b bytes soft quota, -N num hard "
            "quota, -B bytes hard quota]");
    }
    if (args->count == 0) {
        return ZKCLI_USAGE;
    }
    refusal = read_limit(args, letter, &value);
    if (refusal != NULL) {
        zkcli_print(stderr, "%s", refusal);
        return CLI_OK;
    }
    job = begin_job(zkcli_client(shell, args->words[0]), args->words[0]);
    return end_job(&job, job.client != NULL ? set_quota(&job, letter, value)
                                            : CLI_FAILED);
}

/* ---- delquota ---- */

/* Deletes the quota's znodes and then their empty ancestors, which shortens
 * job->dir. Returns the exit status. */
static int delete_quota(struct job *job)
{
    const char *path = job->limits;
    int code = corral_delete_wait(job->client, path, -1);

    if (code == CORRAL_OK) {
        path = job->stats;
        code = corral_delete_wait(job->client, path, -1);
    }
    while ((code == CORRAL_OK || code == CORRAL_NO_NODE) &&
           strcmp(job->dir, QUOTA_ROOT) != 0) {
        path = job->dir;
        code = corral_delete_wait(job->client, path, -1);
        if (code == CORRAL_OK || code == CORRAL_NO_NODE) {
            *strrchr(job->dir, '/') = '\0';
        }
    }
    return code == CORRAL_NOT_EMPTY ? CLI_OK : zkcli_report(code, path);
}

static int run_delete(struct zkcli *shell, const struct zkcli_args *args)
{
    struct job job = begin_job(NULL, args->words[0]);
    char letter = selected_limit(args);
    struct record limits = {0};
    int code;

    job.client = zkcli_client(shell, job.limits);
    if (job.client == NULL) {
        return end_job(&job, CLI_FAILED);
    }
    code = read_record(&job, job.limits, &limits);
    if (code == CORRAL_NO_NODE) {
        zkcli_print(stdout, "Quota does not exist for %s", job.path);
        return end_job(&job, CLI_OK);
    }
    if (code != CORRAL_OK) {
        return end_job(&job, zkcli_report(code, job.limits));
    }
    if (letter == '\0') {
        return end_job(&job, delete_quota(&job));
    }
    assign_limit(&limits, letter, -1);
    return end_job(&job, write_record(&job, job.limits, &limits, false));
}

const struct zkcli_command zkcli_quota_commands[] = {
    {"delquota", "[-n|-b|-N|-B] path", 1, run_delete,
     .options = {"n", "b", "N", "B"}, .exclusive = true},
    {"listquota", "path", 1, .run = run_list},
    {"setquota", "-n|-b|-N|-B val path", 0, run_set,
     .options = {"n:", "b:", "N:", "B:"}, .exclusive = true},
    {0}};
