#!/usr/bin/env bash
# usage: postgres.sh DIRECTORY
# Creates a root file system with this machine's PostgreSQL, which substitutes for the official image. Like that, it has the user
# 999, reads PGDATA, POSTGRES_USER and POSTGRES_PASSWORD, and requires the password from other hosts.
set -euo pipefail
root=$1
programs=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -n 1)

"$(dirname "$0")/base.sh" "$root"
echo postgres:x:999:999::/tmp:/bin/sh >>"$root/etc/passwd"
for program in "$programs"/{initdb,pg_isready,postgres}; do
  for file in "$program" $(ldd "$program" | grep -oP '\s\K/\S+(?= \()'); do install -D "$file" "$root$file"; done
  ln -s "$program" "$root/usr/bin"
done
cp -r --parents /usr/share/{postgresql,zoneinfo} "${programs%/bin}"/lib/{plpgsql,dict_snowball}.so "$root"
install /dev/stdin "$root/entrypoint" <<'END'
#!/bin/sh -e
if [ ! -d "$PGDATA" ]; then
  echo "$POSTGRES_PASSWORD" >/tmp/password
  initdb --username "$POSTGRES_USER" --pwfile /tmp/password --auth trust --encoding UTF8 --no-sync
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  echo "CREATE DATABASE $POSTGRES_USER" | postgres --single postgres
fi
exec postgres -h '*'
END
