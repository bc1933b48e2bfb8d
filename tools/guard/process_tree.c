/* Reads the relationships and signal dispositions of processes from /proc. */
#include "tools/guard/process_tree.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text_file.h"

#define FILE_SIZE_MAX ((size_t)1024 * 1024)

enum { PATH_SIZE = 64 };

void pid_list_add(struct pid_list *list, pid_t pid)
{
    list->pids = mem_grow(list->pids, &list->capacity, list->count + 1,
                          sizeof(*list->pids));
    list->pids[list->count++] = pid;
}

bool pid_list_contains(const struct pid_list *list, pid_t pid)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->pids[i] == pid) {
            return true;
        }
    }
    return false;
}

void pid_list_deinit(struct pid_list *list)
{
    mem_free(list->pids);
    *list = (struct pid_list){0};
}

/* Returns false if /proc is missing or shows the process IDs of another PID
 * namespace, which would name unrelated processes here. */
static bool is_proc_usable(void)
{
    char self[16] = "";

    return readlink("/proc/self", self, sizeof(self) - 1) > 0 &&
           strtol(self, NULL, 10) == getpid();
}

/* Returns the text of /proc/PID/NAME, which is stored in buffer, or an empty
 * string if the file cannot be read. */
static const char *read_proc_file(pid_t pid, const char *name,
                                  struct buf *buffer)
{
    char path[2 * PATH_SIZE];

    (void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    return is_proc_usable() &&
                   text_file_read_raw(path, FILE_SIZE_MAX, buffer) == 0
               ? buf_text(buffer)
               : "";
}

/* Returns the number after a label in /proc/PID/status, or 0. */
static unsigned long long read_status(pid_t pid, const char *label, int base)
{
    struct buf buffer = {0};
    const char *at = strstr(read_proc_file(pid, "status", &buffer), label);
    unsigned long long value =
        at == NULL ? 0 : strtoull(at + strlen(label), NULL, base);

    buf_deinit(&buffer);
    return value;
}

static void list_thread_children(pid_t parent, long thread,
                                 struct pid_list *list)
{
    struct buf buffer = {0};
    char name[PATH_SIZE], *end;
    pid_t pid;

    (void)snprintf(name, sizeof(name), "task/%ld/children", thread);
    for (const char *at = read_proc_file(parent, name, &buffer);
         (pid = (pid_t)strtol(at, &end, 10)) > 0; at = end) {
        pid_list_add(list, pid);
    }
    buf_deinit(&buffer);
}

void process_list_children(pid_t parent, struct pid_list *list)
{
    char path[PATH_SIZE];
    const struct dirent *entry;
    DIR *threads;

    (void)snprintf(path, sizeof(path), "/proc/%d/task", (int)parent);
    threads = opendir(path);
    if (threads == NULL) {
        return;
    }
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread reads this dir */
    while ((entry = readdir(threads)) != NULL) {
        if (entry->d_name[0] != '.') {
            list_thread_children(parent, strtol(entry->d_name, NULL, 10), list);
        }
    }
    (void)closedir(threads);
}

void process_list_group_subtree(pid_t root, struct pid_list *list)
{
    pid_t group = getpgid(root);
    size_t next = list->count;

    pid_list_add(list, root);
    for (; next < list->count; next++) {
        struct pid_list children = {0};

        process_list_children(list->pids[next], &children);
        for (size_t i = 0; i < children.count; i++) {
            if (getpgid(children.pids[i]) == group) {
                pid_list_add(list, children.pids[i]);
            }
        }
        pid_list_deinit(&children);
    }
}

bool process_is_descendant(pid_t pid)
{
    while (pid > 1) {
        pid = (pid_t)read_status(pid, "\nPPid:", 10);
        if (pid == getpid()) {
            return true;
        }
    }
    return false;
}

bool process_ignores_signal(pid_t pid, int number)
{
    return (read_status(pid, "\nSigIgn:", 16) >> (number - 1) & 1) != 0;
}

bool process_has_name(pid_t pid, const char *name)
{
    struct buf buffer = {0};
    bool matches = slice_equal_text(text_trim_newlines(slice_from_text(
                                        read_proc_file(pid, "comm", &buffer))),
                                    name);

    buf_deinit(&buffer);
    return matches;
}
