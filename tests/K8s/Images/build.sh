#!/usr/bin/env bash
# usage: build.sh ARCHIVE [SOURCE_DIRECTORY [TAG]]
# Builds deploy/Dockerfile as localhost/opsync:TAG, and saves it. No image is pulled: this machine's /usr provides the SDK, and
# base.sh the runtime. Requires root.
set -euo pipefail
here=$(realpath "$(dirname "$0")")
archive=$(realpath "$1")
image=localhost/opsync:${3:-current}
cd "${2:-$here/../../..}"
work=$(mktemp -d)
. "$here/podman.sh"
trap 'umount -R "$work/images/overlay" 2>/dev/null || true; rm -rf "$work"' EXIT

"$here/base.sh" "$work/base"
# ReadyToRun takes much of the build time, and another CI step covers it. A release may target an older runtime.
environment=(PATH=/usr/bin DOTNET_NOLOGO=1 DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=7D0
  NUGET_CERT_REVOCATION_MODE=offline PublishReadyToRun=false DOTNET_ROLL_FORWARD=Major)
tar -C "$work/base" -c . | pod import -q "${environment[@]/#/-cENV=}" - base
# Only the Docker format supports health checks. No later build could reuse the intermediate layers, so they are not stored.
pod build -q --format docker --layers=false --network host \
  --build-arg SDK=base --build-arg RUNTIME=base --build-arg COMMIT=0123abcd \
  -v /usr:/usr:ro -v "$HOME/.nuget:/root/.nuget" -v /etc/ssl/certs:/etc/ssl/certs:ro -f deploy/Dockerfile -t "$image" .
pod save -q "$image" >"$archive"
