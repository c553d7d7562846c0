# Probe a service, back it up through a pipe while it runs, and start from the backup. A node added by command comes along.
configure
start
exits 0 health --config opsync.json
exits 0 nodes add replica-2 --engine "$NODE/2" --jwt-secret jwt.hex
(set -o pipefail; opsync backup - | opsync restore - --data-dir moved)
stop
exits 1 health --config opsync.json --role gateway
rm -r data
mv moved data
configure
start
same replica-2 "$(get nodes '.items[].name')"
stop
