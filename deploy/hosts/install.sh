#!/bin/bash
# Installs Stormo on the hosts of an inventory, or brings them up to date:
#
#     install.sh [--check] [--only HOST] [--restore BACKUP] INVENTORY PACKAGE.deb
#
# Certificates and secrets are made once and kept in INVENTORY.d, beside the inventory: keep that folder safe, and back it up.
# Running it again changes only what differs, and restarts only what it has changed. --check changes nothing, says what would
# change, and exits with 1 when that is anything. New nodes join the ring, or replace all dead ones that have their names or have
# left the inventory. All nodes of a host (nodes=N) join, restart and are replaced together. The hosts need sshd and Debian's tools;
# this one needs `stormo`, openssl and ssh, whose options can be given as SSH_OPTIONS. Services that the inventory no longer
# lists are stopped. --restore rebuilds a lost cluster from a backup on this machine, before any service but the nodes starts.
# Hosts restart one after the other, unless the package speaks another version of the protocol: then all restart together.
#
# shellcheck disable=SC2016  # Scripts for the hosts are in single quotes, so that nothing is expanded here.
set -euo pipefail
shopt -s extglob

fail() { echo "install.sh: $*" >&2; exit 64; }

check='' only='' backup=''
while [ $# -gt 0 ]; do
  case $1 in
    --check) check=1; shift ;;
    --only) only=${2:?--only needs the name of a host}; shift 2 ;;
    --restore) backup=${2:?--restore needs the folder of a backup}; shift 2 ;;
    --help|-h) sed -n '2,12s/^# \{0,1\}//p' "$0"; exit 0 ;;
    -*) fail "unknown option $1; see --help" ;;
    *) break ;;
  esac
