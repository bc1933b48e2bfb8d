/* Options in the size that a program was compiled with, which may be older or
 * newer than this library: see "Compatibility" in corral.h. */
#ifndef CORRAL_CLIENT_SIZED_H
#define CORRAL_CLIENT_SIZED_H

#include <stddef.h>

/* Bytes up to the end of a field: the size of a struct that ended there,
 * without padding. Of its type, as clang-tidy takes the size of an expression
 * that is a pointer for a slip. */
#define SIZED_UNTIL(type, field) \
    (offsetof(type, field) + sizeof(__typeof__(((type *)0)->field)))

/* Padding at the end could be mistaken for a field added later. */
#define SIZED_IS_FULL(type, last)                               \
    _Static_assert(sizeof(void *) != 8 ||                       \
                       SIZED_UNTIL(type, last) == sizeof(type), \
                   "the last field is another, or there is padding behind it")

/* Copies the caller's struct into the library's version of the struct, and
 * zeroes the fields that the caller's version lacks. Returns BAD_ARGUMENTS if
 * given is NULL or sets a field that the library does not know. */
int sized_copy(void *ours, size_t ours_size, const void *given, size_t size);

#endif
