#!/usr/bin/env bash
# Starts the cluster of docs/guide/stream.md in the background, on loopback: two silos, a gateway, and a peer and an
# RPC endpoint with the sample chain.
# Needs opsync on the PATH, and an empty PostgreSQL database in OPSYNC_POSTGRES.
set -euo pipefail
: "${OPSYNC_POSTGRES:?Set it to the connection string of an empty PostgreSQL database}"
directory=artifacts/sample
if [ -e "$directory" ]; then
  echo "$directory exists. Stop the processes in its .pid files, and delete it." >&2
  exit 1
fi
mkdir -p "$directory"
cd "$directory"

# The endpoint stops when its input ends. A pipe that is open for reading and writing never ends.
mkfifo input

# start NAME ARGUMENT...: starts opsync, and waits until it prints its address, which it does once it is ready.
start() {
  local name=$1 deadline=$((SECONDS + 240))
  shift
  opsync "$@" <>input >"$name.out" 2>"$name.log" &
  echo $! >"$name.pid"
  until [ -s "$name.out" ]; do
    if ! kill -0 $! 2>/dev/null || [ $SECONDS -ge $deadline ]; then
      echo "$name failed to start. See $directory/$name.log." >&2
      exit 1
    fi
    sleep 0.2
  done
  echo "$name is running"
}

# With a block every 5 minutes, the chain spans a week.
chain=(--rollup rollup.json --data-dir peer)
anchor=$(opsync demo-chain "${chain[@]}" --blocks 2000 --block-ms 300000 --profile small --receipts | cut -d ' ' -f 1)
start peer serve "${chain[@]}" --listen /ip4/127.0.0.1/tcp/0 --serve-rate 1000
start endpoint demo-peer "${chain[@]}" --role endpoint

# Receipts come from the endpoint, and blocks from the peer, whose low rate leaves time to kill a silo during a range.
cat >opsync.json <<END
{
  "chains": [{
    "name": "sample", "rollup": "rollup.json", "anchors": ["$anchor"],
    "peers": ["$(head -n 1 peer.out)"], "endpoints": ["$(head -n 1 endpoint.out)"]
  }],
  "fetch": { "prefer": "p2p" },
  "p2p": { "listen": ["none"], "peerRate": 100 },
  "cluster": { "address": "127.0.0.1", "secret": "$(od -An -N32 -tx1 /dev/urandom | tr -d ' \n')" }
}
END
opsync migrate --config opsync.json >migrate.log
for n in 1 2; do
  start "silo-$n" silo --config opsync.json --data-dir "silo-$n" --cluster-silo-name "silo-$n" \
    --cluster-silo-port "1111$n" --cluster-gateway-port "3000$n" --health-listen "127.0.0.1:865$n"
done
start gateway gateway --config opsync.json
