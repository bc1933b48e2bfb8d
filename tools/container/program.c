/* Runs other programs. */
#include "tools/container/program.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/portable.h"

enum { EXIT_NOT_FOUND = 127 };

static const char *preferred_dir;

void program_prefer_directory(const char *dir)
{
    preferred_dir = dir;
}

char *program_find(const char *name)
{
    if (preferred_dir != NULL) {
        char *path = text_printf("%s/%s", preferred_dir, name);

        if (access(path, X_OK) == 0) {
            return path;
        }
        mem_free(path);
    }
    return mem_copy_text(name);
}

int program_exec(const char *const *words)
{
    size_t count = 0;
    char **copies;

    while (words[count] != NULL) {
        count++;
    }
    copies = MEM_ARRAY(char *, count + 1);
    copies[0] = program_find(words[0]);
    for (size_t i = 1; i < count; i++) {
        copies[i] = mem_copy_text(words[i]);
    }
    (void)fflush(stdout);
    (void)execvp(copies[0], copies);
    (void)fprintf(stderr, "corral-container: cannot execute %s: %s\n", words[0],
                  errno_text(errno));
    return EXIT_NOT_FOUND;
}

bool program_succeeds(const char *const *words, struct buf *output)
{
    char bytes[4096];
    int fds[2], status;
    ssize_t len;
    pid_t pid;

    if (pipe2(fds, O_CLOEXEC) != 0) {
        return false;
    }
    (void)fflush(stdout);
    pid = fork();
    if (pid == 0) {
        (void)dup2(fds[1], STDOUT_FILENO);
        _exit(program_exec(words));
    }
    (void)close(fds[1]);
    while ((len = read(fds[0], bytes, sizeof(bytes))) > 0) {
        buf_append(output, slice_make(bytes, (size_t)len));
    }
    (void)close(fds[0]);
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}
