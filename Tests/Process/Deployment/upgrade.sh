#!/bin/bash
# Installs an earlier release, and lets install.sh upgrade it. It needs root.
#
#     EARLIER_BINARY=PROGRAM upgrade.sh PROGRAM NEW-DIRECTORY
#
# Hosts 1 to 3 are upgraded under the calls of both releases' packages. If the protocol's version changes, hosts 4 to 6 also meet each
# refusal and an interruption.
#
# shellcheck disable=SC2016  # The hosts expand their scripts.
# shellcheck source=hosts.sh
source "$(dirname "$0")/hosts.sh"
present=$STORMO callSecondsMax=5 callers=()
tools=$project/.build/python/bin

showLogs() { tail -n 20 ./*.log; }

usePackage() { rm -f stormo_*.deb; ln -s "$1"/stormo_*.deb .; } # FOLDER
processesOf() { on "$1" 'for unit in /run/units/*; do systemctl show --property MainPID --value "${unit##*/}"; done'; } # HOST
protocolsOf() { on "$1" "$project/deploy/hosts/running.sh" | cut -d' ' -f2 | sort -u; } # HOST

installEarlier() { # FIRST-HOST WORDS…
  rm -rf fleet.hosts.d stormo
  list "$@"
  usePackage earlier
  STORMO=$EARLIER_BINARY installs 0 '3 of 3 nodes alive'
  STORMO=$EARLIER_BINARY useHost "$1"
  usePackage present
}

# The earlier program has no build folder to make a package from, so it takes the present one's place in a copy of its package.
makePackages() {
  createHosts 6
  mkdir present earlier released && mv stormo_*.deb present
  old=$("$EARLIER_BINARY" protocol-version 2> /dev/null) || old=1
  new=$("$present" protocol-version)
  dpkg-deb --raw-extract present/*.deb copy
  strip --strip-debug -o copy/usr/bin/stormo "$EARLIER_BINARY"
  "$present" package-pages >> copy/usr/bin/stormo
  # The packages of version 1 do not name it.
  sed -i "s/^Version:.*/Version: 0.1.0/; s/^Stormo-Protocol:.*/Stormo-Protocol: $old/; /^Stormo-Protocol: 1\$/d" copy/DEBIAN/control
  dpkg-deb --root-owner-group --build -Znone copy earlier/stormo_0.1.0.deb > /dev/null
  tar -xf "$project"/Tests/Process/Released/*/clients.tar.xz -C released
}

startCalls() { # NAME ROOT
  local arguments=("$callSecondsMax" "https://${net}1:8080" "https://${net}2:8080") scripts=$project/Tests/Process/Upgrades
  export CA=$PWD/fleet.hosts.d/ca/ca.crt DENO_DIR=$PWD/deno
  PYTHONPATH=$2/clients/python/src "$tools/python" -B "$scripts/calls.py" "$1-python" "${arguments[@]}" > "calls-$1-python.log" 2>&1 &
  callers+=($!)
  DENO_CERT=$CA "$tools/deno" run --no-config --allow-all "$scripts/calls.mjs" "$2/clients/typescript/src/index.ts" "$1-typescript" \
    "${arguments[@]}" > "calls-$1-typescript.log" 2>&1 &
  callers+=($!)
  await grep -q running "calls-$1-python.log"
  await grep -q running "calls-$1-typescript.log"
}

upgradeUnderLoad() {
  local host pid units
  installEarlier 1 'node gateway' 'node gateway dispatcher' 'node backup'
  TOKEN=$("$EARLIER_BINARY" token create calls --role admin)
  export TOKEN
  startCalls released "$PWD/released"
  startCalls present "$project"
  units=$(for host in 1 2 3; do on $host "$project/deploy/hosts/running.sh"; done)
  installs 0 '3 of 3 nodes alive'
  kill "${callers[@]}"
  for pid in "${callers[@]}"; do wait "$pid"; done
  grep -h longest calls-*.log
  if [ "$old" != "$new" ]; then
    grep -q '^n1 n2 n3: restart together' install.log
    if grep ': restarted' install.log; then return 1; fi
  fi
  [ "$(for host in 1 2 3; do on $host "$project/deploy/hosts/running.sh"; done)" = "${units// $old/ $new}" ]
  installs 0 'nothing had to be changed'
  for host in 1 2 3; do on $host "systemctl stop 'stormo-*'"; done
}

# No refusal may restart a service.
refuse() {
  local before
  installEarlier 4 'node gateway' node node
  seq 200 | jq -c '{key: "key/\(.)", value: .}' | "$EARLIER_BINARY" kv import
  before=$(processesOf 4; processesOf 5)
  installs 1 '^n4 n5 n6: package 1.0.0, .* together' --check
  installs 64 'run this without --only' --only n4
  on 6 'systemctl stop stormo-node'
  installs 64 'must be healthy'
  [ "$(on 4 'stormo --version')" = "$("$EARLIER_BINARY" --version)" ]
  on 6 'systemctl start stormo-node'
  await "$EARLIER_BINARY" status
  on 6 'echo STORMO_NODE_GRACE=soon >> /etc/default/stormo'
  installs 64 'refuses the configuration of n6'
  on 6 'sed -i /GRACE/d /etc/default/stormo'
  on 5 'dpkg --force-confold --install present/*.deb' > apt.log
  grep -q 'none was restarted' apt.log
  [ "$(processesOf 4; processesOf 5)" = "$before" ]
}

# The service manager of n6 fails to stop its node, so the run ends with the others stopped.
interruptAndRepeat() {
  local host
  on 6 'mv /usr/bin/systemctl /usr/bin/systemctl.real
    printf "%s\n" "#!/bin/sh" "[ \"\$*\" != \"stop stormo-node\" ] && exec systemctl.real \"\$@\"" > /usr/bin/systemctl; chmod +x /usr/bin/systemctl'
  installs 64 'may be down: run this again'
  [ "$(protocolsOf 4; protocolsOf 5; protocolsOf 6)" = "$old" ]
  on 6 'mv /usr/bin/systemctl.real /usr/bin/systemctl'
  installs 0 '3 of 3 nodes alive'
  for host in 4 5 6; do [ "$(protocolsOf $host)" = "$new" ]; done
  [ "$("$STORMO" kv scan key/ -o jsonl | wc -l)" = 200 ]
  usePackage earlier
  installs 64 'cannot go back'
  for host in 4 5 6; do on $host "systemctl stop 'stormo-*'"; done
}

# n1 and n2 are upgraded by hand, and n3 is the last old host.
finishLastHost() {
  local host before
  for host in 1 2 3; do on $host 'rm -rf /var/lib/stormo /etc/systemd/system/multi-user.target.wants/stormo-* /run/units/*'; done
  installEarlier 1 'node gateway' node node
  "$EARLIER_BINARY" kv put kept 1
  for host in 1 2; do on $host "dpkg --force-confold --install present/*.deb > /dev/null; systemctl restart 'stormo-*'"; done
  await "$STORMO" kv get kept
  before=$(processesOf 1; processesOf 2)
  installs 0 '3 of 3 nodes alive' --only n3
  [ "$(processesOf 1; processesOf 2)" = "$before" ]
  [ "$("$STORMO" kv get kept)" = 1 ]
}

trap 'showLogs >&2; echo "line $LINENO has failed: $BASH_COMMAND" >&2' ERR
makePackages
steps=(upgradeUnderLoad)
[ "$old" = "$new" ] || steps+=(refuse interruptAndRepeat finishLastHost)
for step in "${steps[@]}"; do
  echo "== $step after $SECONDS s"
  $step
done
echo "the drill has passed after $SECONDS s"
