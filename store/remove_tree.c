/* Deletes a directory tree with a depth-first traversal. */
#include "store/remove_tree.h"

#include <ftw.h>
#include <stdio.h>

static int remove_entry(const char *path, const struct stat *stat, int type,
                        struct FTW *position)
{
    (void)stat;
    (void)type;
    (void)position;
    (void)remove(path); /* Errors are ignored, as remove_tree.h explains. */
    return 0;
}

void remove_tree(const char *path)
{
    enum { DESCRIPTORS = 8 };

    /* NOLINTNEXTLINE(concurrency-mt-unsafe): see the header */
    (void)nftw(path, remove_entry, DESCRIPTORS, FTW_DEPTH | FTW_PHYS);
}
