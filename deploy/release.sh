#!/usr/bin/env bash
# Builds all release files in artifacts/release. Requires the .NET SDK, and podman or docker with the base images of the Dockerfile.
#   OPSYNC_SIGNING_KEY=FILE deploy/release.sh    FILE is the SSH key that signs the checksums
#   IMAGE_OPTIONS="..."                          additional options for the image build
set -euo pipefail
cd "$(dirname "$0")/.."
[ -z "$(git status --porcelain)" ] || { echo "The working tree has uncommitted changes. Commit them first." >&2; exit 1; }
version=$(dotnet msbuild src/Cli -getProperty:Version)
if cut -d ' ' -f 1 deploy/releases.txt | grep -Fx -- "$version" >/dev/null; then
  echo "Version $version is already recorded in deploy/releases.txt. Raise Version in Directory.Build.props." >&2
  exit 1
fi
commit=$(git rev-parse HEAD)
export SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
out=$PWD/artifacts/release
rm -rf "$out"
mkdir -p "$out"

# The single-file program with its systemd unit, for both architectures
deploy/service/archive.sh linux-x64 linux-arm64
mv artifacts/opsync-"$version"-linux-*.tar.gz "$out"

# The .NET tool, and the client library
dotnet pack -c Release src/Cli -o "$out"
dotnet pack -c Release src/Client -o "$out"

# Manifests, alerts and dashboards
git archive --prefix="opsync-$version-manifests/" -o "$out/opsync-$version-manifests.tar.gz" HEAD \
  k8s deploy/compose deploy/compose.yaml deploy/standalone deploy/monitoring docs CHANGELOG.md

# The software bill of materials: each package with its version, license and hash, and the .NET runtime that the archives contain
dotnet tool restore
dotnet tool run dotnet-CycloneDX src/Cli/OpSync.Cli.csproj --output "$out" --filename "opsync-$version.cdx.json" --output-format Json \
  --set-name opsync --set-version "$version" --set-type Application
platform=$(dotnet msbuild src/Cli -p:_IsPublishing=true -t:SelectRuntime -getProperty:RuntimeFrameworkVersion)
for name in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
  echo "    {\"type\": \"framework\", \"name\": \"$name\", \"version\": \"$platform\", \"licenses\": [{\"license\": {\"id\": \"MIT\"}}],"
  echo "      \"purl\": \"pkg:nuget/$name.Runtime.linux-x64@$platform\"},"
done | sed -i '/^  "components": \[$/r /dev/stdin' "$out/opsync-$version.cdx.json"

# The image, for this machine's architecture. Podman needs the full name under which Docker and the manifests know it, and the
# Docker format, because the OCI format has no health checks.
builder=$(command -v podman || command -v docker)
image=docker.io/library/opsync:$version
# shellcheck disable=SC2086
BUILDAH_FORMAT=docker "$builder" build ${IMAGE_OPTIONS:-} --build-arg "COMMIT=$commit" -f deploy/Dockerfile -t "$image" .
"$builder" save -o "$out/opsync-$version-image-$(uname -m).tar" "$image"

cd "$out"
sha256sum -- * >SHA256SUMS
if [ -n "${OPSYNC_SIGNING_KEY:-}" ]; then
  ssh-keygen -Y sign -f "$OPSYNC_SIGNING_KEY" -n opsync-release SHA256SUMS
else
  echo "The checksums are not signed: OPSYNC_SIGNING_KEY is not set." >&2
fi
ls -l

echo "$version ${commit:0:8}" >>../../deploy/releases.txt
echo "Recorded $version in deploy/releases.txt. Commit that file when you publish the release, or restore it to build again."
