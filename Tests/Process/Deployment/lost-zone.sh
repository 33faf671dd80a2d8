#!/bin/bash
# Loses several hosts of one zone at once, and lets install.sh replace them. It needs root.
#
#     lost-zone.sh PROGRAM NEW-DIRECTORY
#
# shellcheck source=hosts.sh
source "$(dirname "$0")/hosts.sh"

showLogs() { cat install.log; }

zoneC() { # HOST-NUMBER[:NODES]…: writes the inventory, with these hosts in the third zone
  local host
  list 1 'node zone=a' 'node zone=b'
  for host; do
    [[ $host == *:* ]] || host+=:1
    echo "host n${host%:*} $net${host%:*} nodes=${host#*:} zone=c"
  done >> fleet.hosts
}

lose() { local host; for host; do on "$host" "systemctl stop 'stormo-*'; rm -rf /var/lib/stormo /var/lib/stormo-* /etc/stormo"; done; }
member() { { "$STORMO" status -o json || true; } | jq -r --arg name "$1" '.nodes[] | select(.name == $name) | "\(.id) \(.state)"'; }
isDown() { [[ $(member "$1") == *' '@(dead|left) ]]; }
requireKeys() { [ "$("$STORMO" kv scan key/ -o jsonl | wc -l)" = 200 ]; }

installCluster() {
  createHosts 6
  zoneC 3:3 4 5
  installs 0 '7 of 7 nodes alive'
  useHost 1
  seq 200 | jq -c '{key: "key/\(.)", value: .}' | "$STORMO" kv import
}

# n3 returns empty with fewer nodes, n6 follows n4, and n5 is only down.
replaceInOneChange() {
  local before
  before=$(member n5)
  lose 3 4
  on 5 'systemctl stop stormo-node'
  await isDown n5
  zoneC 3:2 5 6
  # This run does not start n5. It must not give n5 up, so the ring refuses the change.
  installs 64 'could not take the place of the lost node n4 ' --only n6
  installs 0 '6 of 6 nodes alive'
  grep -q '^n3,n6: replaces the lost nodes of n3,n4$' install.log
  if grep 'joins the ring' install.log; then return 1; fi
  [ "$(member n5)" = "$before" ]
  requireKeys
}

trap 'showLogs >&2; echo "line $LINENO has failed: $BASH_COMMAND" >&2' ERR
for step in installCluster replaceInOneChange; do
  echo "== $step after $SECONDS s"
  $step
done
echo "the drill has passed after $SECONDS s"
