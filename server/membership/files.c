/* Writes the dynamicConfigFile after a membership change. As with ZooKeeper's
 * reconfig, the members go to ZOO_CFG.dynamic.VERSION, and a reference to that
 * file replaces the server lines in zoo.cfg. Also maintains CONFIG_MEMBERS_FILE
 * and CONFIG_ADDRESSES_FILE. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "io/thread.h"
#include "proto/members_location.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "replica/inspect.h"
#include "server/config/config.h"
#include "server/config/sharing.h"
#include "server/membership/membership_internal.h"
#include "server/replace_file.h"
#include "store/owner.h"

#define CONFIG_SIZE_MAX ((size_t)1024 * 1024)

#define FILE_HEADER "# Known addresses of this data, format 1"
#define FILE_SIZE_MAX ((size_t)4 * 1024 * 1024)
#define ADDRESSES_MAX 1024 /* The file keeps the most recent addresses. */
#define LINES_MAX (2 * ADDRESSES_MAX) /* Limits the search for duplicates. */

/* ---- the known addresses ---- */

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

struct member_list members_from_lines(const struct server_line *lines,
                                      size_t count, struct arena *arena)
{
    struct buf text = {0};
    struct member_list list;

    format_lines(lines, count, &text);
    list = parse_addresses(buf_bytes(&text), arena);
    buf_deinit(&text);
    return list;
}

void membership_format_configured(const struct config *config, struct buf *out)
{
    format_lines(config->configured, config->configured_count, out);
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

struct member_list known_addresses_read(const char *data_dir,
                                        struct arena *arena)
{
    return parse_addresses(read_known_addresses(data_dir, arena), arena);
}

uint64_t membership_highest_known_id(const struct config *config)
{
    struct arena *arena = arena_create(4096);
    const struct member_list lists[] = {
        known_addresses_read(config->data_dir, arena),
        members_from_lines(config->configured, config->configured_count,
                           arena)};
    uint64_t highest = 0;

    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        for (size_t k = 0; k < lists[i].count; k++) {
            uint64_t id = lists[i].items[k].id;

            if (id > highest && id < SERVER_NUMBER_MAX) {
                highest = id;
            }
        }
    }
    arena_destroy(arena);
    return highest;
}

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

