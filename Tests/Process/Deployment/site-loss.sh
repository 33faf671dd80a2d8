#!/bin/bash
# Loses a site during a copy, and brings it back with the commands of docs/operations/site-loss.md. It needs root.
#
#     site-loss.sh PROGRAM NEW-DIRECTORY
#
# Hosts 1 to 3 are the first site, 4 is the vault, and 5 to 7 are the second site. All share the directory and a network of their own.
#
# shellcheck disable=SC2016  # The hosts expand their scripts.
set -Eeuo pipefail
[ $$ = 1 ] || exec unshare --net --pid --mount-proc --kill-child "$0" "$@"
trap 'echo "line $LINENO has failed: $BASH_COMMAND" >&2' ERR
project=$(realpath "$(dirname "$0")/../../..") net=192.0.2.1
STORMO=$(realpath "$1")
mkdir "$2" && cd "$2"
export STORMO PATH=$PATH:/usr/sbin XDG_CONFIG_HOME=$PWD NO_PROXY='*' no_proxy='*'
export SSH_OPTIONS="-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR -i $PWD/key -l root"
withSettings='set -a; . /etc/default/stormo-backup; XDG_CACHE_HOME=/var/cache;'

on() { # HOST SCRIPT
  # shellcheck disable=SC2029,SC2086
  ssh -n $SSH_OPTIONS -o ControlMaster=auto -o ControlPersist=600 -o "ControlPath=ssh$1" "$net$1" "set -e; cd $PWD; $2"
}

await() {
  local deadline=$((SECONDS + 180))
  until "$@" > /dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || { echo "waited in vain for $*" >&2; on 3 'tail /var/log/stormo-backup.log'; return 1; }
    sleep 0.3
  done
}

manual() { # TEXT: prints the block of commands that has it, with this drill's names
  awk -v RS= -v text="$1" '/^    / && index($0, text) { print; exit }' "$project"/docs/operations/{site-loss,console}.md |
    sed "s|s3:s3.example.org/stormo|sftp:vault@${net}4:/var/restic|; s|vault.example.org|${net}4|; s|CLUSTER-ID|\$(ls /var/vault)|"
}

list() { # FIRST-HOST WORDS…: writes the inventory, with the words of each host
  local host=$1 words
  for words in "${@:2}"; do echo "host n$host $net$host $words"; host=$((host + 1)); done > fleet.hosts
}

installs() { # CODE TEXT FLAGS…: runs the installer, and requires its exit code and a part of its output
  local code=0
  "$project/deploy/hosts/install.sh" "${@:3}" fleet.hosts stormo_*.deb > install.log 2>&1 || code=$?
  [ $code = "$1" ] && grep -q -e "$2" install.log && return 0
  cat install.log
  return 1
}

useHost() { "$STORMO" context add fleet --seeds "$net$1:7400" --secret-file fleet.hosts.d/secret --tls fleet.hosts.d/hosts/admin; }
request() { curl -sf -m 5 --cacert fleet.hosts.d/ca/ca.crt -H "Authorization: Bearer $token" "$@"; }

startHosts() {
  local host
  mount -t tmpfs tmpfs /run
  ip link set lo up && ip link add site up type bridge && ip address add "$net/24" dev site
  ssh-keygen -q -t ed25519 -N '' -f key
  for host in 1 2 3 4 5 6 7; do
    ip netns add "h$host" && ip link add "v$host" up master site type veth peer eth0 netns "h$host"
    ip -n "h$host" -batch - <<< "link set lo up"$'\n'"link set eth0 up"$'\n'"address add $net$host/24 dev eth0"
    ip netns exec "h$host" "$project/Tests/Process/ProcessTests/Hosts/host.sh" "$PWD/host$host" key.pub > "host$host.log" 2>&1 &
  done
  "$project/deploy/deb/build.sh" "$STORMO" 1.0.0 .
  for host in 1 2 3 4 5 6 7; do await on $host true; done
  list 1 'node gateway' node 'node backup'
  installs 0 '3 of 3 nodes alive'
  useHost 1
}

