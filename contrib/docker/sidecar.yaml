# Runs "corral proxy" as a sidecar, so that an application stays connected while
# the servers restart. To add this example to the ensemble in compose.yaml, run:
#
#     docker compose -f compose.yaml -f contrib/docker/sidecar.yaml up -d --wait
services:
  proxy:
    image: corral
    entrypoint: [corral, proxy, --metrics, "9141"]
    environment:
      CORRAL_SERVERS: corral1:2181,corral2:2181,corral3:2181
    user: "1000"
    read_only: true
    restart: unless-stopped
    healthcheck:
      test: [CMD, curl, --fail, --silent, "http://127.0.0.1:9141/health"]

  # Replace this service with your application. The application shares the
  # proxy's network, and uses 127.0.0.1:2181 as its ZooKeeper address.
  app:
    image: corral
    network_mode: service:proxy
    entrypoint: [corral, --servers, "127.0.0.1:2181", member, join, /apps, app]
    restart: unless-stopped
    healthcheck:
      test: [CMD, corral, --servers, "127.0.0.1:2181", exists, /apps/app]
