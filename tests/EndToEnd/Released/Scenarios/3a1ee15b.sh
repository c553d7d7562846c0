# Edit the nodes of the configuration file by command. The first entry is as 'nodes add' of this release wrote it.
cp jwt.hex opsync.json.one.jwt
configure "{ \"name\": \"one\", \"engine\": \"$NODE\", \"jwtSecret\": \"opsync.json.one.jwt\" }"
start
printf '%064d' 2 > temporary.hex
exits 0 nodes add one --engine "$NODE" --jwt-secret temporary.hex --sync-mode execution-layer
rm temporary.hex
same "$(printf '%064d' 2)" "$(cat "$(jq -r '.nodes[0].jwtSecret' opsync.json)")"
same execution-layer "$(get nodes/one .syncMode)"
same 409 "$(status DELETE nodes/one)"

same true "$(opsync nodes add two --op-node "$NODE/2" --save --json | jq .configured)"

# End a fleet-wide pause and keep an individual one. This release does that by default, and ignores the parameter.
exits 0 nodes pause one
exits 0 nodes pause --all --for 1h
same 200 "$(status POST 'fleet/resume?fleetOnly=true')"
same 'true false' "$(paused one) $(paused two)"

exits 0 nodes remove one
same '["two"]' "$(jq -c '[.nodes[].name]' opsync.json)"
same 404 "$(status GET nodes/one)"
[ ! -e opsync.json.one.jwt ] || fail "the copy of the secret remains"
stop
