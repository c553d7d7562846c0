# An evaluation cluster on one machine: PostgreSQL, two silos and one gateway. To drive replicas, see standalone/compose.yaml.
# In this directory, create the secrets once:
#   token=$(openssl rand -hex 32)
#   echo "POSTGRES_PASSWORD=$(openssl rand -hex 16)" > .env
#   echo "CLUSTER_SECRET=$(openssl rand -hex 32)" >> .env
#   echo "OPSYNC_TOKEN=$token" >> .env
#   echo "OPERATOR_HASH=$(printf %s "$token" | sha256sum | cut -c 1-64)" >> .env
#   echo "L1_RPC_URL=..." >> .env    # a Sepolia execution client that you trust, from which OpSync reads the block signer
# Then:
#   docker compose up --build --wait
#   docker compose exec gateway opsync status
x-opsync: &opsync
  image: opsync:0.9.0
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 30s
  tmpfs: ["/tmp:size=64m,mode=1777"]
  environment: &environment
    L1_RPC_URL: ${L1_RPC_URL:?Set L1_RPC_URL, as described at the top of compose.yaml}
    # The database has no TLS, and is reachable only on the Compose network.
    OPSYNC_POSTGRES: "Host=postgres;SSL Mode=Disable;Database=opsync;Username=opsync;Password=${POSTGRES_PASSWORD:?Choose a password for the database}"
    OPSYNC_CLUSTER_SECRET: ${CLUSTER_SECRET:?Create the cluster secret, as described at the top of compose.yaml}
    OPSYNC_CLUSTER_PREVIOUS_SECRET: ${CLUSTER_PREVIOUS_SECRET:-}

x-silo: &silo
  <<: *opsync
  command: [silo, --config, /etc/opsync/opsync.json]
  depends_on:
    migrate: { condition: service_completed_successfully }
  mem_limit: 1g

services:
  postgres:
    image: postgres:17.12-bookworm
    restart: unless-stopped
    environment:
      POSTGRES_USER: opsync
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?Choose a password for the database}
    healthcheck:
      test: [CMD, pg_isready, --username, opsync]
      interval: 2s
      retries: 60
    volumes:
      - { type: volume, source: postgres, target: /var/lib/postgresql/data }

  # Builds the image that all OpSync services use.
  migrate:
    <<: *opsync
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    restart: on-failure
    command: [migrate]
    depends_on:
      postgres: { condition: service_healthy }

  # A silo stores its key in its volume and everything else in the database.
  silo-1:
    <<: *silo
    environment:
      <<: *environment
      OPSYNC_CLUSTER_SILO_NAME: silo-1
    ports: ["9223:9223", "9223:9223/udp", "9224:9224/udp"]
    volumes:
      - { type: bind, source: ./compose, target: /etc/opsync, read_only: true }
      - { type: volume, source: silo-1, target: /var/lib/opsync }

  # Discovery advertises the container's ports, so the published ports must be the same.
  silo-2:
    <<: *silo
    environment:
      <<: *environment
      OPSYNC_CLUSTER_SILO_NAME: silo-2
      OPSYNC_P2P_LISTEN: /ip4/0.0.0.0/tcp/9225
    ports: ["9225:9225", "9225:9225/udp", "9226:9226/udp"]
    volumes:
      - { type: bind, source: ./compose, target: /etc/opsync, read_only: true }
      - { type: volume, source: silo-2, target: /var/lib/opsync }

  gateway:
    <<: *opsync
    command: [gateway, --config, /etc/opsync/opsync.json]
    depends_on: [silo-1, silo-2]
    mem_limit: 768m
    environment:
      <<: *environment
      OPSYNC_HTTP_TOKENS_0_HASH: ${OPERATOR_HASH:?Create a token, as described at the top of compose.yaml}
      # Used by commands run in this container, not by the gateway.
      OPSYNC_TOKEN: ${OPSYNC_TOKEN:-}
    ports: ["127.0.0.1:8645:8645"]
    volumes:
      - { type: bind, source: ./compose, target: /etc/opsync, read_only: true }

volumes:
  postgres:
  silo-1:
  silo-2:
