/* Delays the initialization of libgit2. Criterion initializes libgit2 in every
 * test process, and libgit2 then reads all of the machine's certificates. This
 * takes half of the time of a short test, or 25 ms under AddressSanitizer.
 * Criterion needs libgit2 only to show the difference between two long values,
 * so these functions override libgit2's own and initialize it at that point. */
#include <dlfcn.h>
#include <stdlib.h>

int git_libgit2_init(void);
int git_libgit2_shutdown(void);
int git_diff_buffers(const void *old, size_t old_size, const char *old_path,
                     const void *new, size_t new_size, const char *new_path,
                     const void *options, void *file, void *binary, void *hunk,
                     void *line, void *user);

int git_libgit2_init(void)
{
    return 1;
}

int git_libgit2_shutdown(void)
{
    return 0;
}

int git_diff_buffers(const void *old, size_t old_size, const char *old_path,
                     const void *new, size_t new_size, const char *new_path,
                     const void *options, void *file, void *binary, void *hunk,
                     void *line, void *user)
{
    int (*init)(void) = (int (*)(void))dlsym(RTLD_NEXT, "git_libgit2_init");
    int (*diff)(const void *, size_t, const char *, const void *, size_t,
                const char *, const void *, void *, void *, void *, void *,
                void *) =
        (int (*)(const void *, size_t, const char *, const void *, size_t,
                 const char *, const void *, void *, void *, void *, void *,
                 void *))dlsym(RTLD_NEXT, "git_diff_buffers");

    if (!init || !diff || init() < 0)
        return -1;
    return diff(old, old_size, old_path, new, new_size, new_path, options, file,
                binary, hunk, line, user);
}
