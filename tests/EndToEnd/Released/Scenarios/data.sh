# Move blocks between directories.
mkdir old
tar -xzf "$VECTORS/70af99e/up.tar.gz" -C old
hash=$(opsync blocks show 48 --rollup rollup.json --data-dir old/$chain --json | jq -r .hash)
exits 0 export --rollup rollup.json --data-dir old/$chain --first 33 --last 48 blocks.opsync
exits 0 import blocks.opsync --rollup rollup.json --data-dir data/$chain --anchor "48:$hash"

# Probe a service, back it up through a pipe while it runs, and start from the backup. A node added by command comes along.
configure
start
exits 0 health --config opsync.json
exits 0 upgrade-check --role up --config opsync.json
exits 0 nodes add replica --chain $chain --engine "$NODE" --jwt-secret jwt.hex --gateway $gateway
(set -o pipefail; opsync backup - | opsync restore - --data-dir moved)
stop
exits 1 health --config opsync.json --role gateway
rm -r data
mv moved data
configure
start
same "$hash" "$(get "chains/$chain/blocks/48?format=json" .executionPayload.blockHash)"
same replica "$(opsync nodes list --gateway $gateway --json | jq -r '.items[].name')"
stop

# Keep a silo's peer ID through a replacement of the cluster's secret.
rm opsync.json
export OPSYNC_CLUSTER_SECRET=$(printf '%064d' 1)
id=$(opsync key show silo-0)
mkdir -m 700 keys
exits 0 key export silo-0 --out keys/opsync-silo-0.key
same "$id" "$(OPSYNC_CLUSTER_SECRET=$(printf '%064d' 2) OPSYNC_P2P_KEY_DIR=keys opsync key show silo-0)"