void known_addresses_add(const char *data_dir, uint64_t self,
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

/* ---- the dynamic file and the members file ---- */

struct members_write_job {
    char *config_file;
    char *data_dir;
    char *my_id_file;
    char *kept_file; /* path of CONFIG_MEMBERS_FILE in the data directory */
    struct server_line own;
    /* true if this server's peer ports listened on all addresses before the
     * change */
    bool all;
    /* The keys that keep the only client port open, if `own` omits it. */
    struct buf client_keys;
    struct buf members;    /* the contents of the dynamic file */
    struct buf configured; /* the server lines that were read at startup */
    uint64_t zxid;
};

struct members_file {
    pthread_mutex_t mutex;
    pthread_t thread;
    bool started, busy;
    struct members_write_job *next; /* the latest pending write, or NULL */
    uint64_t zxid; /* version of the last membership that was submitted */
};

static void job_free(struct members_write_job *job)
{
    if (job != NULL) {
        mem_free(job->config_file);
        mem_free(job->data_dir);
        mem_free(job->my_id_file);
        mem_free(job->kept_file);
        server_line_deinit(&job->own);
        buf_deinit(&job->members);
        buf_deinit(&job->client_keys);
        buf_deinit(&job->configured);
        mem_free(job);
    }
}

static int read_file(const char *path, struct buf *bytes, struct stat *status)
{
    if (stat(path, status) != 0 ||
        text_file_read_raw(path, CONFIG_SIZE_MAX, bytes) != 0) {
        return errno;
    }
    return bytes->len > CONFIG_SIZE_MAX ? EFBIG : 0;
}

static int create_file_if_missing(const char *path, const struct buf *bytes,
                                  const struct stat *like)
{
    return access(path, F_OK) == 0 ? 0 : replace_file(path, bytes, like);
}

static bool sets_client_port(struct slice text, const char *file)
{
    struct config_settings settings = {0};
    bool found = config_settings_parse(text, file, &settings) &&
                 config_settings_get(&settings, "clientPort") != NULL;

    config_settings_deinit(&settings);
    return found;
}

/* Writes the dynamic file, a backup of zoo.cfg and myid, and only then the new
 * zoo.cfg, which depends on them. All files get the permissions of zoo.cfg,
 * because it may contain passwords. */
static int write_config_files(const struct members_write_job *job,
                              const char *config_file, const char *dynamic)
{
    struct buf before = {0}, text = {0}, after = {0}, my_id = {0};
    char *backup = text_printf("%s.bak", config_file);
    const char *why;
    struct stat like = {0};
    int err = read_file(config_file, &before, &like);

    buf_printf(&my_id, "%" PRIu64 "\n", server_number(job->own.id));
    if (err == 0 && text_decode(buf_bytes(&before), &text, &why) != 0) {
        err = EILSEQ;
    }
    if (err == 0) {
        err = replace_file(dynamic, &job->members, &like);
    }
    if (err == 0) {
        err = create_file_if_missing(backup, &before, &like);
    }
    if (err == 0) { /* a formerly standalone server may have no myid */
        err = create_file_if_missing(job->my_id_file, &my_id, &like);
    }
    if (err == 0) {
        config_edit_members(buf_bytes(&text), dynamic, &job->own, job->all,
                            &after);
        if (job->client_keys.len > 0 &&
            !sets_client_port(buf_bytes(&after), config_file)) {
            buf_append(&after, buf_bytes(&job->client_keys));
        }
        err = replace_file(config_file, &after, &like);
    }
    buf_wipe(&before);
    buf_wipe(&text);
    buf_wipe(&after);
    mem_free(backup);
    buf_deinit(&my_id);
    return err;
}

/* Returns true if the file exists and write_members_to_data_dir() did not write
 * it. */
static bool is_foreign_file(const char *kept_file)
{
    struct buf bytes = {0};
    bool foreign =
        text_file_read_raw(kept_file, CONFIG_SIZE_MAX, &bytes) == 0 &&
        bytes.len > 0 &&
        !slice_starts_with(buf_bytes(&bytes), SLICE_LITERAL("version="));

    buf_deinit(&bytes);
    return foreign;
}

/* Saves the membership in the data directory, as a fallback when zoo.cfg cannot
 * be written. The next start can then find the other servers even if the data
 * is corrupt. */
static int write_members_to_data_dir(const struct members_write_job *job)
{
    const struct stat like = {
        .st_mode = 0644, .st_uid = geteuid(), .st_gid = getegid()};
    struct buf text = {0}, my_id = {0};
    int err;

    buf_printf(&text, "version=%" PRIx64 "\n", job->zxid);
    buf_append(&text, buf_bytes(&job->members));
    buf_printf(&my_id, "%" PRIu64 "\n", server_number(job->own.id));
    err = create_file_if_missing(job->my_id_file, &my_id, &like);
    if (err == 0) {
        owner_inherit_from_parent(job->my_id_file);
        err = replace_file(job->kept_file, &text, &like);
    }
    if (err == 0) {
        owner_inherit_from_parent(job->kept_file);
    }
    buf_deinit(&text);
    buf_deinit(&my_id);
    return err;
}

/* Writes the files for one membership change and logs the outcome. The dynamic
 * file is named by its absolute path, because the next start may use another
 * working directory. */
static void run_write_job(const struct members_write_job *job)
{
    char *config_file = realpath(job->config_file, NULL);
    int err = errno;
    char *dynamic = text_printf(
        "%s.dynamic.%" PRIx64,
        config_file != NULL ? config_file : job->config_file, job->zxid);
    struct log_line line;

    if (config_file != NULL) {
        err = write_config_files(job, config_file, dynamic);
    }
    log_begin(&line, err == 0 ? LOG_INFO : LOG_WARN,
              err == 0 ? "members_written" : "members_not_written");
    log_text(&line, "file", dynamic);
    if (err != 0) {
        log_text(&line, "reason", errno_text(err));
    }
    if (is_foreign_file(job->kept_file)) {
        log_text(&line, "foreign_file", job->kept_file);
    } else if (err == 0) {
        (void)unlink(job->kept_file); /* the file may not exist */
    } else if (write_members_to_data_dir(job) == 0) {
        log_text(&line, "instead", job->kept_file);
    }
    /* Record the addresses last. Otherwise, a members file from before a move
     * could be accepted as current. */
    known_addresses_add(job->data_dir, job->own.id, buf_bytes(&job->configured),
                        buf_bytes(&job->members));
    log_end(&line);
    mem_free(dynamic);
    free(config_file); /* allocated by realpath() */
}

static void *writer_thread_main(void *arg)
{
    struct members_file *file = arg;

    for (;;) {
        struct members_write_job *job;

        (void)pthread_mutex_lock(&file->mutex);
        job = file->next;
        file->next = NULL;
        file->busy = job != NULL;
        (void)pthread_mutex_unlock(&file->mutex);
        if (job == NULL) {
            return NULL;
        }
        run_write_job(job);
        job_free(job);
    }
}

/* Queues the job, replacing any job that has not started, and starts the writer
 * thread if it is not running. */
static void submit_write_job(struct members_file *file,
                             struct members_write_job *job)
{
    bool idle;

    (void)pthread_mutex_lock(&file->mutex);
    job_free(file->next);
    file->next = job;
    idle = !file->busy;
    file->busy = true;
    (void)pthread_mutex_unlock(&file->mutex);
    if (idle) {
        if (file->started) {
            /* The previous thread has finished, so this join does not block. */
            (void)pthread_join(file->thread, NULL);
        }
        file->started = true;
        thread_start(&file->thread, writer_thread_main, file);
    }
}

/* Appends the contents of the dynamic file to out. If this server has been
 * removed, its own line is added, so that it can restart and wait to be added
 * again. With hierarchical quorums, it belongs to no group and gets weight
 * 0. */
static void format_dynamic_config(struct slice text,
                                  const struct server_line *self,
                                  struct buf *out)
{
    const uint8_t *version = memmem(text.ptr, text.len, "version=", 8);
    struct buf key = {0};

    buf_append(out, slice_make(text.ptr, version != NULL
                                             ? (size_t)(version - text.ptr)
                                             : text.len));
    buf_printf(&key, "server.%" PRIu64 "=", server_number(self->id));
    if (memmem(text.ptr, text.len, key.data, key.len) == NULL) {
        buf_append(out, buf_bytes(&key));
        server_line_print(self, "0.0.0.0:", out);
        buf_append_text(out, "\n");
        /* Match the start of a line, because "group." can be part of a host
         * name. The group lines always follow the server lines. */
        if (memmem(text.ptr, text.len, "\ngroup.", 7) != NULL) {
            buf_printf(out, "weight.%" PRIu64 "=0\n", server_number(self->id));
        }
    }
    buf_deinit(&key);
}

/* Appends a comment that names the ensemble, because a version can be compared
 * only with the zxids of the same ensemble. Appends nothing if the replica has
 * no cluster ID. */
static void format_cluster_comment(const struct replica *replica,
                                   struct buf *out)
{
    uint8_t id[PEER_CLUSTER_ID_SIZE];

    if (inspect_cluster_id(replica, id)) {
        buf_append_text(out, "# Cluster ID: ");
        for (size_t i = 0; i < sizeof(id); i++) {
            buf_printf(out, "%02x", id[i]);
        }
        buf_append_text(out, "\n");
    }
}

bool members_file_is_ahead(const struct replica *replica,
                           const struct config *config,
                           const struct membership *membership)
{
    struct buf comment = {0}, text = {0};
    struct inspect_server server;
    bool ahead;

    inspect_server(replica, &server);
    format_cluster_comment(replica, &comment);
    ahead =
        membership->version > server.zxid_logged && comment.len > 0 &&
        config->dynamic_file != NULL &&
        text_file_read_raw(config->dynamic_file, CONFIG_SIZE_MAX, &text) == 0 &&
        text.len > 0 &&
        memmem(text.data, text.len, comment.data, comment.len) != NULL;
    buf_deinit(&comment);
    buf_deinit(&text);
    return ahead;
}

struct members_file *members_file_open(zxid_t version)
{
    struct members_file *file = MEM_NEW(struct members_file);

    (void)pthread_mutex_init(&file->mutex, NULL);
    file->zxid = version;
    return file;
}

void members_file_write(struct members_file *file,
                        const struct replica *replica,
                        const struct config *config,
                        const struct membership *membership)
{
    const struct server_line *self = membership_own_line(membership);
    struct slice text;
    struct members_write_job *job;
    zxid_t zxid;

    if (file == NULL || config->file == NULL || self == NULL ||
        !inspect_last_members_change(replica, &zxid, &text)) {
        return;
    }
    if (zxid <= file->zxid) {
        return;
    }
    file->zxid = zxid;
    job = MEM_NEW(struct members_write_job);
    job->config_file = mem_copy_text(config->file);
    job->data_dir = mem_copy_text(config->data_dir);
    membership_format_configured(config, &job->configured);
    job->my_id_file = text_printf("%s/myid", config->data_dir);
    job->kept_file = text_printf("%s/" CONFIG_MEMBERS_FILE, config->data_dir);
    job->own = server_line_copy(self);
    job->all =
        membership->own_was_any && !config_is_wildcard_address(self->host);
    if (self->client_port == 0 && config->secure_port == 0 &&
        config->client_port_given) {
        buf_printf(&job->client_keys, "clientPort=%u\n", config->client_port);
        if (config->client_address != NULL) {
            config_text_print("clientPortAddress",
                              slice_from_text(config->client_address),
                              &job->client_keys);
        }
    }
    format_dynamic_config(text, self, &job->members);
    format_cluster_comment(replica, &job->members);
    job->zxid = zxid;
    submit_write_job(file, job);
}

void members_file_reconcile(struct members_file *file,
                            const struct replica *replica)
{
    struct slice text;
    zxid_t zxid;

    if (file != NULL && (!inspect_last_members_change(replica, &zxid, &text) ||
                         zxid < file->zxid)) {
        file->zxid = 0;
    }
}

void members_file_close(struct members_file *file)
{
    if (file == NULL) {
        return;
    }
    if (file->started) {
        (void)pthread_join(file->thread, NULL);
    }
    job_free(file->next);
    (void)pthread_mutex_destroy(&file->mutex);
    mem_free(file);
}
