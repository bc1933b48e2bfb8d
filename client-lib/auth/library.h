/* Loads an optional shared library at run time, so that only programs that use
 * it depend on it. */
#ifndef CORRAL_CLIENT_LIBRARY_H
#define CORRAL_CLIENT_LIBRARY_H

#include <stdbool.h>
#include <stddef.h>

struct library_function {
    const char *name;
    void *pointer; /* address of the function pointer to set */
};

/* Loads a library and resolves the given functions. Returns false if the
 * library or any function is missing. The library is never unloaded. */
bool library_load(const char *file, const struct library_function *functions,
                  size_t count);

#endif
