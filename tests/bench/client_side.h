/* One client library under load: side_corral.c on libcorral, side_apache.c on
 * Apache's zookeeper.h. client_load.c drives either. One connection. */
#ifndef BENCH_CLIENT_SIDE_H
#define BENCH_CLIENT_SIDE_H

#include <stdbool.h>
#include <stddef.h>

extern const char *const side_name;

/* Waits until connected, 20 s at most. outstanding: as many will be asked
 * before the first is answered. */
bool side_open(const char *hosts, size_t outstanding);
void side_close(void);

/* Waits. An existing node is fine. */
bool side_create(const char *path, const void *data, size_t len);

/* Asynchronous; load_done() is called on the library's thread. False: it was
 * not taken, and will not be called. */
bool side_get(const char *path);
bool side_set(const char *path, const void *data, size_t len);

/* client_load.c's. len: of the data that a get gave. */
void load_done(int code, size_t len);

#endif
