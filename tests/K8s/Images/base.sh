#!/usr/bin/env bash
# usage: base.sh DIRECTORY
# Creates a root file system with this machine's ASP.NET runtime and BusyBox, which substitutes for Microsoft's base image.
set -euo pipefail
root=$1
dotnet=$(dirname "$(realpath "$(command -v dotnet)")")

mkdir -p "$root"/{etc,root,tmp,var/lib} "$root"/usr/{bin,sbin,lib,lib64,share/dotnet}
chmod 1777 "$root/tmp"
for directory in bin sbin lib lib64; do ln -s "usr/$directory" "$root/$directory"; done
printf '%s\n' root:x:0:0::/root:/bin/sh app:x:1654:1654::/tmp:/bin/sh >"$root/etc/passwd"
printf '%s\n' root:x:0: app:x:1654: >"$root/etc/group"
cp -r "$dotnet"/{dotnet,host,shared} "$root/usr/share/dotnet"
cp "$(command -v busybox)" "$root/usr/bin"
ln -s busybox "$root/usr/bin/sh"

# .NET loads OpenSSL at runtime, so ldd does not list it.
openssl=$(ldconfig -p | awk '$1 == "libssl.so.3" && !found++ { print $NF }')
libraries=$(ldd "$openssl" "$dotnet/dotnet" "$dotnet"/shared/*/*/*.so | grep -oP '\s\K/\S+(?= \()' | sort -u)
for library in $openssl $libraries; do install -D "$library" "$root$library"; done
