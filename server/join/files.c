/* Reads, replaces and restores zoo.cfg and myid. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/portable.h"
#include "base/text.h"
#include "base/text_file.h"
#include "proto/server_id.h"
#include "server/join/join_internal.h"
#include "server/replace_file.h"

#define FILE_SIZE_MAX ((size_t)1024 * 1024)

/* Returns true if the configuration file need not exist, because it is the
 * default file in the data directory. */
static bool config_is_optional(const struct join *join)
{
    return join->options->file == NULL && !join->service.used;
}

/* Reads the zoo.cfg of before the join. After an interruption, the backup has
 * those contents if zoo.cfg has already been replaced. */
static bool read_previous(struct join *join)
{
    struct join_files *files = &join->files;
    const char *path = files->config;
    int err;

    buf_clear(&files->previous);
    config_settings_deinit(&files->settings);
    files->unfinished = access(files->backup, F_OK) == 0;
    files->like = (struct stat){
        .st_mode = 0644, .st_uid = geteuid(), .st_gid = getegid()};
    err = text_file_read_raw(path, FILE_SIZE_MAX, &files->previous);
    if (err == 0 && files->unfinished &&
        strstr(buf_text(&files->previous), JOIN_HEADER) != NULL) {
        path = files->backup;
        buf_clear(&files->previous);
        err = text_file_read_raw(path, FILE_SIZE_MAX, &files->previous);
    }
    if (err != 0 && (errno != ENOENT || !config_is_optional(join))) {
        return join_fail("cannot read %s: %s", path, errno_text(errno));
    }
    (void)stat(path, &files->like); /* a new file keeps the defaults */
    return config_settings_parse(buf_bytes(&files->previous), path,
                                 &files->settings);
}

static bool find_directories(struct join *join)
{
    struct join_files *files = &join->files;
    const char *data = config_settings_get(&files->settings, "dataDir");
    const char *log = config_settings_get(&files->settings, "dataLogDir");

    if (log != NULL && data != NULL && strcmp(log, data) == 0) {
        log = NULL;
    }
    if (files->data_dir == NULL && (data == NULL || *data == '\0')) {
        return join_fail("%s does not set dataDir; set the key, or use "
                         "--data-dir",
                         files->config);
    }
    if (files->data_dir == NULL) {
        files->data_dir = mem_copy_text(data);
    }
    if (config_path_typo(files->data_dir) != NULL) {
        return join_fail("invalid data directory %s: %s", files->data_dir,
                         config_path_typo(files->data_dir));
    }
    files->log_dir = mem_copy_text(log != NULL ? log : files->data_dir);
    files->my_id = text_printf("%s/myid", files->data_dir);
    return true;
}

/* Creates the data directory and its missing parents. Returns 0 or an errno
 * value. */
static int create_directories(struct join *join)
{
    struct join_files *files = &join->files;
    const char *dir = files->data_dir;
    size_t len = strlen(dir);
    int err = 0;

    for (size_t i = 1; i <= len && err == 0; i++) {
        char *path = text_copy(slice_make(dir, i));
        bool last = dir[i + strspn(dir + i, "/")] == '\0';

        if ((dir[i] == '/' || i == len) && access(path, F_OK) != 0) {
            err = mkdir(path, last ? 0750 : 0755) == 0 ? 0 : errno;
            if (err == 0 && files->created == NULL) {
                files->created = mem_copy_text(path);
            }
        }
        mem_free(path);
    }
    return err == EEXIST ? 0 : err;
}

/* Creates the data directory of a service as its user, because that user may
 * be able to edit dataDir. root creates only the unit's StateDirectory. */
static int create_data_dir(struct join *join)
{
    static const char state_dir[] = "/var/lib/corral";
    int err;

    if (join->service.used && strcmp(join->files.data_dir, state_dir) == 0 &&
        mkdir(state_dir, 0750) == 0) {
        join->files.created = mem_copy_text(state_dir);
        return lchown(state_dir, join->service.uid, join->service.gid) == 0
                   ? 0
                   : errno;
    }
    join_service_user_begin(join);
    err = create_directories(join);
    join_service_user_end(join);
    return err;
}

