#!/bin/bash
# Makes the data beside this file. Needs opsync of 69b92daa, PostgreSQL 15, jq and curl on the path.
# Everything listens on loopback.
set -eu
out=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
cd "$work"
chain=7735701
export PGHOST=$work PGUSER=postgres
database="Host=$PGHOST;Username=postgres;Database=opsync"

hash() { opsync blocks show "$1" --rollup rollup.json --data-dir chain --json | jq -r .hash; }

# Starts the service; sets $up and $gateway.
up() {
  rm -f up.txt
  opsync up --rollup rollup.json --p2p-listen none --http-listen 127.0.0.1:0 "$@" > up.txt 2>> up.err & up=$!
  until [ -s up.txt ]; do sleep 0.1; done
  gateway=$(head -1 up.txt)
}

post() { curl -sS -X POST -H 'content-type: application/json' "$gateway/v1/$1" -d "$2"; }

get() { curl -sS "$gateway/v1/$1" | jq -r "$2"; }

# Three ranges are fetched from a liar and an honest peer, the liar is blocked for 50 years, and the service is stopped.
first_run() {
  up --anchor "64:$(hash 64)" --p2p-peer-rate 100 "$@"
  post peers "{\"chain\": \"$chain\", \"address\": \"$(head -1 honest.txt)\"}"
  post peers "{\"chain\": \"$chain\", \"address\": \"$(head -1 lying.txt)\"}"
  post ranges "{\"chain\": \"$chain\", \"first\": 33, \"last\": 48, \"anchor\": {\"number\": 48, \"hash\": \"$(hash 48)\"}}"
  post ranges "{\"chain\": \"$chain\", \"first\": 49, \"last\": 56, \"anchor\": {\"number\": 56, \"hash\": \"$(hash 56)\"}}"
  post ranges "{\"chain\": \"$chain\", \"first\": 57, \"last\": 64}"
  liar=$(head -1 lying.txt | sed 's/.*p2p.//')
  until [ "$(get ranges '[.items[].state] | unique == ["complete"]')" = true ]; do sleep 0.1; done
  post "peers/$liar/block?seconds=1576800000" ''
  post blocked '{"network": "198.51.100.0/24"}'
  kill $up
  wait $up
}

# What the released version itself says over a copy, which dials nobody.
answers() {
  up --p2p-allow-only --p2p-allow 192.0.2.1 "${@:2}"
  for what in peers blocked ranges; do curl -sS "$gateway/v1/$what"; done |
    jq -s '{peers: .[0].items, blocked: .[1].items, ranges: .[2].items}' > "$out/$1"
  kill $up
  wait $up
}

# chain.from holds only the local path of rollup.json.
pack() { tar --exclude=chain.from --sort=name --owner=0 --group=0 --numeric-owner -C "$1" -cf - . | gzip -9n > "$out/$2"; }

opsync demo-chain --rollup rollup.json --data-dir chain --blocks 64 --profile small
cp rollup.json "$out"
mkfifo hold
# Port 1, where nobody listens later: whoever opens the data may dial it.
opsync serve --rollup rollup.json --data-dir chain --listen /ip4/127.0.0.1/tcp/1 --serve-rate 1000 > honest.txt & honest=$!
opsync demo-peer --rollup rollup.json --data-dir chain --role Lying < hold > lying.txt &
exec 9> hold   # the demo's peer ends when this does
until [ -s honest.txt ] && [ -s lying.txt ]; do sleep 0.1; done

# up.tar.gz: killed while a range is open and stored in part. After a first burst one block a second is asked for.
first_run --data-dir up
up --data-dir up --p2p-peer-rate 1
range=$(post ranges "{\"chain\": \"$chain\", \"first\": 1, \"last\": 32}" | jq -r .id)
until [ "$(get "ranges/$range" .stored)" -ge 8 ]; do sleep 0.05; done
kill -9 $up
wait $up || true
pack up up.tar.gz
cp -a up copy
answers up.json --data-dir copy

# sync.tar.gz and blocks.opsync.gz: a directory that sync filled, and its export.
opsync sync --rollup rollup.json --peer "$(head -1 honest.txt)" --first 1 --last 64 --anchor "64:$(hash 64)" --data-dir sync
opsync export --rollup rollup.json --data-dir sync --first 1 --last 64 blocks.opsync
pack sync sync.tar.gz
gzip -9nc blocks.opsync > "$out/blocks.opsync.gz"

# database.sql.gz: killed when all blocks of a range were stored, and before its document said so.
# A lock on the document's row keeps the service from writing it.
# The database is stopped as by a crash, so that nothing is written after the kill.
server() { setpriv --reuid=postgres --regid=postgres --clear-groups "$@"; }
start() { server pg_ctl -w -D "$work/pg" -l "$work/pg.log" -o "-k $work -c listen_addresses=" start; }
chown postgres "$work"
server initdb -D "$work/pg" -U postgres -A trust -E UTF8 --locale=C
start
createdb opsync
first_run --data-dir database --postgres "$database"
up --data-dir database --postgres "$database" --p2p-peer-rate 5
range=$(post ranges "{\"chain\": \"$chain\", \"first\": 1, \"last\": 32}" | jq -r .id)
psql -q opsync \
  -c "BEGIN; SELECT 1 FROM opsync_state WHERE grain_key = '$chain/${range#*-}' FOR UPDATE; SELECT pg_sleep(1000)" \
  2> lock.err & lock=$!
until [ "$(psql opsync -Atc 'SELECT count(*) FROM opsync_blocks')" = 64 ]; do sleep 0.1; done
kill -9 $up
wait $up || true
server pg_ctl -w -D "$work/pg" -m immediate stop
wait $lock || true
start
# An older psql does not know \restrict.
pg_dump --no-owner --no-privileges opsync | sed '/^\\\(un\)\?restrict /d' | gzip -9n > "$out/database.sql.gz"
answers database.json --data-dir database --postgres "$database"
server pg_ctl -w -D "$work/pg" stop

kill $honest
exec 9>&-
wait
rm -r "$work"
