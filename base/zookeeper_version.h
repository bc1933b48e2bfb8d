/* The ZooKeeper version that Corral is compatible with. */
#ifndef CORRAL_BASE_ZOOKEEPER_VERSION_H
#define CORRAL_BASE_ZOOKEEPER_VERSION_H

#define ZOOKEEPER_VERSION "3.10.0"
/* The version that Corral reports in ZooKeeper's place. ZooKeeper's number
 * comes first, because clients compare the text before the first dash. The user
 * of this macro must include config.h. */
#define ZOOKEEPER_FULL_VERSION ZOOKEEPER_VERSION "-corral-" PACKAGE_VERSION

#endif
