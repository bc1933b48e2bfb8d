/* The version of Apache ZooKeeper's C client whose API these headers
 * provide. */
#ifndef ZOOKEEPER_VERSION_H_
#define ZOOKEEPER_VERSION_H_

#define ZOO_VERSION "3.8.0"

#endif
