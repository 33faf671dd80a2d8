# shellcheck shell=bash
# The start of a drill with the arguments PROGRAM NEW-DIRECTORY: namespaces, hosts with an sshd, and install.sh. The drill defines
# `showLogs`, which runs after a wait has failed.
set -Eeuo pipefail
[ $$ = 1 ] || exec unshare --net --pid --mount-proc --kill-child "$0" "$@"
trap 'echo "line $LINENO has failed: $BASH_COMMAND" >&2' ERR
project=$(realpath "$(dirname "$0")/../../..") net=192.0.2.1
STORMO=$(realpath "$1")
mkdir "$2" && cd "$2"
export STORMO PATH=$PATH:/usr/sbin XDG_CONFIG_HOME=$PWD NO_PROXY='*' no_proxy='*'
export SSH_OPTIONS="-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR -i $PWD/key -l root"

on() { # HOST SCRIPT
  # shellcheck disable=SC2029,SC2086
  ssh -n $SSH_OPTIONS -o ControlMaster=auto -o ControlPersist=600 -o "ControlPath=ssh$1" "$net$1" "set -e; cd $PWD; $2"
}

await() {
  local deadline=$((SECONDS + 240))
  until "$@" > /dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || { echo "waited in vain for $*" >&2; showLogs; return 1; }
    sleep 0.3
  done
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

createHosts() { # COUNT
  local host
  mount -t tmpfs tmpfs /run
  ip link set lo up && ip link add site up type bridge && ip address add "$net/24" dev site
  ssh-keygen -q -t ed25519 -N '' -f key
  for host in $(seq "$1"); do
    ip netns add "h$host" && ip link add "v$host" up master site type veth peer eth0 netns "h$host"
    ip -n "h$host" -batch - <<< "link set lo up"$'\n'"link set eth0 up"$'\n'"address add $net$host/24 dev eth0"
    ip netns exec "h$host" "$project/Tests/Process/ProcessTests/Hosts/host.sh" "$PWD/host$host" key.pub > "host$host.log" 2>&1 &
  done
  "$project/deploy/deb/build.sh" "$STORMO" 1.0.0 .
  for host in $(seq "$1"); do await on "$host" true; done
}