done
[ $# = 2 ] || fail "give the inventory and the package; see --help"
inventory=$1 package=$2
[ -f "$inventory" ] || fail "$inventory is no file"
[ -f "$package" ] || fail "$package is no file; make it with: make deb"
stormo=${STORMO:-$(command -v stormo || true)}
[ -x "$stormo" ] || fail "the command stormo is missing here: install the package on this machine too, or set STORMO"
package=$(realpath -- "$package")
dpkg-deb --field "$package" Package > /dev/null 2>&1 || fail "$package is no Debian package"

scripts=$(dirname -- "$(realpath -- "$0")")
# shellcheck source=inventory.sh
source "$scripts/inventory.sh"
# shellcheck source=restore.sh
source "$scripts/restore.sh"
# shellcheck source=backup.sh
source "$scripts/backup.sh"
# shellcheck source=unlisted.sh
source "$scripts/unlisted.sh"
# shellcheck source=replace.sh
source "$scripts/replace.sh"
# shellcheck source=protocol.sh
source "$scripts/protocol.sh"
[ -z "$only" ] || [[ $only != *' '* && " ${names[*]} " == *" $only "* ]] || fail "$inventory has no host called $only"

# What only this cluster knows ------------------------------------------------------------------------------------------

# A wrong setting would stop one host after the other.
if [ ${#settings[@]} -gt 0 ]; then
  wrong=$(env "${settings[@]}" "$stormo" config show 2>&1 > /dev/null) || fail "$inventory: ${wrong#stormo: }"
fi
if [ ${#nodes[@]} -gt ${#nodeHosts[@]} ] && [ ${#nodeHosts[@]} -lt "$replicas" ]; then
  fail "$inventory: $replicas replicas need as many hosts with nodes, and it has ${#nodeHosts[@]}: add hosts, or add the line" \
    "'set STORMO_NODE_REPLICATION_FACTOR=${#nodeHosts[@]}' (and run 'stormo ring set-replicas ${#nodeHosts[@]}' if the cluster exists)"
fi
chooseBackup
keep=$inventory.d
umask 077
temporary=$(mktemp -d)
trap 'rm -rf "$temporary"' EXIT
if [ -n "$check" ]; then
  # What would be made is made in a copy.
  mkdir "$temporary/keep"
  [ ! -d "$keep" ] || cp -a "$keep/." "$temporary/keep"
  keep=$temporary/keep
fi
mkdir -p "$keep"
# The gateways of an earlier installation keep all applications, since programs may use their routes.
[ -f "$keep/ca/ca.key" ] || [ -f "$keep/founded" ] || touch "$keep/apps-follow-agents"
[ -f "$keep/secret" ] || openssl rand -hex 32 > "$keep/secret"
[ -f "$keep/ca/ca.key" ] || "$stormo" cert init --authority-dir "$keep/ca" --name="$cluster" > /dev/null
certificate() { # NAME HOSTS…: makes it when there is none for these addresses, and renews it in its last month
  local directory=$keep/hosts/$1
  local wanted=${*:2}
  if [ "$(cat "$directory/addresses" 2> /dev/null || echo none)" != "$wanted" ]; then
    rm -rf "$directory"
    if [ $# -gt 1 ]; then "$stormo" cert node "$@" --directory "$directory" --authority-dir "$keep/ca" > /dev/null
    else "$stormo" cert client "$1" --directory "$directory" --authority-dir "$keep/ca" > /dev/null; fi
    echo "$wanted" > "$directory/addresses"
  else
    "$stormo" cert renew "$directory" --expiring 30 --authority-dir "$keep/ca" > /dev/null
  fi
}
certificate admin
for name in "${names[@]}"; do
  host=${login[$name]##*@}
  if [ "$host" = "${address[$name]}" ]; then certificate "$name" "$host" localhost 127.0.0.1
  else certificate "$name" "${address[$name]}" "$host" localhost 127.0.0.1; fi
done

# The cluster -----------------------------------------------------------------------------------------------------------

seeds=$(for name in "${nodes[@]}"; do echo "${endpoint[$name]}"; done | paste -sd,)
credentials=(--cluster="$cluster" --secret-file "$keep/secret" --tls "$keep/hosts/admin")
ask=("${credentials[@]}" --seeds "$seeds")

# The ring as it was last seen, a line for each member: NAME STATE ADDRESS ZONE ID. Empty until a node has answered.
ring=$temporary/ring
: > "$ring"
# Exists once the cluster was bootstrapped, and holds the ring of the last run.
founded=$keep/founded

ringIn() { # STATUS-FILE
  awk '$2 ~ /^(alive|suspect|dead|left|unknown)$/ && $NF ~ /^[0-9a-f]+$/ && length($NF) == 16 { print $1, $2, $3, $4, $NF }' "$1"
}

# A node belongs to one cluster for life, so two rings with a common member are of the same cluster.
isSameCluster() { awk 'NR == FNR { ids[$5]; next } $5 in ids { found = 1 } END { exit !found }' "$1" "$2"; }

isNode() { [[ " ${nodes[*]} " == *" $1 "* ]]; }
hasNodes() { [ -n "${nodeCount[$1]:-}" ]; } # HOST
isSelected() { [ -z "$only" ] || [ "$only" = "$1" ]; }
livingMember() { awk -v name="$1" '$1 "" == name && $2 == "alive"' "$ring"; }
isAlive() { [ -n "$(livingMember "$1")" ]; }
isInPlace() { [ "$(livingMember "$1" | cut -d' ' -f3)" = "${endpoint[$1]}" ]; }

everyNode() { # HOST PREDICATE
  local node
  for node in $(nodesOf "$1"); do "$2" "$node" || return 1; done
}

# Whether a host has a living member of the ring.
isUp() { awk -v host="$1" '{ sub(/@.*/, "", $1) } $1 "" == host && $2 == "alive" { found = 1 } END { exit !found }' "$ring"; }

# Asks every node by itself, because a request to all seeds shows only the cluster of the quickest. Fails on two clusters.
survey() {
  local name witness='' refusing='' view
  local -A asking
  for name in "${nodes[@]}"; do
    "$stormo" status "${credentials[@]}" --seeds "${endpoint[$name]}" --timeout 3s > "$temporary/status.$name" 2>&1 &
    asking[$name]=$!
  done
  for name in "${nodes[@]}"; do
    local code=0
    wait "${asking[$name]}" || code=$?
    [ $code != 78 ] || refusing=$name
    view=$temporary/ring.$name
    ringIn "$temporary/status.$name" > "$view"
    [ -s "$view" ] || continue
    if [ -z "$witness" ]; then witness=$name; cp "$view" "$ring"; fi
    isSameCluster "$ring" "$view" ||
      fail "$witness and $name are in two different clusters, with the rings ($(cut -d' ' -f1 "$ring" | paste -sd' ')) and" \
        "($(cut -d' ' -f1 "$view" | paste -sd' ')). On the hosts of the unwanted one, save what you need ('stormo backup save')," \
        "run \"systemctl stop 'stormo-*'\" and move /var/lib/stormo and /var/lib/stormo-N aside; then run this again"
  done
  # A single refusal may be that of a certificate which this run renews.
  if [ -z "$witness" ] && [ -n "$refusing" ]; then
    cat "$temporary/status.$refusing" >&2
    fail "the cluster refuses what is kept in $inventory.d; when its secret was changed since, write the new one into $inventory.d/secret"
  fi
  [ -z "$witness" ] || [ -n "$backup" ] || [ ! -s "$founded" ] || isSameCluster "$founded" "$ring" ||
    fail "$witness is in another cluster than the one that was installed from $inventory: it has probably lost its data." \
      "Put the data back, give --restore BACKUP, or remove $inventory.d/founded to go on with this cluster"
}

# Reads the status again, and its exit code into $health. Fails when no node of this cluster has answered with a ring.
refresh() {
  health=0
  "$stormo" status "${ask[@]}" --timeout 3s > "$temporary/status" 2>&1 || health=$?
  ringIn "$temporary/status" > "$ring.new"
  [ -s "$ring.new" ] && { [ ! -s "$ring" ] || isSameCluster "$ring" "$ring.new"; } && mv "$ring.new" "$ring"
}

isWaitingToJoin() { [[ " $(waitingNodes | paste -sd' ') " == *" $1 "* ]]; } # NODE

joinRing() { # HOST: gives those of its nodes that are not in the ring their share
  ! everyNode "$1" isInPlace || return 0
  differs=1
  echo "$1: joins the ring"
  "$stormo" ring add "$1" "${ask[@]}" --wait || fail "$1 runs, and could not be given its share of the keys"
  refresh || true
}

# The ring fixes a member's zone when it joins: a changed configuration alone would move no replica.
refuseChangedZones() {
  local name present
  for name in "${nodeHosts[@]}"; do
    present=$(livingMember "$name" | cut -d' ' -f4)
    [ -z "$present" ] || [ "$present" = "${zone[$name]}" ] ||
      fail "$name is in the ring with zone=$present, and the inventory says zone=${zone[$name]}. Write zone=$present again, or" \
        "run 'stormo ring remove $name --wait' and then this again, which adds it in the new zone"
  done
}

# Hosts -----------------------------------------------------------------------------------------------------------------

# One word for any POSIX shell.
shellWord() { printf "'%s'" "${1//\'/\'\\\'\'}"; }

on() { # NAME SCRIPT ARGUMENTS…: runs a constant script there, in bash and as root. All variable text goes into the arguments.
  local word line='set -- bash -c'
  for word in "$2" install.sh "${@:3}"; do line+=" $(shellWord "$word")"; done
  # shellcheck disable=SC2086
  ssh -o BatchMode=yes -o ConnectTimeout=10 -o ControlMaster=auto -o ControlPersist=60 -o "ControlPath=$temporary/%C" ${SSH_OPTIONS:-} \
    -p "${sshPort[$1]}" -- "${login[$1]}" "$line"'; [ "$(id -u)" = 0 ] || set -- sudo -n "$@"; exec "$@"'
}

showLog() { # NAME UNIT
  on "$1" 'journalctl -q -u "$1" -n 10 --no-pager 2> /dev/null | grep . || tail -n 10 "/var/log/$1.log"' "$2" >&2 || true
}

yamlText() { printf "'%s'" "${1//\'/\'\'}"; }

configuration() { # NAME
  local any=0.0.0.0 host=${address[$1]}
  if [[ $host == *:* ]] || { ! getent ahostsv4 "$host" && getent ahostsv6 "$host"; } > /dev/null; then any='[::]'; fi
  [[ $host != *:* ]] || host="[$host]"
  # A bootstrap needs the vote of every node, and a node that has a ring never votes: while one has its data, the others only join.
  cat << END
# Written by install.sh, which replaces what is changed here: edit its inventory instead.
cluster: $(yamlText "$cluster")
seeds: '$seeds'
secret-file: /etc/stormo/secret
accepted-secret-file: /etc/stormo/secret.accepted
tls: /etc/stormo/tls
node:
  name: '$1'
  listen: '$any:7400'
  advertise: '$host:7400'
  zone: $(yamlText "${zone[$1]}")
  data: /var/lib/stormo
  bootstrap-expect: ${#nodes[@]}
gateway:
  name: gateway-$1
  listen: '$any:8080'
END
  [ ! -f "$keep/apps-follow-agents" ] || [[ " ${runs[$1]}" != *" gateway "* ]] || echo "  apps: '$(applications)'"
}

# Lines of the configuration that only a starting process needs: running ones learn the nodes from the cluster.
startupLines='^(seeds|  bootstrap-expect):'

# Within double quotes, systemd reads the same four escapes as a shell.
environment() {
  local setting
  echo "# Written by install.sh."
  for setting in "${settings[@]}"; do printf '%s\n' "$setting" | sed 's/[\\"$`]/\\&/g; s/=\(.*\)/="\1"/'; done
}

# What is restarted only when this run gets so far is noted on the host, for the next run.
pending=/etc/stormo/restart-pending
version=$(dpkg-deb --field "$package" Version)
build=$(sha256sum < "$package" | cut -d' ' -f1)

# What each host had before this run, a fact on each line.
declare -A facts
has() { [[ $'\n'${facts[$1]:-}$'\n' == *$'\n'"$2"$'\n'* ]]; }

inspect() { # NAME
  facts[$1]=$(on "$1" 'cd /; exec 2> /dev/null
    cat /etc/stormo/build; ls "$1"
    ls /var/lib/stormo{,-[0-9]*}/IDENTITY | grep . && echo "a node has run"
    sha256sum /etc/stormo/{stormo.yaml,secret,secret.accepted} /etc/stormo/tls/* /etc/default/stormo
    grep -Ev "$2" /etc/stormo/stormo.yaml | sha256sum
    sed "s/^/installed /" "$3"; sha256sum "${@:4}"
    dpkg-query -W -f "package \${db:Status-Status} \${Version}\n" stormo; true' \
    "$pending" "$startupLines" "$backupSums" "${backupFiles[@]}") ||
    fail "$1 (${login[$1]}) cannot be reached by ssh, or gives no rights of root; nothing was changed." \
      "If it is lost, write the host that replaces it into the inventory instead"
}

put() { # NAME SOURCE TARGET [PENDING]: notes the file when it differs there, and replaces it
  ! has "$1" "$(sha256sum < "$2" | cut -d' ' -f1)  $3" || return 0
  changes+=("$3")
  [ -z "${4:-}" ] || restart=1
  [ -n "$check" ] ||
    on "$1" '[ -z "$2" ] || touch "$2"; install -D -m 640 -o root -g stormo /dev/stdin "$1.new" && mv "$1.new" "$1"' "$3" "${4:-}" < "$2"
}

drop() { # NAME TARGET: notes a file that is there, and removes it
  [[ ${facts[$1]}$'\n' == *"  $2"$'\n'* ]] || return 0
  changes+=("$2 goes")
  [ -n "$check" ] || on "$1" 'rm -f "$1"' "$2"
}

installPackage() { # NAME
  local copy=/var/cache/stormo.deb
  # On a file system that the hosts share it is there already. The copy is checked, since others may write to the original.
  on "$1" '[ -f "$1" ] && cat < "$1" > "$2" && [ "$(sha256sum < "$2")" = "$3  -" ]' "$package" "$copy" "$build" 2> /dev/null ||
    on "$1" 'cat > "$1"' "$copy" < "$package" || return 1
  # Without a restart of what runs: that comes later, when the others can do without it.
  # The configuration is this script's, whatever the package brings. A new host needs apt's lists for the dependencies.
  on "$1" 'file=$1 build=$2
    install -d /etc/stormo; touch "$3" /run/stormo-installation; trap "rm -f /run/stormo-installation \"\$file\"" EXIT
    export DEBIAN_FRONTEND=noninteractive; dpkg --force-confold --configure -a > /dev/null 2>&1
    byApt() {
      apt-get install -y -q --no-install-recommends -o DPkg::Lock::Timeout=120 --allow-downgrades -o Dpkg::Options::=--force-confold "$file"
    }
    log=$({ byApt || { apt-get update -q && byApt; } || dpkg --force-confold -i "$file"; } 2>&1) || { echo "$log"; exit 1; }
    install -d -m 750 -g stormo /etc/stormo; echo "$build" > /etc/stormo/build' "$copy" "$build" "$pending"
}

# Brings a host's package and files up to date, and sets $restart when its services have to start again.
updateFiles() { # NAME
  local changes=() file needsRestart=$pending
  restart=''
  if has "$1" "$pending"; then changes+=("a restart that is due") restart=1; fi
  if ! has "$1" "$build" || ! has "$1" "package installed $version"; then
    changes+=("package $version") restart=1
    [ -n "$check" ] || installPackage "$1" || fail "the package cannot be installed on $1; the hosts after it were not touched"
  fi
  configuration "$1" > "$temporary/stormo.yaml"
  environment > "$temporary/environment"
  if { isUp "$1" || ! hasNodes "$1"; } && has "$1" "$(grep -Ev "$startupLines" "$temporary/stormo.yaml" | sha256sum)"; then
    needsRestart=''
  fi
  put "$1" "$temporary/stormo.yaml" /etc/stormo/stormo.yaml "$needsRestart"
  put "$1" "$temporary/environment" /etc/default/stormo "$pending"
  # Running services take these over by themselves.
  put "$1" "$keep/secret" /etc/stormo/secret
  if [ -f "$keep/secret.accepted" ]; then put "$1" "$keep/secret.accepted" /etc/stormo/secret.accepted
  else drop "$1" /etc/stormo/secret.accepted; fi
  for file in ca.crt stormo.key stormo.crt; do put "$1" "$keep/hosts/$1/$file" "/etc/stormo/tls/$file"; done
  updateBackupFiles "$1"
  [[ " ${changes[*]}" != *" /etc/stormo/secret"* ]] || renewed=1
  [ ${#changes[@]} -gt 0 ] || return 0
  differs=1
  echo "$1: $(printf '%s, ' "${changes[@]}" | sed 's/, $//')"
}

units() { # NAME: those of a host, or in a new cluster only its nodes: the others need a cluster, and gateways need users
  local word node
  for word in ${runs[$1]}; do
    [ -z "$isNew" ] || [ "$word" = node ] || continue
    case $word in
      node) for node in $(nodesOf "$1"); do unitOf "$node"; done ;;
      gateway|backup) echo "stormo-$word" ;;
      *) echo "stormo-agent@$word" ;;
    esac
  done
}

startServices() { # NAME: restarts them when $restart is set
  local started
  mapfile -t started < <(units "$1")
  [ ${#started[@]} -gt 0 ] || return 0
  if [ -z "$restart" ]; then
    on "$1" 'systemctl enable --now --no-block "$@" > /dev/null 2>&1' "${started[@]}"
    return
  fi
  if hasNodes "$1" && isUp "$1" && ! "$stormo" node drain "$1" "${ask[@]}" --wait 2m --accept-pause; then
    fail "$1 cannot be restarted without harm; its files are new, what runs there is not: see above, and run this again then"
  fi
  # The nodes are stopped first, so that a previous process is not mistaken for the new one.
  on "$1" 'pending=$1; shift; systemctl daemon-reload; systemctl enable "$@" > /dev/null 2>&1
    nodes=(); for unit; do [[ $unit != stormo-node* ]] || nodes+=("$unit"); done
    [ ${#nodes[@]} = 0 ] || systemctl stop "${nodes[@]}"
    systemctl restart --no-block "$@" && rm -f "$pending"' "$pending" "${started[@]}"
  echo "$1: restarted ${started[*]}"
}

awaitNode() { # NAME: waits until it runs in the cluster, in the ring or outside
  local deadline=$((SECONDS + 90))
  until refresh && { isInPlace "$1" || isWaitingToJoin "$1"; }; do
    if [ $SECONDS -ge $deadline ]; then
      showLog "${1%@*}" "$(unitOf "$1")"
      survey
      fail "$1 does not come back, or finds no cluster; no further host was restarted"
    fi
    sleep 1
  done
}

# A gateway says only when it starts what it cannot use, and is ready only while it reaches its cluster.
awaitGateway() { # NAME
  on "$1" 'request() { printf "GET /ready HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"; }
    plain() { exec 3<> "/dev/tcp/${1//[][]/}/$2" && request >&3 && timeout 5 cat <&3; }
    while [ $SECONDS -lt 30 ]; do
      { request | timeout 5 openssl s_client -quiet -connect "$1:$2"; (plain "$@"); } 2> /dev/null | grep -aq "^HTTP/1.1 200" && exit 0
      sleep 0.5
    done; exit 1' "$gatewayHost" "$gatewayPort" && return 0
  showLog "$1" stormo-gateway
  fail "the gateway on $1 is not ready on port $gatewayPort: see above"
}

# Adds the first user, and starts what a new cluster has held back.
openCluster() {
  if [[ " ${runs[*]}" == *"gateway "* ]] && ! "$stormo" user list "${ask[@]}" -o json | grep '"name"' > /dev/null; then
    echo
    echo "Gateways begin to serve with the first user. Its password is shown only now:"
    "$stormo" user add admin --role admin --generate "${ask[@]}"
    echo
  fi
  [ -n "$isNew" ] || return 0
  isNew='' restart=''
  for name in "${first[@]}" "${last[@]}"; do startServices "$name"; done
}

# The installation ------------------------------------------------------------------------------------------------------

differs='' renewed='' restart='' health=0 isNew='' wasRunning=''
upgradeProtocol
survey
refuseChangedZones
if [ -s "$ring" ]; then wasRunning=1; elif [ ! -f "$founded" ]; then isNew=1; fi

# Nodes that are down or new go first: the others can be restarted only with them. A host that has lost only some of its
# nodes has both turns: those are started in the first, and it is restarted in the second.
first=() last=() hasData=''
for name in "${names[@]}"; do
  isSelected "$name" || continue
  inspect "$name"
  if hasNodes "$name" && has "$name" 'a node has run'; then hasData=1; fi
  if hasNodes "$name" && { ! isUp "$name" || hasDeadMember "$name"; }; then first+=("$name"); fi
  if ! hasNodes "$name" || isUp "$name"; then last+=("$name"); fi
done
[ -z "$backup" ] || beginRestore
[ -n "$wasRunning$isNew$hasData" ] ||
  fail "the cluster $cluster exists, but no node answers and ${only:-every host} is without data; nothing was changed. Bring a node" \
    "with its data back, give --restore BACKUP, or remove $inventory.d/founded to bootstrap an empty cluster"

for name in "${first[@]}"; do
  differs=1
  if isUp "$name"; then
    echo "$name: not all its nodes are running members of the ring"
    [ -z "$check" ] || continue
    updateFiles "$name"
    inspect "$name"
    restart=''
  else
    [ -n "$isNew" ] || echo "$name: is not a running member of the ring"
    updateFiles "$name"
    [ -z "$check" ] || continue
  fi
  startServices "$name"
  # A version that does not start stays on one host. Where no node ran, none is of use before the others are there.
  [ -z "$wasRunning" ] || everyNode "$name" awaitNode
done
if [ -z "$check" ]; then
  [ -n "$wasRunning" ] || for name in "${first[@]}"; do everyNode "$name" awaitNode; done
  # A ring with a dead member cannot grow.
  replaceLost "${first[@]}"
  for name in "${first[@]}"; do [ "${nodeCount[$name]}" != 1 ] || joinRing "$name"; done
fi
for name in "${last[@]}"; do
  updateFiles "$name"
  if hasNodes "$name" && ! everyNode "$name" isAlive; then
    differs=1
    [ -z "$check" ] || echo "$name: not all of its ${nodeCount[$name]} nodes are in the ring"
  fi
  [ -z "$check" ] || continue
  startServices "$name"
  ! hasNodes "$name" || everyNode "$name" awaitNode
done
# A host's further nodes join last: the ring takes them only when all nodes run a version that knows hosts.
if [ -z "$check" ]; then
  replaceLost "${last[@]}"
  for name in "${first[@]}" "${last[@]}"; do ! hasNodes "$name" || joinRing "$name"; done
fi

stopUnlistedServices
# Dead members can leave only together.
dead=$(while read -r name state _; do [ "$state" = alive ] || isNode "$name" || echo "$name"; done < "$ring" | paste -sd,)
while read -r name state _; do
  ! isNode "$name" || continue
  if [ "$state" = alive ]; then leaving=$name; else leaving=$dead; fi
  echo "$name has a share of the keys and is not in the inventory: add it, or take it out with 'stormo ring remove $leaving --wait' and run this again"
  [ -z "$check" ] || differs=1
done < "$ring"
if [ -n "$check" ]; then
  [ -n "$differs" ] || echo "everything is as the inventory says"
  exit "${differs:-0}"
fi
# Running processes take a new secret over within five seconds; the next step of its change may come only then.
[ -z "$renewed" ] || sleep 6
survey
refuseChangedZones
[ ! -s "$ring" ] || cp "$ring" "$founded"
# A restored cluster may be unhealthy for lack of its workers, so they start first.
if [ -n "$backup" ]; then finishRestore; openCluster; fi
deadline=$((SECONDS + 45))
until refresh && [ $health = 0 ]; do
  if [ $SECONDS -ge $deadline ]; then
    [ $health != 0 ] || fail "the seeds answer for another cluster than before: run this again"
    cat "$temporary/status"
    exit 1
  fi
  sleep 1
done

openCluster
for name in "${first[@]}" "${last[@]}"; do [[ " ${runs[$name]}" != *" gateway "* ]] || awaitGateway "$name"; done

# The status says "ok" of the ring that it sees. It is shown only when every node of the inventory has answered as a member of it.
absent=()
for name in "${nodes[@]}"; do
  if ! isInPlace "$name" || [ ! -s "$temporary/ring.$name" ]; then absent+=("$name"); fi
done
if [ ${#absent[@]} = 0 ]; then
  cat "$temporary/status"
  [ -n "$differs" ] || echo "nothing had to be changed"
elif [ -n "$only" ] && [[ " ${absent[*]%@*} " != *" $only "* ]]; then
  echo "$only is installed; not seen in the ring: ${absent[*]}"
else
  fail "not every node answers as a member of the ring: ${absent[*]}"
fi
