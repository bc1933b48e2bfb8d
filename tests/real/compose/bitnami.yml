# As people write it for Bitnami's image.
services:
  zookeeper1:
    image: bitnami/zookeeper:3.9
    environment: &common
      ALLOW_ANONYMOUS_LOGIN: "yes"
      ZOO_SERVER_ID: 1
      ZOO_SERVERS: zookeeper1:2888:3888::1,zookeeper2:2888:3888::2,zookeeper3:2888:3888::3
      ZOO_4LW_COMMANDS_WHITELIST: srvr,mntr,ruok
      ZOO_ENABLE_QUORUM_AUTH: "yes"
      ZOO_QUORUM_LEARNER_USER: learner
      ZOO_QUORUM_LEARNER_PASSWORD: learnpass
      ZOO_QUORUM_SERVER_USERS: learner
      ZOO_QUORUM_SERVER_PASSWORDS: learnpass
    volumes: ["one:/bitnami/zookeeper"]
    healthcheck:
      test: ["CMD", "/opt/bitnami/scripts/zookeeper/healthcheck.sh"]
  zookeeper2:
    image: bitnami/zookeeper:3.9
    environment: {<<: *common, ZOO_SERVER_ID: 2}
    volumes: ["two:/bitnami/zookeeper"]
    healthcheck:
      test: ["CMD-SHELL", "nc -z localhost 2181"]
  zookeeper3:
    image: bitnami/zookeeper:3.9
    environment: {<<: *common, ZOO_SERVER_ID: 3}
    volumes: ["three:/bitnami"]
    healthcheck:
      test: ["CMD", "/opt/bitnami/zookeeper/bin/zkServer.sh", "status"]
