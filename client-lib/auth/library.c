/* Loads optional shared libraries with dlopen(). */
#include "client-lib/auth/library.h"

#include <dlfcn.h>
#include <string.h>

bool library_load(const char *file, const struct library_function *functions,
                  size_t count)
{
#ifdef SASL_LINKED
    (void)file;
    for (size_t i = 0; i < count; i++) {
        memcpy(functions[i].pointer, &functions[i].linked,
               sizeof(functions[i].linked));
    }
    return true;
#else
    void *handle = dlopen(file, RTLD_NOW | RTLD_LOCAL);

    for (size_t i = 0; handle != NULL && i < count; i++) {
        void *found = dlsym(handle, functions[i].name);

        if (found == NULL) {
            return false;
        }
        memcpy(functions[i].pointer, &found, sizeof(found));
    }
    return handle != NULL;
#endif
}
