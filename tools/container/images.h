/* What the variables of each of ZooKeeper's images mean. */
#ifndef CORRAL_TOOLS_CONTAINER_IMAGES_H
#define CORRAL_TOOLS_CONTAINER_IMAGES_H

struct settings;

void official_take(struct settings *settings);
void bitnami_take(struct settings *settings);
void confluent_take(struct settings *settings);

#endif
