# A three-server ensemble on one machine. To start it, run:
#
#     docker build -t corral .
#     docker compose up -d --wait
#
# Clients on this machine connect to localhost:2181,localhost:2182,localhost:2183,
# and the console is at http://localhost:8080. Clients need no authentication,
# so the ports are published on the loopback address only.
# "docker compose down" keeps the data; add --volumes to delete it.
x-server: &server
  image: corral
  pull_policy: never
  restart: unless-stopped
  # The first server to start generates the secret with which the servers
  # authenticate each other. A new server always requires the secret. A server
  # whose data predates the secret requires it once all other servers have it.
  entrypoint:
    - sh
    - -ec
    - |
      if [ ! -e /secret/quorum.secret ]; then
        new=$$(mktemp /secret/new.XXXXXX)
        head -c 32 /dev/urandom | base64 >"$$new"
        chown 1000:1000 "$$new"
        sync "$$new"
        ln "$$new" /secret/quorum.secret 2>/dev/null || true
        rm "$$new"
      fi
      [ -e /data/myid ] || touch "/secret/required.$$ZOO_MY_ID"
      keys=quorumSecretFile=/secret/quorum.secret
      [ -e "/secret/required.$$ZOO_MY_ID" ] ||
        keys="$$keys quorumSecretRequired=false quorumSecretAutoRequire=true"
      export ZOO_CFG_EXTRA="$$keys $${ZOO_CFG_EXTRA-}"
      exec /docker-entrypoint.sh "$$@"
    - entrypoint
  command: [zkServer.sh, start-foreground]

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
    volumes: ["data1:/data", "log1:/datalog", "secret:/secret"]
  corral2:
    <<: *server
    environment: {ZOO_MY_ID: 2, ZOO_SERVERS: *servers}
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["data2:/data", "log2:/datalog", "secret:/secret"]
  corral3:
    <<: *server
    environment: {ZOO_MY_ID: 3, ZOO_SERVERS: *servers}
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["data3:/data", "log3:/datalog", "secret:/secret"]

volumes:
  data1:
  log1:
  data2:
  log2:
  data3:
  log3:
  secret:
