# As people write it for Confluent's image.
services:
  zk-1:
    image: confluentinc/cp-zookeeper:7.9.0
    environment:
      ZOOKEEPER_SERVER_ID: 1
      ZOOKEEPER_CLIENT_PORT: 22181
      ZOOKEEPER_TICK_TIME: 2000
      ZOOKEEPER_SERVERS: zk-1:2888:3888;zk-2:2888:3888;zk-3:2888:3888
      KAFKA_OPTS: -Dzookeeper.4lw.commands.whitelist=*
    volumes: ["data1:/var/lib/zookeeper/data", "log1:/var/lib/zookeeper/log"]
    healthcheck:
      test: ["CMD-SHELL", "echo srvr | nc localhost 22181 || exit 1"]
  zk-2:
    image: confluentinc/cp-zookeeper:7.9.0
    environment:
      ZOOKEEPER_SERVER_ID: 2
      ZOOKEEPER_CLIENT_PORT: 22181
      ZOOKEEPER_TICK_TIME: 2000
      ZOOKEEPER_SERVERS: zk-1:2888:3888;zk-2:2888:3888;zk-3:2888:3888
    volumes: ["data2:/var/lib/zookeeper/data", "log2:/var/lib/zookeeper/log"]
    healthcheck:
      test: nc -z localhost 22181 || exit -1
  zk-3:
    image: confluentinc/cp-zookeeper:7.9.0
    environment:
      ZOOKEEPER_SERVER_ID: 3
      ZOOKEEPER_CLIENT_PORT: 22181
      ZOOKEEPER_TICK_TIME: 2000
      ZOOKEEPER_SERVERS: zk-1:2888:3888;zk-2:2888:3888;zk-3:2888:3888
    volumes: ["data3:/var/lib/zookeeper/data", "log3:/var/lib/zookeeper/log"]
