# Helpers for the scenarios. Each scenario runs documented workflows of the last release in an empty directory, and checks what a
# script can observe: exit codes, HTTP statuses and JSON fields. It must also pass with that release.
#
# OPSYNC   the command that starts the program
# VECTORS  tests/Vectors/released
# PORT     a free port for the gateway
# NODE     the URL of a server that stands in for nodes
set -eu
chain=7735701
gateway=http://127.0.0.1:$PORT
service=
trap '[ -z "$service" ] || kill -KILL $service' EXIT
cp "$VECTORS/70af99e/rollup.json" .
printf '%064d' 1 > jwt.hex

opsync() { $OPSYNC "$@"; }

fail() { echo "FAILED at line ${BASH_LINENO[-2]}: $*" >&2; exit 1; }

# same EXPECTED ACTUAL
same() { [ "$1" = "$2" ] || fail "expected '$1', got '$2'"; }

# exits CODE ARGUMENTS...
exits() { local code=0; opsync "${@:2}" || code=$?; same "$1" $code; }

# get ROUTE FILTER
get() { curl -sS "$gateway/v1/$1" | jq -rc "$2"; }

# status METHOD ROUTE [BODY]
status() { curl -sS -o /dev/null -w '%{http_code}' -X "$1" -H 'content-type: application/json' ${3:+-d "$3"} "$gateway/v1/$2"; }

# eventually EXPECTED COMMAND...
eventually() {
  local deadline=$((SECONDS + 200))
  until [ "$("${@:2}" 2> /dev/null)" = "$1" ]; do
    [ $SECONDS -lt $deadline ] || fail "expected '$1', got '$("${@:2}")'"
    sleep 0.3
  done
}

paused() { get "nodes/$1" '.state == "paused"'; }

# configure [NODES]: replaces the configuration as a deployment does.
configure() {
  cat > next.json <<END
{ "dataDir": "data", "chains": [ { "rollup": "rollup.json" } ], "nodes": [ ${1:-} ],
  "p2p": { "listen": ["none"] }, "http": { "listen": ["127.0.0.1:$PORT"] }, "log": { "level": "error" } }
END
  mv next.json opsync.json
}

start() {
  $OPSYNC up --config opsync.json > /dev/null & service=$!
  eventually true eval 'curl -sS "$gateway/readyz" | jq .ok'
}

stop() { kill $service; wait $service; service=; }
