#!/bin/bash
# Lets copies fail in several ways, loses a site during one, and brings it back with the commands of
# docs/operations/site-loss.md. It needs root.
#
#     site-loss.sh PROGRAM NEW-DIRECTORY
#
# Hosts 1 to 3 are the first site, 4 is the vault, 5 to 7 are the second site, and 8 replaces the backup host. All share the directory
# and a network of their own. Only the files in fleet.hosts.d/backup open the vault.
#
# shellcheck disable=SC2016  # The hosts expand their scripts.
# shellcheck source=hosts.sh
source "$(dirname "$0")/hosts.sh"
saver=3
withSettings='set -a; . /etc/default/stormo-backup; XDG_CACHE_HOME=/var/cache;'

showLogs() { on $saver 'tail /var/log/stormo-backup.log'; }

manual() { # TEXT: prints the block of commands that has it, with this drill's names
  awk -v RS= -v text="$1" '/^    / && index($0, text) { print; exit }' "$project"/docs/operations/{site-loss,console}.md |
    sed "s|s3:s3.example.org/stormo|sftp:storage:/var/restic|; s|vault.example.org|${net}4|; s|CLUSTER-ID|\$(cat id)|"
}

request() { curl -sf -m 5 --cacert fleet.hosts.d/ca/ca.crt -H "Authorization: Bearer $token" "$@"; }

startHosts() {
  createHosts 8
  list 1 'node gateway' node 'node backup'
  installs 0 '3 of 3 nodes alive'
  useHost 1
}

# Runs a script on a host of the second site, where the operator has the package's commands and the kept folder.
asOperator() { on 5 "export PATH=$project/deploy:\$PATH STORMO=$STORMO; $1"; }

# An sftp host stands for restic's object storage. Its settings apply to that name alone, so stormo-vault gets nothing from them.
nameStorage() { # HOST FOLDER-OF-KEYS
  on "$1" "printf '%s\n' 'Host storage' 'HostName ${net}4' 'User vault' 'IdentityFile $2/vault.key' 'UserKnownHostsFile $2/vault.hosts' \
    > /etc/ssh/ssh_config"
}

# The vault has a disk of its own, and the directory for the copies by hand is missing.
createVault() {
  local host
  (umask 077; eval "$(manual ssh-keygen)") > /dev/null
  for host in 3 7 8; do nameStorage $host /etc/stormo; done
  nameStorage 5 "$PWD/fleet.hosts.d/backup"
  on 4 'useradd -d /var/vault -p "*" vault; install -d -o vault /var/vault /var/restic /var/trial
    install -d -m 700 /var/vault/lost+found
    install -m 644 fleet.hosts.d/backup/vault.key.pub /etc/ssh/keys/vault; chmod 755 /etc/ssh/keys'
  on 4 "ln -s $project/deploy/stormo-vault /usr/local/bin; ln -s $STORMO /usr/local/bin/stormo"
  installs 0 'n3: .*vault.key'
}

change() { head -c "$2" /dev/urandom | base64 | jq -Rc "{key: \"$1/\(input_line_number)\", value: .}" | "$STORMO" kv import; }
saveByHand() { on 3 'stormo backup save /var/by-hand -o json' | jq -r .name; }
copyByHand() { on 3 "stormo-vault copy vault@${net}4:/var/trial/new /var/by-hand/$1 trial"; }
bytesToVault() { ip -json -s link show v4 | jq '.[0].stats64.tx.bytes'; }

# The last copied backup is pruned meanwhile, and the one between never arrives.
missCopy() {
  local first last before changes
  change old 600000
  "$STORMO" topic create earlier --partitions 1
  head -c 300000 /dev/urandom | base64 | "$STORMO" topic publish earlier
  first=$(saveByHand)
  copyByHand "$first"
  change missed 30000 && saveByHand && change next 30000
  last=$(saveByHand)
  changes=$(on 3 "du -sb /var/by-hand/$first /var/by-hand/$last | tail -n 1 | cut -f1; rm -r /var/by-hand/$first")
  before=$(bytesToVault)
  copyByHand "$last"
  echo "sent $(($(bytesToVault) - before)) bytes for $changes bytes of changes"
  [ $(($(bytesToVault) - before)) -le $((2 * changes)) ]
  on 4 "stormo backup verify /var/trial/new/trial --name $last"
}

