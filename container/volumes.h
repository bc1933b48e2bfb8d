/* What is mounted in a container, and what ZooKeeper has left there. */
#ifndef CORRAL_CONTAINER_VOLUMES_H
#define CORRAL_CONTAINER_VOLUMES_H

#include "container/settings.h"

/* The image in whose directories somebody has mounted volumes, and the one in
 * whose directories ZooKeeper has left data. IMAGE_NONE: none, or several. */
enum image volumes_mounted_for(void);
enum image volumes_filled_by(void);
/* Gives a directory of any volume that has ZooKeeper's data. NULL: none has. */
char *volumes_find_data(void);
bool volumes_have_data(const char *dir);

#endif
