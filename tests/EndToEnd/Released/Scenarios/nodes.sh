# Inspect a configuration that has a variable, a null value and a client that is no replica.
export ENGINE_URL=$NODE
configure '{ "name": "one", "engine": "${ENGINE_URL}", "jwtSecret": "jwt.hex", "driver": "opsync", "replica": false, "rpc": null }'
exits 0 config check
same object "$(opsync config schema | jq -r .type)"
same '["sequencer","default"]' \
  "$(opsync config show --json | jq -c '.settings[] | select(.path == "chains[0].follow.onConflict") | [.value, .origin]')"
same string "$(opsync token new --json | jq -r '.token | type')"
start
eventually true get nodes/one .configured

# Without --save, a new node is stored in the service and survives a restart.
same false "$(opsync nodes add two --engine "$NODE/2" --jwt-secret jwt.hex --driver opsync --json | jq .configured)"
same '["one"]' "$(jq -c '[.nodes[].name]' opsync.json)"
exits 0 nodes pause two --for 1h --reason upgrade
stop
start
eventually true paused two

# --fleet-only keeps an individual pause. Without it, all nodes are resumed.
exits 0 nodes pause --all --for 1h
exits 0 nodes resume --all --fleet-only
same 'false true' "$(paused one) $(paused two)"
exits 0 nodes resume --all --chain $chain
same 'false false' "$(paused one) $(paused two)"
same 2 "$(opsync status --chain $chain --json | jq '.nodes | length')"

# With --save, the node is written to the configuration file.
same true "$(opsync nodes add three --op-node "$NODE/3" --save --json | jq .configured)"
exits 0 nodes remove one
exits 0 nodes remove two
same '["three"]' "$(jq -c '[.nodes[].name]' opsync.json)"
same 404 "$(status GET nodes/two)"
stop
