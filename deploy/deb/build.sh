#!/bin/bash
# Makes a Debian package of the release build: deploy/deb/build.sh BINARY VERSION DIRECTORY
# The binary needs nothing but the C library; the pages are appended to it.
# STORMO_CHECKOUTS names the folder of the Swift packages when the binary was not built in .build.
set -euo pipefail
binary=$1 version=$2 target=$3
here=$(cd "$(dirname "$0")" && pwd)
deploy=$(dirname "$here")
architecture=$(dpkg --print-architecture)
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"

install -D -m 755 "$binary" "$root/usr/bin/stormo"
# The symbol table stays, so that a debugger and a profiler can name functions.
strip --strip-debug "$root/usr/bin/stormo"
"$binary" package-pages >> "$root/usr/bin/stormo"
stormo=$root/usr/bin/stormo

install -m 755 "$deploy/stormo-vault" "$root/usr/bin/stormo-vault"
install -D -m 755 "$deploy/hosts/running.sh" "$root/usr/lib/stormo/running.sh"
install -D -m 640 "$here/stormo.yaml" "$root/etc/stormo/stormo.yaml"
for unit in "$deploy"/systemd/*.service; do install -D -m 644 "$unit" "$root/lib/systemd/system/$(basename "$unit")"; done

completions=$root/usr/share
mkdir -p "$completions/bash-completion/completions" "$completions/zsh/vendor-completions" "$completions/fish/vendor_completions.d"
# Where nothing of its own fits, bash completes files.
"$stormo" --generate-completion-script bash | sed 's/^complete -o filenames/complete -o default -o filenames/' \
  > "$completions/bash-completion/completions/stormo"
"$stormo" --generate-completion-script zsh > "$completions/zsh/vendor-completions/_stormo"
"$stormo" --generate-completion-script fish > "$completions/fish/vendor_completions.d/stormo.fish"

mkdir -p "$root/usr/share/man/man1"
"$stormo" --experimental-dump-help | python3 "$here/manual.py" "$version" "$root/usr/share/man/man1"
gzip -9n "$root"/usr/share/man/man1/*

documents=$root/usr/share/doc/stormo
mkdir -p "$documents/examples"
# All terms are in this one file, because slim container images drop the rest of the folder.
toolchain=$(swiftc -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p')
python3 "$here/licences.py" --project "$deploy/.." --checkouts "${STORMO_CHECKOUTS:-$deploy/../.build/checkouts}" \
  --toolchain "$toolchain" --debian /usr/share/doc > "$documents/copyright"
install -m 644 "$deploy/../CHANGELOG.md" "$documents/CHANGELOG.md"
cp -r "$deploy/prometheus" "$deploy/grafana" "$documents/examples/"
cp -r "$deploy/hosts" "$deploy/haproxy" "$deploy"/examples/*.py "$documents/examples/"
cp -r "$deploy/../docs" "$deploy/../README.md" "$documents/"
find "$documents" -name __pycache__ -prune -exec rm -rf {} +
mkdir "$documents/proto-spec"
cp "$deploy"/../proto-spec/*.{md,json,lua,py} "$documents/proto-spec/"
find "$root/usr" "$root/lib" -type f -not -perm /111 -exec chmod 644 {} +
find "$root" -type d -exec chmod 755 {} +

mkdir "$root/DEBIAN"
size=$(du -sk "$root" | cut -f1)
glibc=$(objdump -T "$stormo" | grep -o 'GLIBC_[0-9.]*' | sort -uV | tail -n 1 | cut -d_ -f2)
protocol=$("$stormo" protocol-version)
cat > "$root/DEBIAN/control" << END
Package: stormo
Version: $version
Architecture: $architecture
Maintainer: Stormo developers <stormo@localhost>
Installed-Size: $size
Depends: libc6 (>= $glibc), libgcc-s1, libstdc++6, passwd, ca-certificates, tzdata
Recommends: libmosquitto1, rsync, openssh-client
Section: database
Priority: optional
Stormo-Protocol: $protocol
Description: replicated keys, topics and job queues
 Keys with compare-and-set, locks and watches, and topics with consumer groups,
 on three or more hosts. A write is acknowledged when it is on the disks of a
 majority.
END
echo /etc/stormo/stormo.yaml > "$root/DEBIAN/conffiles"
for script in postinst prerm postrm; do install -m 755 "$here/$script" "$root/DEBIAN/$script"; done
sed -i "s/@PROTOCOL@/$protocol/" "$root/DEBIAN/postinst"

mkdir -p "$target"
file=$target/stormo_${version}_$architecture.deb
dpkg-deb --root-owner-group --build -Zxz -z2 "$root" "$file" > /dev/null
echo "$file ($(du -h "$file" | cut -f1))"
