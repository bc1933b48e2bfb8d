/* The system calls of the simulated file system. Each function behaves like the
 * libc function of the same name, and sets errno on failure. */
#ifndef CORRAL_TESTS_SIM_SIMFS_CALLS_H
#define CORRAL_TESTS_SIM_SIMFS_CALLS_H

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/types.h>

#include "tests/sim/simfs.h"

int simfs_call_open(struct simfs *fs, const char *path, int flags);
int simfs_call_close(struct simfs *fs, int fd);
ssize_t simfs_call_pread(struct simfs *fs, int fd, void *to, size_t len,
                         off_t offset);
ssize_t simfs_call_read(struct simfs *fs, int fd, void *to, size_t len);
ssize_t simfs_call_pwrite(struct simfs *fs, int fd, const void *from,
                          size_t len, off_t offset);
ssize_t simfs_call_write(struct simfs *fs, int fd, const void *from,
                         size_t len);
off_t simfs_call_lseek(struct simfs *fs, int fd, off_t offset, int whence);
int simfs_call_ftruncate(struct simfs *fs, int fd, off_t size);
int simfs_call_fallocate(struct simfs *fs, int fd, int mode, off_t offset,
                         off_t len);
int simfs_call_fsync(struct simfs *fs, int fd);
int simfs_call_fdatasync(struct simfs *fs, int fd);
int simfs_call_sync_file_range(struct simfs *fs, int fd, off64_t offset,
                               off64_t len, unsigned flags);
int simfs_call_posix_fadvise(struct simfs *fs, int fd, off_t offset, off_t len,
                             int advice);
int simfs_call_fcntl(struct simfs *fs, int fd, int command,
                     const struct flock *range);
int simfs_call_flock(struct simfs *fs, int fd, int operation);

int simfs_call_stat(struct simfs *fs, const char *path, struct stat *status);
int simfs_call_lstat(struct simfs *fs, const char *path, struct stat *status);
int simfs_call_fstat(struct simfs *fs, int fd, struct stat *status);
int simfs_call_fstatat(struct simfs *fs, int fd, const char *name,
                       struct stat *status, int flags);
int simfs_call_statvfs(struct simfs *fs, const char *path,
                       struct statvfs *status);
int simfs_call_access(struct simfs *fs, const char *path, int mode);
int simfs_call_lchown(struct simfs *fs, const char *path, uid_t user,
                      gid_t group);

int simfs_call_mkdir(struct simfs *fs, const char *path, mode_t mode);
char *simfs_call_mkdtemp(struct simfs *fs, char *path);
int simfs_call_link(struct simfs *fs, const char *from, const char *to);
int simfs_call_rename(struct simfs *fs, const char *from, const char *to);
int simfs_call_unlink(struct simfs *fs, const char *path);
int simfs_call_rmdir(struct simfs *fs, const char *path);

DIR *simfs_call_opendir(struct simfs *fs, const char *path);
struct dirent *simfs_call_readdir(struct simfs *fs, DIR *dir);
int simfs_call_dirfd(struct simfs *fs, DIR *dir);
int simfs_call_closedir(struct simfs *fs, DIR *dir);

#endif
