/* A variant of corral_make_path() for the recipes. */
#ifndef CORRAL_CLIENT_MAKE_PATH_H
#define CORRAL_CLIENT_MAKE_PATH_H

#include <corral/corral.h>

/* Creates the znodes below the chroot with the given kind, and falls back to
 * persistent znodes if the server does not support that kind. Does not create
 * the ancestors of the chroot. */
int make_path_within_chroot(struct corral *client, const char *path,
                            enum corral_kind kind, corral_done_fn *done,
                            void *arg);

#endif
