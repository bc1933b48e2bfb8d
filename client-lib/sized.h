/* Supports option structs whose size differs between the application and the
 * library, because the application was compiled against an older or newer
 * release. See "Compatibility" in corral.h. */
#ifndef CORRAL_CLIENT_SIZED_H
#define CORRAL_CLIENT_SIZED_H

#include <stddef.h>

/* The size that a struct would have if it ended after field, without padding.
 * The macro applies sizeof to the field's type, because clang-tidy reports
 * sizeof on a pointer expression as a likely mistake. */
#define SIZED_UNTIL(type, field) \
    (offsetof(type, field) + sizeof(__typeof__(((type *)0)->field)))

/* Asserts that a struct has no padding after its last field, because padding
 * could be mistaken for a field added in a later release. */
#define SIZED_ASSERT_NO_PADDING(type, last)                             \
    _Static_assert(                                                     \
        sizeof(void *) != 8 || SIZED_UNTIL(type, last) == sizeof(type), \
        "the named field must be the last one, with no padding after it")

/* Copies the caller's struct into the library's version of the struct, and
 * zeroes the fields that the caller's version lacks. Returns BAD_ARGUMENTS if
 * given is NULL or sets a field that the library does not know. */
int sized_copy(void *ours, size_t ours_size, const void *given, size_t size);

#endif
