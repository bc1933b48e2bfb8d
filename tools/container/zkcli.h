/* Implements the client scripts of ZooKeeper, Kafka and Confluent by running
 * corral's emulation of ZooKeeper's shell. In each function, args ends with
 * NULL, and the result is the exit status. */
#ifndef CORRAL_TOOLS_CONTAINER_ZKCLI_H
#define CORRAL_TOOLS_CONTAINER_ZKCLI_H

/* zkCli.sh [--config DIR] [OPTION...] [COMMAND] */
int zkcli_run(const char *const *args);
/* zookeeper-shell HOST:PORT [-zk-tls-config-file FILE] [COMMAND] */
int zkcli_run_kafka_shell(const char *const *args);
/* cub zk-ready HOST:PORT SECONDS, which is Confluent's health check */
int zkcli_run_cub(const char *const *args);

#endif
