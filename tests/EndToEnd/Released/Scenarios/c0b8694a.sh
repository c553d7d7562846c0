# Mark a node as no replica, with a null value in its entry.
configure "{ \"name\": \"one\", \"engine\": \"$NODE\", \"jwtSecret\": \"jwt.hex\", \"replica\": false, \"rpc\": null }"
exits 0 config check
same false "$(opsync config show --json | jq -r '.settings[] | select(.path == "nodes[0].replica") | .value')"
same string "$(opsync token new --json | jq -r '.token | type')"
start
eventually true get nodes/one .configured

# Pause and resume the nodes of one chain.
exits 0 nodes pause --all --chain $chain --for 1h
same true "$(paused one)"
exits 0 nodes resume --all --chain $chain
same false "$(paused one)"
same 1 "$(opsync status --chain $chain --json | jq '.nodes | length')"

# Posting a range twice gives one job, which a single DELETE cancels. No peer has its blocks.
body="{ \"chain\": \"$chain\", \"first\": 1, \"last\": 32, \"anchor\": { \"number\": 32, \"hash\": \"0x$(printf '%064d' 7)\" } }"
post() { curl -sS -H 'content-type: application/json' -d "$body" "$gateway/v1/ranges" | jq -r .id; }
range=$(post)
same "$range" "$(post)"
same 200 "$(status DELETE "ranges/$range")"
eventually cancelled get "ranges/$range" .state
stop
