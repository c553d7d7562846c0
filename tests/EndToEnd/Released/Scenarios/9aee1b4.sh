# Move blocks between directories, and add a node to a running service.
mkdir old
tar -xzf "$VECTORS/70af99e/up.tar.gz" -C old
hash=$(opsync blocks show 48 --rollup rollup.json --data-dir old/$chain --json | jq -r .hash)
exits 0 export --rollup rollup.json --data-dir old/$chain --first 33 --last 48 blocks.opsync
exits 0 import blocks.opsync --rollup rollup.json --data-dir data/$chain --anchor "48:$hash"
configure
start
same "$hash" "$(get "chains/$chain/blocks/48?format=json" .executionPayload.blockHash)"
exits 0 nodes add replica-1 --chain $chain --engine "$NODE/1" --jwt-secret jwt.hex --gateway $gateway
same replica-1 "$(opsync nodes list --gateway $gateway --json | jq -r '.items[].name')"
same 200 "$(status POST nodes/replica-1/pause)"
exits 0 nodes resume replica-1 --gateway $gateway
same false "$(paused replica-1)"
same 204 "$(status DELETE nodes/replica-1)"
stop