# The service runs both of the manual's commands after each backup.
connectVault() {
  local access='install -D -m 600 -t /etc/stormo vault.key vault.hosts; install -m 600 settings /etc/default/stormo-backup
    printf "IdentityFile /etc/stormo/vault.key\nUserKnownHostsFile /etc/stormo/vault.hosts\n" > /etc/ssh/ssh_config'
  ssh-keygen -q -t ed25519 -N '' -f vault.key
  ssh-keyscan -t ed25519 "${net}4" > vault.hosts
  on 4 'useradd -d /var/vault -p "*" vault; install -d -o vault /var/vault /var/restic
    install -m 644 vault.key.pub /etc/ssh/keys/vault; chmod 755 /etc/ssh/keys'
  {
    manual BACKUP_CRON; manual RSYNC_RSH; echo 'BY_RSYNC=$BACKUP_THEN'
    manual RESTIC_PASSWORD; echo 'BY_RESTIC=$BACKUP_THEN; BACKUP_THEN="($BY_RESTIC) && $BY_RSYNC"'
  } > settings
  on 4 "$access; $withSettings restic init"
  on 3 "$access; chown stormo /etc/stormo/vault.*; systemctl restart stormo-backup"
}

# Each transaction writes a key and a record. The file `acknowledged` has its number and the time of its response.
startLoad() {
  local n
  token=$("$STORMO" token create load --role admin -o json | jq -r .token)
  head -c 600000 /dev/urandom | base64 | jq -Rc '{key: "old/\(input_line_number)", value: .}' | "$STORMO" kv import
  "$STORMO" topic create events --partitions 1
  for n in $(seq 6000); do
    [ ! -e lost ] || break
    sleep 0.1
    ! request "https://${net}1:8080/txn" -o /dev/null \
      --json "{\"writes\":[{\"key\":\"load/$n\",\"value\":$n}],\"records\":[{\"topic\":\"events\",\"value\":$n}]}" ||
      date -u "+$n %Y%m%dT%H%M%SZ"
  done > acknowledged &
  await test -s acknowledged
}

