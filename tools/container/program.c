/* Runs the other programs of the image. */
#include "tools/container/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/portable.h"

enum { EXIT_NOT_FOUND = 127 };

int program_exec(const char *const *words)
{
    size_t count = 0;
    char **copies;

    while (words[count] != NULL) {
        count++;
    }
    copies = MEM_ARRAY(char *, count + 1);
    for (size_t i = 0; i < count; i++) {
        copies[i] = mem_copy_text(words[i]);
    }
    (void)execvp(copies[0], copies);
    (void)fprintf(stderr, "corral-container: cannot execute %s: %s\n", words[0],
                  errno_text(errno));
    return EXIT_NOT_FOUND;
}

bool program_succeeds(const char *const *words)
{
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        _exit(program_exec(words));
    }
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}
