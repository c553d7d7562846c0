#!/usr/bin/env bash
# usage: cluster.sh ARCHIVE
# Runs a cluster of the image from build.sh as deploy/compose.yaml does, and syncs 100 blocks through the gateway. Requires root.
set -euo pipefail
archive=$(realpath "$1")
cd "$(dirname "$0")/../../.."
work=$(mktemp -d)
chmod 755 "$work"
. tests/K8s/Images/podman.sh
postgres() { runuser -u postgres -- "$(echo /usr/lib/postgresql/*/bin)/$1" -D "$work/postgres" "${@:2}"; }
finish() {
  local code=$?
  set +e
  [ $code -eq 0 ] || for name in $(pod ps -a --format '{{.Names}}'); do echo "== $name"; pod logs --tail 30 "$name"; done
  pod rm -afi -t 0 >/dev/null
  postgres pg_ctl -m immediate stop >/dev/null
  umount -R "$work/images/overlay" 2>/dev/null
  rm -rf "$work"
}
trap finish EXIT

pod load -q -i "$archive"
pod tag localhost/opsync:current opsync

install -d -o postgres "$work/postgres"
postgres initdb -U opsync -A trust >/dev/null
postgres pg_ctl -o "-h 127.0.0.1 -p 15433 -k $work/postgres" -l "$work/postgres/log" -w start >/dev/null
createdb -h 127.0.0.1 -p 15433 -U opsync opsync
export OPSYNC_POSTGRES="Host=127.0.0.1;Port=15433;Database=opsync;Username=opsync" OPSYNC_CLUSTER_ADDRESS=127.0.0.1
OPSYNC_CLUSTER_SECRET=$(od -An -N32 -tx1 /dev/urandom | tr -d ' \n')
export OPSYNC_CLUSTER_SECRET

# start [OPTION...] opsync ARGUMENT...: runs a container as the compose file does, but on the host's network.
start() {
  pod run --network host --read-only --cap-drop all --security-opt no-new-privileges --tmpfs /tmp:size=64m,mode=1777 \
    -v "$work/config:/etc/opsync" -e OPSYNC_POSTGRES -e OPSYNC_CLUSTER_ADDRESS -e OPSYNC_CLUSTER_SECRET \
    -e OPSYNC_P2P_PEER_RATE=1000 "$@"
}
install -d -o 1654 "$work/config"
start --rm opsync version | grep -F +0123abcd
chain=(--rollup /etc/opsync/rollup.json --data-dir /etc/opsync/chain)
anchor=$(start --rm opsync demo-chain "${chain[@]}" --blocks 100 | cut -d ' ' -f 1)
start -di --name peer opsync demo-peer "${chain[@]}" >/dev/null
until peer=$(pod logs peer | grep p2p); do sleep 0.2; done
sed "s|\"network\": .*_URL}\"|\"rollup\": \"rollup.json\", \"peers\": [\"$peer\"]|; s|0\.0\.0\.0|127.0.0.1|" \
  deploy/compose/opsync.json >"$work/config/opsync.json"
token=$(start --rm opsync token new 2>/dev/null)

start --rm opsync migrate
role() { start -d --name "$1" "${@:3}" opsync "$2" --config /etc/opsync/opsync.json >/dev/null; }
for n in 1 2; do
  role "silo-$n" silo --memory 1g -v "silo-$n:/var/lib/opsync" -e "OPSYNC_CLUSTER_SILO_NAME=silo-$n" -e "OPSYNC_HEALTH_LISTEN=127.0.0.1:1564$n" \
    -e "OPSYNC_CLUSTER_SILO_PORT=1511$n" -e "OPSYNC_CLUSTER_GATEWAY_PORT=1531$n" -e "OPSYNC_P2P_LISTEN=/ip4/127.0.0.1/tcp/1522$n"
done
role gateway gateway --memory 768m -e OPSYNC_HTTP_LISTEN=127.0.0.1:15645 -e OPSYNC_HEALTH_LISTEN=127.0.0.1:1 -e "OPSYNC_TOKEN=$token" \
  -e "OPSYNC_HTTP_TOKENS_0_HASH=$(printf %s "$token" | sha256sum | cut -c 1-64)"
for name in silo-1 silo-2 gateway; do until pod healthcheck run "$name"; do sleep 1; done; done
pod exec gateway opsync sync --gateway http://127.0.0.1:15645 --first 1 --last 100 --anchor "$anchor"
pod stop -t 30 gateway silo-1 silo-2 >/dev/null
echo "done after $SECONDS s"