# The configuration of nginx in console.md keeps a key's slashes.
readThroughProxy() {
  echo "events {} http { server { listen 80; $(manual proxy_pass) } }" > nginx.conf
  on 2 'nginx -c $PWD/nginx.conf > nginx.log 2>&1'
  "$STORMO" kv put a//b 7
  [ "$(request "http://${net}2/stormo/kv/a//b" | jq .value)" = 7 ]
}

rotateSecret() {
  local secret=fleet.hosts.d/secret
  (umask 077; openssl rand -hex 32 > $secret.accepted)
  installs 0 /etc/stormo/secret
  mv $secret previous && mv $secret.accepted $secret && mv previous $secret.accepted
  installs 0 /etc/stormo/secret
  rm $secret.accepted
  installs 0 /etc/stormo/secret
  touch rotated
  await on 4 'find /var/vault -name manifest -newer rotated | xargs -r grep -l "^stormo-backup 2" | grep .'
  await on 3 'tail -n 1 /var/log/stormo-backup.log | grep "is copied"'
  on 4 'find /var/vault -name "keys-*" -links +1 | grep -q .'
}

copyEmptySources() {
  on 4 'find /var/vault /var/restic/snapshots -type f > copies; ls /var/vault > id'
  on 3 "$withSettings"'mkdir -p /var/emptied/20200101T000000Z
    for folder in "" /var/emptied/20200101T000000Z /var/missing/20200101T000000Z; do
      sh -c "$BY_RSYNC" sh "$folder" $(cat id) || true
      if sh -c "$BY_RESTIC" sh "$folder" $(cat id); then exit 1; fi
    done' 2> /dev/null
  on 4 'xargs ls < copies > /dev/null'
}

destroySiteDuringCopy() {
  local host isPartial='test ! -e $(ls -d /var/vault/*/*Z | tail -n 1)/manifest'
  "$STORMO" kv put large "x$(head -c 60000 /dev/urandom | base64 -w0)"
  printf '#!/bin/sh\nexec /usr/bin/rsync --bwlimit=1 "$@"\n' > slow-rsync
  on 3 'install -m 755 slow-rsync /usr/local/bin/rsync'
  await on 4 "$isPartial"
  for host in 3 2 1; do
    ip link delete "v$host"
    ip netns pids "h$host" | xargs kill -9 2> /dev/null || true
  done
  touch lost
  on 4 "$isPartial"
}

requireAcknowledgedWrites() {
  useHost 5
  awk -v copied="$(on 4 'ls /var/vault/*/*/manifest | tail -n 1 | cut -d/ -f5')" '$2 < copied { print $1 }' acknowledged | sort > needed
  "$STORMO" kv scan load/ -o jsonl | jq -r .value | sort > keys
  "$STORMO" topic consume events --from start -o jsonl | jq -r .value | sort | diff - keys
  wc -l needed keys
  [ "$(wc -l < needed)" -gt 20 ]
  [ -z "$(comm -23 needed keys)" ]
  await request "https://${net}5:8080/kv/old/1"
}

restoreFromRsync() {
  list 5 'node gateway' node 'node backup'
  on 4 "$(manual '/ recovered/')"
  on 4 'cp -r $(dirname $(ls recovered/*/manifest | tail -n 1)) damaged; rm damaged/layer-*'
  installs 64 damaged/layer- --restore damaged
  installs 64 'give --restore'
  on 5 'test ! -e /etc/stormo'
  installs 0 'is restored' --restore recovered
  requireAcknowledgedWrites
  installs 64 'needs empty nodes' --restore recovered
}

# Here only the directories are lost, so the nodes bootstrap an empty cluster beside a running gateway.
restoreFromRestic() {
  local host
  on 4 "$withSettings rm -r recovered; $(manual 'restic restore')"
  for host in 5 6 7; do on $host 'systemctl stop stormo-node; rm -rf /var/lib/stormo /var/lib/stormo-backups/*'; done
  for host in 5 6 7; do on $host 'systemctl restart stormo-node'; done
  await "$STORMO" kv scan
  installs 0 'n5: stops stormo-gateway until' --restore recovered
  requireAcknowledgedWrites
}

# A node stays for as long as it is in the ring.
shrinkInventory() {
  local host
  list 5 node node
  installs 1 'n5: stops stormo-gateway' --check
  installs 0 'n7: stops stormo-backup'
  for host in 5 7; do [ "$(on $host 'systemctl list-units "stormo-*" | cut -d. -f1')" = stormo-node ]; done
  "$STORMO" cert revoke n1
  "$STORMO" cert renew fleet.hosts.d/hosts/n1
}

# Another cluster's 40 days of ten backups displace none of the lost one's.
pruneVault() {
  on 4 'cd /var/vault; for day in $(seq 10 49); do for hour in $(seq 0 9); do
    install -D /dev/null other/209901${day}T0${hour}0000Z/manifest; done; done'
  on 4 "cd /var/vault; $(manual 'xargs -r rm')"
  [ "$(on 4 'ls /var/vault/other | wc -l')" = $((120 + 30 - 12)) ]
  on 4 "$withSettings $(manual 'restic forget')"
  on 4 'xargs ls < copies > /dev/null'
}

for step in startHosts connectVault startLoad readThroughProxy rotateSecret copyEmptySources destroySiteDuringCopy \
  restoreFromRsync restoreFromRestic shrinkInventory pruneVault; do
  echo "== $step after $SECONDS s"
  $step
done
echo "the drill has passed"
