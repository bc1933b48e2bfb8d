#ifndef CORRAL_BASE_ARRAY_SIZE_H
#define CORRAL_BASE_ARRAY_SIZE_H

/* The number of elements in an array. The argument must not be a pointer. */
#define ARRAY_SIZE(array) (sizeof(array) / sizeof((array)[0]))

#endif