damageFileInVault() {
  local last rot='file=$(ls /var/trial/new/trial/*/log-* | tail -n 1); touch -r $file time
    printf rot | dd of=$file bs=1 seek=100 conv=notrunc 2> /dev/null; touch -r time $file'
  on 4 "$rot"
  last=$(saveByHand)
  copyByHand "$last"
  on 4 "stormo backup verify /var/trial/new/trial --name $last"
  # A newest backup that is damaged alone is passed over.
  on 4 "echo rot > rot; mv rot \$(ls /var/trial/new/trial/$last/log-* | tail -n 1)"
  on 4 "stormo-vault fetch /var/trial/new trial fetched 2>&1 | grep '$last cannot be restored'; stormo backup verify fetched"
}

# The vault's sshd answers, but its rsync stops in the middle of a copy. This runs beside the next steps.
beginHungCopy() {
  cat > hanging-rsync << 'END'
#!/bin/bash
[[ $* == */hung/* ]] || exec /usr/bin/rsync "$@"
{ dd bs=1 count=20000 status=none; exec sleep 600; } | /usr/bin/rsync "$@"
END
  on 4 'install -m 755 hanging-rsync /usr/local/bin/rsync'
  on 3 "timeout 120 stormo-vault copy vault@${net}4:/var/trial /var/by-hand/$(saveByHand) hung || echo exit \$?" > hung.log 2>&1 &
  hungCopy=$!
}

endHungCopy() {
  wait "$hungCopy"
  cat hung.log
  grep -q 'no progress for 60 s' hung.log
  grep -qx 'exit 30' hung.log
}

# The service runs both of the manual's commands after each backup. The installer finds its settings on the host.
connectVault() {
  {
    manual BACKUP_CRON; echo 'BY_RSYNC=$BACKUP_THEN'
    manual RESTIC_PASSWORD; echo 'BY_RESTIC=$BACKUP_THEN; BACKUP_THEN="$BY_RSYNC && ($BY_RESTIC)"'
  } > settings
  asOperator 'set -a; . ./settings; XDG_CACHE_HOME=/var/cache; restic init'
  on 3 'install -m 600 settings /etc/default/stormo-backup; systemctl restart stormo-backup'
  installs 0 'stormo-backup is copied to'
  on 3 'echo "# An edit." >> /etc/default/stormo-backup'
  installs 1 'was edited there, and stays' --check
  on 3 'cat settings > /etc/default/stormo-backup'
  installs 0 'everything is as the inventory says' --check
}

isReported() { local code=0; "$STORMO" status > status.log || code=$?; [ $code = 1 ] && grep -q "$1" status.log; }

# The kernel still accepts connections for an sshd that is stopped.
silenceVault() {
  local sshd
  sshd=$(ip netns exec h4 ss -Hltnp | sed -n 's/.*pid=\([0-9]*\).*/\1/p' | head -n 1)
  kill -STOP "$sshd"
  await isReported 'off-site copy'
  on 3 'find /var/lib/stormo-backups -name manifest -mmin -1.5 -not -path "*/.copied/*" | grep -q .'
  kill -CONT "$sshd"
}

replaceBackupHost() {
  list 1 'node gateway' node node
  echo "host n8 ${net}8 backup" >> fleet.hosts
  saver=8
  # The installer ends with the status, which is well again after the new host's first copy.
  installs 0 'n8: .*vault.key' > /dev/null || installs 0 '3 of 3 nodes alive'
  await on 8 'grep -q "is copied" /var/log/stormo-backup.log'
  "$STORMO" status
}

# Each transaction writes a key and a record. The file `acknowledged` has its number and the time of its response.
startLoad() {
  local n
  token=$("$STORMO" token create load --role admin -o json | jq -r .token)
  "$STORMO" topic create events --partitions 1
  for n in $(seq 6000); do
    [ ! -e lost ] || break
    sleep 0.1
    ! request "https://${net}1:8080/txn" -o /dev/null -H 'Content-Type: application/json' \
      -d "{\"writes\":[{\"key\":\"load/$n\",\"value\":$n}],\"records\":[{\"topic\":\"events\",\"value\":$n}]}" ||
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
  await on $saver 'tail -n 1 /var/log/stormo-backup.log | grep "is copied"'
  on 4 'find /var/vault -name "keys-*" -links +1 | grep -q .'
}

copyEmptySources() {
  on 4 'find $(ls /var/vault/*/*/manifest | xargs dirname) /var/restic/snapshots -type f > copies'
  on 4 'ls -I lost+found /var/vault > id'
  on $saver "$withSettings"'mkdir -p /var/emptied/20200101T000000Z
    for folder in "" /var/emptied/20200101T000000Z /var/missing/20200101T000000Z; do
      if sh -c "$BY_RSYNC" sh "$folder" $(cat id); then exit 1; fi
      if sh -c "$BY_RESTIC" sh "$folder" $(cat id); then exit 1; fi
    done' 2> /dev/null
  on 4 'xargs ls < copies > /dev/null'
}

destroySiteDuringCopy() {
  local host isPartial='test ! -e $(ls -d /var/vault/*/*Z | tail -n 1)/manifest'
  "$STORMO" kv put large "x$(head -c 60000 /dev/urandom | base64 -w0)"
  printf '#!/bin/sh\nexec /usr/bin/rsync --bwlimit=1 "$@"\n' > slow-rsync
  on $saver 'install -m 755 slow-rsync /usr/local/bin/rsync'
  await on 4 "$isPartial"
  for host in 8 3 2 1; do
    ip link delete "v$host"
    ip netns pids "h$host" | xargs kill -9 2> /dev/null || true
  done
  touch lost
  on 4 "$isPartial"
}

requireAcknowledgedWrites() {
  useHost 5
  awk -v copied="$(on 4 'ls /var/vault/$(cat id)/*/manifest | tail -n 1 | cut -d/ -f5')" '$2 < copied { print $1 }' acknowledged | sort > needed
  "$STORMO" kv scan load/ -o jsonl | jq -r .value | sort > keys
  "$STORMO" topic consume events --from start -o jsonl | jq -r .value | sort | diff - keys
  wc -l needed keys
  [ "$(wc -l < needed)" -gt 20 ]
  [ -z "$(comm -23 needed keys)" ]
  await request "https://${net}5:8080/kv/old/1"
}

# The restore runs for moments only, until its first keys are there.
interruptRestore() {
  cat > interrupting << END
#!/bin/bash
[ "\$1 \$2" = 'backup restore' ] || exec "$STORMO" "\$@"
"$STORMO" "\$@" &
while sleep 0.01 && kill -STOP \$! && [ -z "\$("$STORMO" kv scan --limit 1 -o jsonl "\${@:4}")" ]; do kill -CONT \$!; done
kill -9 \$!
exit 1
END
  chmod +x interrupting
  STORMO=$PWD/interrupting installs 64 'only the nodes run' --restore recovered
  useHost 5
  isReported 'only a part of backup'
  installs 64 'a restore was interrupted'
}

restoreFromRsync() {
  list 5 'node gateway' node 'node backup'
  if asOperator "stormo-vault list vault@${net}4:" 2> /dev/null; then return 1; fi
  asOperator "$(manual 'backup fetch')" > fetched.log
  grep -q "^$(cat id)/" fetched.log
  on 4 'cp -r $(dirname $(ls recovered/*/manifest | tail -n 1)) damaged; rm damaged/layer-*'
  installs 64 damaged/layer- --restore damaged
  installs 64 'give --restore'
  on 5 'test ! -e /etc/stormo'
  interruptRestore
  installs 0 'is restored' --restore recovered
  requireAcknowledgedWrites
  # The new site's copies go on.
  await on 4 '[ $(ls -I lost+found /var/vault | wc -l) = 2 ]'
  installs 64 'needs empty nodes' --restore recovered
}

# Here only the directories are lost, so the nodes bootstrap an empty cluster beside a running gateway.
restoreFromRestic() {
  local host
  asOperator "rm -r recovered; export XDG_CACHE_HOME=/var/cache; $(manual 'restic restore')"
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
  on 4 "cd /var/vault; $(manual 'stormo-vault prune' | sed 's|/home/vault|.|')"
  [ "$(on 4 'ls /var/vault/other | wc -l')" = $((120 + 30 - 12)) ]
  asOperator "set -a; . fleet.hosts.d/backup/stormo-backup; XDG_CACHE_HOME=/var/cache; $(manual 'restic forget')"
  on 4 'xargs ls < copies > /dev/null'
}

for step in startHosts createVault missCopy damageFileInVault beginHungCopy connectVault startLoad readThroughProxy silenceVault \
  endHungCopy replaceBackupHost rotateSecret copyEmptySources destroySiteDuringCopy restoreFromRsync restoreFromRestic shrinkInventory \
  pruneVault; do
  echo "== $step after $SECONDS s"
  $step
done
echo "the drill has passed"
