/* Inspects the process tree through /proc. If /proc is missing or belongs to
 * another PID namespace, these functions find no processes. */
#ifndef CORRAL_TOOLS_GUARD_PROCESS_TREE_H
#define CORRAL_TOOLS_GUARD_PROCESS_TREE_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* A list of process IDs. A zeroed list is empty. */
struct pid_list {
    pid_t *pids;
    size_t count, capacity;
};

void pid_list_add(struct pid_list *list, pid_t pid);
bool pid_list_contains(const struct pid_list *list, pid_t pid);
/* Frees the list's memory and leaves it empty. */
void pid_list_deinit(struct pid_list *list);

/* Appends the children of parent to the list. */
void process_list_children(pid_t parent, struct pid_list *list);
/* Appends root and all descendants of root that are in the same process
 * group. */
void process_list_group_subtree(pid_t root, struct pid_list *list);
/* Returns true if pid is a descendant of the calling process. */
bool process_is_descendant(pid_t pid);
bool process_ignores_signal(pid_t pid, int number);
/* Returns true if ps shows this name for the process. */
bool process_has_name(pid_t pid, const char *name);

#endif
