#!/bin/bash
# Makes a host of a mount namespace: its own /etc, /usr, /var and /run over those of this machine, and an sshd that lets in
# whoever has the key: host.sh DIRECTORY PUBLIC-KEY
set -euo pipefail
directory=$1 key=$2
here=$(cd "$(dirname "$0")" && pwd)
mount --make-rprivate /
mkdir -p "$directory"
mount -t tmpfs tmpfs "$directory"
for name in etc usr var; do
  mkdir -p "$directory/$name/new" "$directory/$name/work"
  mount -t overlay overlay -o "lowerdir=/$name,upperdir=$directory/$name/new,workdir=$directory/$name/work" "/$name"
done
mount -t tmpfs tmpfs /run
# Manual pages need no index there.
rm -f /var/lib/man-db/auto-update
# The hosts reach no archive, and apt would read this machine's package lists for seconds at each installation.
mkdir -p /var/lib/apt/lists
mount -t tmpfs tmpfs /var/lib/apt/lists
# Nothing of this machine's own installation.
rm -rf /etc/stormo /var/lib/stormo /usr/bin/stormo /etc/default/stormo
# A container image forbids packages to start and stop services, and a host does not.
rm -f /usr/sbin/policy-rc.d
mkdir -p /run/sshd /run/systemd/system /etc/ssh/keys
install -m 755 "$here/systemctl" /usr/bin/systemctl
install -m 600 "$key" /etc/ssh/keys/root
# A login shell that knows nothing beyond POSIX.
sed -i '/^root:/s|[^:]*$|/bin/dash|' /etc/passwd
rm -f /etc/ssh/ssh_host_*
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
cat > /etc/ssh/sshd_config << END
AuthorizedKeysFile /etc/ssh/keys/%u
PermitRootLogin prohibit-password
StrictModes no
UsePAM no
Subsystem sftp internal-sftp
END
# Services end with their host, as they do when one is switched off.
exec unshare --pid --fork --kill-child --mount-proc /usr/sbin/sshd -D -e
