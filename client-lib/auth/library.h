/* Loads an optional shared library at run time, so that only programs that use
 * it depend on it. */
#ifndef CORRAL_CLIENT_LIBRARY_H
#define CORRAL_CLIENT_LIBRARY_H

#include <config.h>
#include <stdbool.h>
#include <stddef.h>

struct library_function {
    const char *name;
    void *pointer;        /* address of the function pointer to set */
    void (*linked)(void); /* LIBRARY_LINKED(function) */
};

/* A static program cannot load libraries, so it is configured with
 * --with-sasl=linked. Other builds must not refer to the functions. */
#ifdef SASL_LINKED
#define LIBRARY_LINKED(function) ((void (*)(void))(function))
#else
#define LIBRARY_LINKED(function) NULL
#endif

/* Loads a library and resolves the given functions. Returns false if the
 * library or any function is missing. The library is never unloaded. */
bool library_load(const char *file, const struct library_function *functions,
                  size_t count);

#endif
