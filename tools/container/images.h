/* Translators for the environment variables of each supported ZooKeeper image.
 * Each function reads its image's variables and adds the corresponding zoo.cfg
 * settings. */
#ifndef CORRAL_TOOLS_CONTAINER_IMAGES_H
#define CORRAL_TOOLS_CONTAINER_IMAGES_H

struct settings;

void official_apply_variables(struct settings *settings);
void bitnami_apply_variables(struct settings *settings);
void confluent_apply_variables(struct settings *settings);

#endif
