# Check a configuration, serve stored blocks, and manage peers and ranges.
mkdir data
tar -xzf "$VECTORS/70af99e/up.tar.gz" -C data
configure
export OPSYNC_P2P_ALLOW_ONLY=true OPSYNC_P2P_ALLOW=192.0.2.1   # the stored peers are not dialed
exits 0 config check --config opsync.json
start
hash=$(get "chains/$chain/blocks/48?format=json" .executionPayload.blockHash)
same 66 ${#hash}
same complete "$(opsync sync --gateway $gateway --rollup rollup.json --first 33 --last 48 --anchor "48:$hash" --json | jq -r .state)"
same true "$(opsync ranges list --gateway $gateway --json | jq '.items | length > 0')"
same true "$(get 'ranges?limit=1' '.total > (.items | length)')"
exits 0 peers block 203.0.113.0/24 --gateway $gateway
same true "$(get blocked 'tostring | contains("203.0.113.0/24")')"

# Posting a range twice gives one job, which a single DELETE cancels. No peer has its blocks.
body="{ \"chain\": \"$chain\", \"first\": 101, \"last\": 132, \"anchor\": { \"number\": 132, \"hash\": \"0x$(printf '%064d' 7)\" } }"
post() { curl -sS -H 'content-type: application/json' -d "$body" "$gateway/v1/ranges" | jq -r .id; }
range=$(post)
same "$range" "$(post)"
same 200 "$(status DELETE "ranges/$range")"
eventually cancelled get "ranges/$range" .state
stop
