#!/usr/bin/env bash
# Builds the archives that docs/guide/install.md installs: artifacts/opsync-VERSION-SYSTEM.tar.gz, each with its checksum.
#   archive.sh [linux-x64] [linux-arm64]    default: the architecture of this machine
set -euo pipefail
cd "$(dirname "$0")/../.."
version=$(dotnet msbuild src/Cli -getProperty:Version)
case $(uname -m) in aarch64) own=linux-arm64 ;; *) own=linux-x64 ;; esac

# Build the native architecture first: its binary generates the shell completions for all archives.
systems=$own
[ $# -eq 0 ] || systems=$(printf '%s\n' "$@" | awk -v own="$own" '{ if ($1 == own) print 0, $1; else print 1, $1 }' | sort -u | cut -d ' ' -f 2)
for system in $systems; do
  name=opsync-$version-${system/x64/x86_64}
  name=${name/arm64/aarch64}
  made=artifacts/archive/$name
  rm -rf "$made"
  dotnet publish -c Release src/Cli -r "$system" -o "$made"
  cp deploy/service/opsync.{service,json} docs/opsync.schema.json CHANGELOG.md THIRD-PARTY-NOTICES.md "$made"
  cp -r docs "$made"   # all of it, because the runbooks link to the other pages
  { cat docs/guide/install.md; echo; cat docs/guide/upgrade.md; } >"$made/README.md"
  [ "$system" != "$own" ] || runs=$made/opsync
  for shell in bash zsh fish; do "${runs:?Also specify $own, which generates the completions}" completion $shell >"$made/completion.$shell"; done
  tar -C artifacts/archive --sort=name --mtime="@$(git log -1 --format=%ct)" --owner=0 --group=0 --numeric-owner -c "$name" |
    gzip -n >"artifacts/$name.tar.gz"
  (cd artifacts && sha256sum "$name.tar.gz" | tee "$name.tar.gz.sha256")
done