/* Returns false if another join has locked the directory. The store uses
 * flock(), and fcntl() allows only shared locks on a directory, so take a
 * shared lock and look for others. Returns true if locks are unsupported. */
static bool try_lock(int fd)
{
    struct flock own = {.l_type = F_RDLCK}, other = {.l_type = F_WRLCK};

    return fcntl(fd, F_OFD_SETLK, &own) != 0 ||
           fcntl(fd, F_OFD_GETLK, &other) != 0 || other.l_type == F_UNLCK;
}

static bool lock_data_dir(struct join *join)
{
    struct join_files *files = &join->files;

    for (bool first = true;; first = false) {
        int err = create_data_dir(join);

        files->lock_fd =
            open(files->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (files->lock_fd < 0) {
            return join_fail("cannot use the data directory %s: %s (create it "
                             "for the user that runs the server)",
                             files->data_dir,
                             errno_text(err != 0 ? err : errno));
        }
        if (try_lock(files->lock_fd)) {
            return true;
        }
        (void)close(files->lock_fd);
        files->lock_fd = -1;
        if (first) {
            join_say("waiting for another corrald --join that uses %s",
                     files->data_dir);
        }
        if (!join_continue(join, JOIN_POLL_MS)) {
            return false;
        }
    }
}

bool join_files_open(struct join *join)
{
    struct join_files *files = &join->files;
    char *target = realpath(files->config, NULL);

    if (target != NULL) { /* Keep a symbolic link, and replace its target. */
        mem_free(files->config);
        files->config = mem_copy_text(target);
        free(target); /* allocated by realpath() */
    }
    files->backup = text_printf("%s.before-join", files->config);
    /* Read again with the lock, because another join may have been running. */
    return read_previous(join) && find_directories(join) &&
           lock_data_dir(join) && read_previous(join);
}

static void cut_last_component(char *path)
{
    size_t len = strlen(path);

    while (len > 0 && path[len - 1] == '/') {
        len--;
    }
    while (len > 0 && path[len - 1] != '/') {
        len--;
    }
    path[len] = '\0';
}

void join_files_close(struct join *join)
{
    struct join_files *files = &join->files;
    char *dir = files->data_dir;

    while (files->created != NULL && rmdir(dir) == 0 &&
           strlen(dir) > strlen(files->created) + 1) {
        cut_last_component(dir);
    }
    if (files->lock_fd >= 0) {
        (void)close(files->lock_fd);
    }
    mem_free(files->config);
    mem_free(files->backup);
    mem_free(files->data_dir);
    mem_free(files->log_dir);
    mem_free(files->my_id);
    mem_free(files->created);
    buf_deinit(&files->previous);
    config_settings_deinit(&files->settings);
}

bool join_files_have_id(const struct join *join)
{
    return access(join->files.my_id, F_OK) == 0;
}

bool join_files_have_members_file(const struct join *join)
{
    return faccessat(join->files.lock_fd, CONFIG_MEMBERS_FILE, F_OK, 0) == 0;
}

bool join_files_list_members(const struct join *join)
{
    const struct config_settings *settings = &join->files.settings;
    size_t servers = 0;

    for (size_t i = 0; i < settings->count; i++) {
        servers += text_starts_with(settings->items[i].key, "server.");
    }
    return servers > 1 || join_files_have_members_file(join) ||
           config_settings_get(settings, "dynamicConfigFile") != NULL;
}

bool join_files_are_from_join(const struct join *join)
{
    const struct buf *text = &join->files.previous;

    return text->len > 0 && memmem(text->data, text->len, JOIN_HEADER,
                                   strlen(JOIN_HEADER)) != NULL;
}

bool join_files_show_sync(const struct join *join)
{
    struct buf text = {0};
    bool synchronized =
        join_files_have_members_file(join) ||
        (text_file_read_raw(join->files.config, FILE_SIZE_MAX, &text) == 0 &&
         strstr(buf_text(&text), "\ndynamicConfigFile=") != NULL);

    buf_deinit(&text);
    return synchronized;
}

static bool write_file(const char *path, const struct buf *bytes,
                       const struct stat *like)
{
    int err = replace_file(path, bytes, like);

    return err == 0 ||
           join_fail("cannot write %s: %s (--join must be able to replace "
                     "zoo.cfg and to write to the data directory)",
                     path, errno_text(err));
}

bool join_files_begin(struct join *join)
{
    struct join_files *files = &join->files;

    if (!write_file(files->backup, &files->previous, &files->like)) {
        return false;
    }
    files->unfinished = true;
    return true;
}

bool join_files_install(struct join *join)
{
    struct stat like = join->files.like;
    struct buf id = {0};
    bool written;

    if (join->has_secrets) { /* Hide password hashes from other users. */
        like.st_mode &= ~(mode_t)S_IRWXO;
        if (join->service.used) { /* The service must only read the file. */
            like.st_gid = join->service.gid;
            like.st_mode = (like.st_mode & ~(mode_t)S_IRWXG) | S_IRGRP;
        } else if (like.st_uid == geteuid() && like.st_gid == getegid()) {
            /* The group was not chosen to give the server access. */
            like.st_mode &= ~(mode_t)S_IRWXG;
        }
    }
    if (!write_file(join->files.config, &join->text, &like)) {
        return false;
    }
    buf_printf(&id, "%" PRIu64 "\n", server_number(join->line.id));
    (void)fstat(join->files.lock_fd, &like); /* to inherit the owner */
    like.st_mode = 0644;
    join_service_user_begin(join);
    written = write_file(join->files.my_id, &id, &like);
    join_service_user_end(join);
    buf_deinit(&id);
    return written;
}

void join_files_commit(struct join *join)
{
    /* If this fails, the next corrald --join finds a voter and tries again. */
    (void)unlink(join->files.backup);
}

static bool is_older(const struct stat *a, const struct stat *b)
{
    return a->st_mtim.tv_sec != b->st_mtim.tv_sec
               ? a->st_mtim.tv_sec < b->st_mtim.tv_sec
               : a->st_mtim.tv_nsec < b->st_mtim.tv_nsec;
}

/* Deletes the files zoo.cfg.bak and zoo.cfg.dynamic.* that the server has
 * written since the join began. */
static void delete_dynamic_files(const struct join_files *files)
{
    const char *slash = strrchr(files->config, '/');
    const char *name = slash != NULL ? slash + 1 : files->config;
    char *path =
        text_printf("%.*s.", (int)(name - files->config), files->config);
    DIR *dir = opendir(path);
    int fd = dir != NULL ? dirfd(dir) : -1;
    struct stat began, status;
    const struct dirent *entry;

    while (fd >= 0 && stat(files->backup, &began) == 0 &&
           /* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is not shared */
           (entry = readdir(dir)) != NULL) {
        const char *suffix = text_starts_with(entry->d_name, name)
                                 ? entry->d_name + strlen(name)
                                 : "";

        if ((strcmp(suffix, ".bak") == 0 ||
             text_starts_with(suffix, ".dynamic.")) &&
            fstatat(fd, entry->d_name, &status, 0) == 0 &&
            !is_older(&status, &began)) {
            (void)unlinkat(fd, entry->d_name, 0);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    mem_free(path);
}

static bool config_is_unchanged(const struct join_files *files)
{
    struct buf text = {0};
    bool unchanged;

    /* A missing file compares equal to the empty backup. */
    (void)text_file_read_raw(files->config, FILE_SIZE_MAX, &text);
    unchanged = slice_equal(buf_bytes(&text), buf_bytes(&files->previous));
    buf_wipe(&text);
    return unchanged;
}

bool join_files_restore(struct join *join)
{
    struct join_files *files = &join->files;

    join_service_user_begin(join);
    if (join->started) {
        (void)unlinkat(files->lock_fd, CONFIG_MEMBERS_FILE, 0);
        (void)unlinkat(files->lock_fd, CONFIG_ADDRESSES_FILE, 0);
    }
    (void)unlink(files->my_id);
    join_service_user_end(join);
    if (config_is_unchanged(files)) {
        (void)unlink(files->backup);
        return true;
    }
    delete_dynamic_files(files);
    if (rename(files->backup, files->config) != 0) {
        return join_fail("cannot restore %s from %s: %s", files->config,
                         files->backup, errno_text(errno));
    }
    if (files->previous.len == 0 && config_is_optional(join)) {
        (void)unlink(files->config);
    }
    return true;
}
