/* Loads a library that only some programs need, when they need it. */
#ifndef CORRAL_CLIENT_LIBRARY_H
#define CORRAL_CLIENT_LIBRARY_H

#include <stdbool.h>
#include <stddef.h>

struct library_function {
    const char *name;
    void *pointer; /* to the function pointer to set */
};

/* False: the library, or one of its functions, is not there. It stays loaded.
 */
bool library_load(const char *file, const struct library_function *functions,
                  size_t count);

#endif
