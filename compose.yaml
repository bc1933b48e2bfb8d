# A three-server ensemble on one machine. To start it, run:
#
#     docker build -t corral .
#     docker compose up -d --wait
#
# Clients on this machine connect to localhost:2181,localhost:2182,localhost:2183,
# and the console is at http://localhost:8080. The servers require no
# authentication, so their ports are published on the loopback address only.
# "docker compose down" keeps the data; add --volumes to delete it.
x-server: &server
  image: corral
  pull_policy: never
  restart: unless-stopped

# These lines omit the client port (";2181"). Otherwise, Curator would replace
# its connection string with these host names, which only containers can resolve.
x-servers: &servers >-
  server.1=corral1:2888:3888
  server.2=corral2:2888:3888
  server.3=corral3:2888:3888

services:
  corral1:
    <<: *server
    environment:
      ZOO_MY_ID: 1
      ZOO_SERVERS: *servers
      # To a container, the host is another machine. This setting opens the
      # console and the HTTP API to everyone who can reach port 8080.
      ZOO_CFG_EXTRA: admin.unrestrictedApi=true
    ports: ["127.0.0.1:2181:2181", "127.0.0.1:8080:8080"]
    volumes: ["data1:/data", "log1:/datalog"]
  corral2:
    <<: *server
    environment: {ZOO_MY_ID: 2, ZOO_SERVERS: *servers}
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["data2:/data", "log2:/datalog"]
  corral3:
    <<: *server
    environment: {ZOO_MY_ID: 3, ZOO_SERVERS: *servers}
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["data3:/data", "log3:/datalog"]

volumes:
  data1:
  log1:
  data2:
  log2:
  data3:
  log3:
