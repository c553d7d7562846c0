# Manage nodes by command and over HTTP, next to a configuration file that a deployment owns.
configure
start
exits 0 nodes add one --op-node "$NODE/1"
exits 0 nodes add two --engine "$NODE" --jwt-secret jwt.hex
same '[]' "$(jq -c .nodes opsync.json)"

# Rename a node: add the client under the new name, then remove the old one.
same 201 "$(status POST nodes "{\"name\": \"three\", \"chain\": \"$chain\", \"engine\": \"$NODE\"}")"
same 204 "$(status DELETE nodes/two)"

exits 0 nodes pause one --for 1h --why disks
exits 0 nodes resume --all
same false "$(paused one)"
same 200 "$(status POST nodes/one/pause)"
same 200 "$(status POST 'fleet/pause?seconds=3600&why=switch')"
same 200 "$(status POST fleet/resume)"
same 'false false' "$(paused one) $(paused three)"

exits 0 nodes remove one --gateway $gateway
same 404 "$(status GET nodes/one)"
stop
