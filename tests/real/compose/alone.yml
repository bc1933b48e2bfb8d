# One server of each kind that people have.
services:
  plain:
    image: zookeeper
  hardened:
    image: zookeeper:3.9
    user: "4711:4711"
    read_only: true
    cap_drop: [ALL]
    tmpfs: [/tmp]
    environment:
      - ZOO_ADMINSERVER_ENABLED=false
  users:
    image: bitnami/zookeeper
    environment:
      - ZOO_ENABLE_AUTH=yes
      - ZOO_SERVER_USERS=bob
      - ZOO_SERVER_PASSWORDS=secret
      - ZOO_CLIENT_USER=bob
      - ZOO_CLIENT_PASSWORD=secret
  kafkas:
    image: confluentinc/cp-zookeeper
    environment:
      ZOOKEEPER_CLIENT_PORT: 2181
    healthcheck:
      test: ["CMD-SHELL", "cub zk-ready localhost:2181 30"]
  mixed:
    image: zookeeper:3.5
    environment:
      ZOOKEEPER_CLIENT_PORT: 2181
      ZOOKEEPER_TICK_TIME: 2000
    volumes: ["mixed:/data"]
  leftovers:
    image: bitnami/zookeeper
    environment:
      ALLOW_ANONYMOUS_LOGIN: "yes"
      ZOOKEEPER_CLIENT_PORT: 2181
      ZOO_MY_ID: 1
    volumes: ["leftovers:/bitnami/zookeeper"]
