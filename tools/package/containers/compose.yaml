# Three secured nodes on one machine. docs/operate/containers.md tells how to make the secret.
name: parley

x-node: &node
  image: parley
  pull_policy: never  # it is built from the Containerfile
  environment: &environment
    PARLEYD_SEED: n1,n2,n3
    PARLEYD_SECRET_FILE: /run/secrets/parley.secret
    PARLEYD_TLS_NAME: parley
    PARLEYD_REDIS_PORT: "7403"
    # The nodes in each container. For "auto" set `cpus` and `mem_limit`, or each takes the host.
    PARLEYD_NODES: "1"
    # For `docker compose exec n1 parley ...`.
    PARLEY_SECRET_FILE: /run/secrets/parley.secret
  secrets: [parley.secret]
  networks:
    default:
      aliases: [parley]
  healthcheck:
    test: [CMD, curl, -fsS, --noproxy, "*", "http://127.0.0.1:7402/readyz"]
    interval: 5s
    timeout: 3s
    start_period: 2m
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  n1:
    <<: *node
    environment: {<<: *environment, PARLEYD_NAME: n1, PARLEYD_RACK: r1}
    volumes: ["n1:/var/lib/parley"]
  n2:
    <<: *node
    environment: {<<: *environment, PARLEYD_NAME: n2, PARLEYD_RACK: r2}
    volumes: ["n2:/var/lib/parley"]
  n3:
    <<: *node
    environment: {<<: *environment, PARLEYD_NAME: n3, PARLEYD_RACK: r3}
    volumes: ["n3:/var/lib/parley"]

volumes:
  n1: {}
  n2: {}
  n3: {}

secrets:
  # It is mounted with the owner and mode that it has here, and user 7400 has to read it.
  parley.secret:
    file: ./secrets/parley.secret
