# As people write it for the official image.
services:
  zoo1:
    image: zookeeper:3.9
    restart: always
    hostname: zoo1
    ports: ["2181:2181"]
    environment:
      ZOO_MY_ID: 1
      ZOO_SERVERS: server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181
      ZOO_4LW_COMMANDS_WHITELIST: "*"
      JVMFLAGS: -Xmx512m
    volumes: ["data1:/data", "log1:/datalog"]
    healthcheck:
      test: ["CMD", "/apache-zookeeper-3.9.3-bin/bin/zkServer.sh", "status"]
  zoo2:
    image: zookeeper:3.9
    restart: always
    hostname: zoo2
    environment:
      ZOO_MY_ID: 2
      ZOO_SERVERS: server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181
      ZOO_4LW_COMMANDS_WHITELIST: "*"
    volumes: ["data2:/data", "log2:/datalog"]
    healthcheck:
      test: ["CMD-SHELL", "echo ruok | nc -w 2 localhost 2181 | grep imok || exit 1"]
  zoo3:
    image: zookeeper:3.9
    restart: always
    hostname: zoo3
    environment:
      ZOO_MY_ID: 3
      ZOO_SERVERS: server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181
      ZOO_4LW_COMMANDS_WHITELIST: "*"
    volumes: ["data3:/data", "log3:/datalog"]
    healthcheck:
      test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/localhost/2181 && echo ruok >&3 && grep -q imok <&3"]
