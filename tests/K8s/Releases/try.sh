#!/usr/bin/env bash
# Runs deploy/release.sh with stubs for dotnet and podman, and verifies its output with the commands in docs/guide/install.md.
#   try.sh WORK    WORK is an empty directory
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd) work=$1
mkdir -p "$work/bin" "$work/source"
cp -r "$root/deploy" "$root/docs" "$root/k8s" "$root"/{.gitignore,CHANGELOG.md,THIRD-PARTY-NOTICES.md} "$work/source"
cat >"$work/bin/dotnet" <<'END'
#!/usr/bin/env bash
case "$*" in
  *_IsPublishing=true*getProperty:RuntimeFrameworkVersion) echo 4.5.6 ;;
  *getProperty*) echo 1.2.3 ;;
  publish*) mkdir -p "${@: -1}"; printf '#!/bin/sh\necho "$@"\n' >"${@: -1}/opsync"; chmod +x "${@: -1}/opsync" ;;
  pack*src/Client*) echo library >"${@: -1}/OpSync.Client.1.2.3.nupkg" ;;
  pack*) echo tool >"${@: -1}/OpSync.1.2.3.nupkg" ;;
  *CycloneDX*) printf '{\n  "components": [\n    {}\n  ]\n}\n' >"$6/$8" ;;
esac
END
printf '#!/bin/sh\n[ "$1" != save ] || echo image >"$3"\n' >"$work/bin/podman"
chmod +x "$work"/bin/*

cd "$work/source"
commit() { git add -A && git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -q -m "$1"; }
git init -q
commit "Release"
ssh-keygen -q -t ed25519 -N '' -f "$work/key"
PATH=$work/bin:$PATH OPSYNC_SIGNING_KEY=$work/key deploy/release.sh

# A second release of the same version must fail, and leave the files of the first one in place.
commit "Record the release"
if PATH=$work/bin:$PATH deploy/release.sh 2>"$work/refusal"; then echo "Version 1.2.3 was released twice"; exit 1; fi
grep 'Version 1.2.3 is already recorded' "$work/refusal"

manual=$(sed -n '/^## Release files/,$p' docs/guide/install.md)
cd artifacts/release
grep '^| `' <<<"$manual" | cut -d '|' -f 2 | grep -o '`[^`]*`' | tr -d '`' |
  sed "s/VERSION/1.2.3/; s/PROCESSOR/$(uname -m)/" | sort >"$work/listed"
find . -type f -printf '%f\n' | sort | diff "$work/listed" -
for archive in *.tar.gz; do tar -tzf "$archive" | grep /docs/runbooks/opsync-down.md; done
grep -F 'Microsoft.NETCore.App.Runtime.linux-x64@4.5.6' opsync-1.2.3.cdx.json   # the runtime that is published, not the SDK's

echo "release $(cat "$work/key.pub")" >allowed_signers
sed -n '/^```sh/,/^```/{/^```/d;p}' <<<"$manual" >"$work/check"
bash -e "$work/check"
for changed in OpSync.1.2.3.nupkg SHA256SUMS; do
  cp "$changed" "$work/kept"
  echo >>"$changed"
  if bash -e "$work/check"; then echo "The documented check did not detect that $changed was modified"; exit 1; fi
  mv "$work/kept" "$changed"
done
