# Three nodes and HAProxy on one machine: `docker compose up -d` or `podman-compose up -d`.
# docs/containers.md says more.

x-node: &node
  image: pgbaton:pg${PG_MAJOR:-15}
  pull_policy: never
  command: [with-passwords, pgbaton, /etc/pgbaton]
  restart: unless-stopped
  stop_grace_period: 420s # for the checkpoint before a handover, as in the unit for systemd
  shm_size: 256m # for parallel queries
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  healthcheck: # the node is the primary, or streams from it
    test: curl -fsS -m4 http://127.0.0.1:8008/readiness
    interval: 5s
    timeout: 5s
    start_period: 60s

services:
  n1:
    <<: *node
    build: # for all three nodes
      context: .
      dockerfile: Containerfile
      target: node
      args:
        BASE: ${BASE:-debian:12}
        PG_MAJOR: ${PG_MAJOR:-15}
    hostname: n1
    environment:
      PGBATON_NAME: n1
      PGBATON_RAFT_SELF_ADDR: n1:2222
      PGBATON_RAFT_PARTNER_ADDRS: n2:2222,n3:2222
      PGBATON_RESTAPI_CONNECT_ADDRESS: n1:8008
      PGBATON_POSTGRESQL_CONNECT_ADDRESS: n1:5432
    volumes: ["n1:/var/lib/postgresql", "passwords:/passwords"]
    ports: ["127.0.0.1:8001:8008"]

  n2:
    <<: *node
    hostname: n2
    environment:
      PGBATON_NAME: n2
      PGBATON_RAFT_SELF_ADDR: n2:2222
      PGBATON_RAFT_PARTNER_ADDRS: n1:2222,n3:2222
      PGBATON_RESTAPI_CONNECT_ADDRESS: n2:8008
      PGBATON_POSTGRESQL_CONNECT_ADDRESS: n2:5432
    volumes: ["n2:/var/lib/postgresql", "passwords:/passwords"]
    ports: ["127.0.0.1:8002:8008"]

  n3:
    <<: *node
    hostname: n3
    environment:
      PGBATON_NAME: n3
      PGBATON_RAFT_SELF_ADDR: n3:2222
      PGBATON_RAFT_PARTNER_ADDRS: n1:2222,n2:2222
      PGBATON_RESTAPI_CONNECT_ADDRESS: n3:8008
      PGBATON_POSTGRESQL_CONNECT_ADDRESS: n3:5432
    volumes: ["n3:/var/lib/postgresql", "passwords:/passwords"]
    ports: ["127.0.0.1:8003:8008"]

  haproxy:
    image: pgbaton-haproxy
    pull_policy: never
    build:
      context: .
      dockerfile: Containerfile
      target: proxy
      args:
        BASE: ${BASE:-debian:12}
    restart: unless-stopped
    cap_drop: [ALL]
    security_opt: [no-new-privileges]
    ports:
      - 127.0.0.1:${PRIMARY_PORT:-5000}:5000
      - 127.0.0.1:${REPLICA_PORT:-5001}:5001

volumes:
  n1:
  n2:
  n3:
  passwords:
