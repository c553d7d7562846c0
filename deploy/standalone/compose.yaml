# One OpSync, one op-node with its op-reth as the trusted source, and two op-reth replicas with a sidecar instead of an op-node.
# In this directory, create the secrets and settings once:
#   openssl rand -hex 32 > jwt.hex && chmod 644 jwt.hex    # OpSync reads it as user 1654
#   token=$(openssl rand -hex 32)
#   echo "OPSYNC_TOKEN=$token" > .env
#   echo "OPERATOR_HASH=$(printf %s "$token" | sha256sum | cut -c 1-64)" >> .env
#   echo "L1_RPC_URL=..." >> .env       # a Sepolia execution client that you trust
#   echo "L1_BEACON_URL=..." >> .env    # a Sepolia beacon node
#   echo "OP_RETH_IMAGE=..." >> .env    # the official images, as named in the release notes:
#   echo "OP_NODE_IMAGE=..." >> .env    # op-reth v2.10.0 and op-node v1.21.0, or later
# Restore an op-reth snapshot into the three clients' volumes, as docs/guide/install.md describes. Plan for 2 TB of disk. Then:
#   docker compose up --build --detach
#   docker compose exec opsync opsync status --watch
# For another chain, change it in the two places below and in config/opsync.json. A chain with interop, such as OP Sepolia or
# OP Mainnet, needs an op-supernode as its source.
name: opsync-standalone

# To forward transactions to the sequencer, add --rollup.sequencer=URL.
x-op-reth: &op-reth
  image: ${OP_RETH_IMAGE:?Set OP_RETH_IMAGE, as described at the top of compose.yaml}
  restart: unless-stopped
  # op-reth persists its in-memory blocks on shutdown.
  stop_grace_period: 5m
  secrets: [jwt]
  command:
    - node
    - --chain=ink-sepolia
    - --datadir=/data
    - --authrpc.addr=0.0.0.0
    - --authrpc.port=8551
    - --authrpc.jwtsecret=/run/secrets/jwt
    - --http
    - --http.addr=0.0.0.0
    - --http.port=8545
    - --http.api=eth,net,web3
    - --rollup.disable-tx-pool-gossip

# Serves /readyz on port 8647, and op-node's status RPC and metrics on its usual ports. See docs/guide/sole-driver.md.
x-sidecar: &sidecar
  image: opsync:0.9.0
  # The service "opsync" builds the image.
  pull_policy: never
  depends_on: [opsync]
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 192m
  # The image's check applies to "opsync up".
  healthcheck: { disable: true }
  environment:
    OPSYNC_GATEWAY: http://opsync:8645
    # A read token is enough. To use one, add it to config/opsync.json, and to .env as SIDECAR_TOKEN.
    OPSYNC_TOKEN: ${SIDECAR_TOKEN:-${OPSYNC_TOKEN:-}}
    STATE_DIRECTORY: /var/lib/opsync
  # Keeps a drain if a sidecar restarts while OpSync is down. Each sidecar has its own file.
  volumes:
    - { type: volume, source: sidecars, target: /var/lib/opsync }

services:
  opsync:
    image: opsync:0.9.0
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
    command: [up, --config, /etc/opsync/opsync.json]
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 30s
    tmpfs: ["/tmp:size=64m,mode=1777"]
    mem_limit: 1g
    secrets: [jwt]
    environment:
      OPSYNC_CHAINS_0_L1: ${L1_RPC_URL:?Set L1_RPC_URL, as described at the top of compose.yaml}
      OPSYNC_HTTP_TOKENS_0_HASH: ${OPERATOR_HASH:?Create a token, as described at the top of compose.yaml}
      # Used by commands run in this container, not by the service.
      OPSYNC_TOKEN: ${OPSYNC_TOKEN:-}
    ports: ["127.0.0.1:8645:8645", "9223:9223", "9223:9223/udp"]
    volumes:
      - { type: bind, source: ./config, target: /etc/opsync, read_only: true }
      - { type: volume, source: opsync, target: /var/lib/opsync }

  # The trusted source: derives the safe and finalized heads from L1.
  op-node:
    image: ${OP_NODE_IMAGE:?Set OP_NODE_IMAGE, as described at the top of compose.yaml}
    restart: unless-stopped
    depends_on: [source-reth]
    secrets: [jwt]
    # op-node keeps its P2P key and peer store in the working directory.
    working_dir: /data
    entrypoint: [op-node]
    command:
      - --network=ink-sepolia
      - --l1=${L1_RPC_URL:?Set L1_RPC_URL, as described at the top of compose.yaml}
      - --l1.beacon=${L1_BEACON_URL:?Set L1_BEACON_URL, as described at the top of compose.yaml}
      - --l2=http://source-reth:8551
      - --l2.jwt-secret=/run/secrets/jwt
      - --l2.enginekind=reth
      - --syncmode=execution-layer
      - --rpc.addr=0.0.0.0
      - --rpc.port=9545
    volumes:
      - { type: volume, source: op-node, target: /data }

  source-reth:
    <<: *op-reth
    volumes:
      - { type: volume, source: source-reth, target: /data }

  replica-1:
    <<: *op-reth
    ports: ["127.0.0.1:8545:8545"]
    volumes:
      - { type: volume, source: replica-1, target: /data }

  replica-2:
    <<: *op-reth
    ports: ["127.0.0.1:8546:8545"]
    volumes:
      - { type: volume, source: replica-2, target: /data }

  sidecar-1:
    <<: *sidecar
    command: [sidecar, --node=replica-1, "--rpc=http://replica-1:8545", "--op-node-listen=:9545", "--metrics-listen=:7300"]
    ports: ["127.0.0.1:8647:8647"]

  sidecar-2:
    <<: *sidecar
    command: [sidecar, --node=replica-2, "--rpc=http://replica-2:8545", "--op-node-listen=:9545", "--metrics-listen=:7300"]
    ports: ["127.0.0.1:8648:8647"]

secrets:
  jwt: { file: ./jwt.hex }

volumes:
  opsync:
  op-node:
  source-reth:
  replica-1:
  replica-2:
  sidecars:
