# shellcheck shell=bash
# Part of install.sh: upgrades the services that speak another version of the protocol than the package. They cannot work beside
# upgraded ones, so they restart together. Only the package changes here; the other files follow as in any run.
#
# shellcheck disable=SC2016,SC2034,SC2154  # The variables are shared with install.sh, and the hosts expand their scripts.

protocol=$(dpkg-deb --field "$package" Stormo-Protocol)
protocol=${protocol:-1}

askRunning() { on "$1" 'sh -c "$1" running.sh "${@:2}"' "$(cat "$scripts/running.sh")" "${@:2}" < /dev/null; } # NAME ARGUMENTS…

together() { # FUNCTION NAMES…: calls it for all hosts at once, and fails once all have ended if one has failed
  local name pid pids=() code=0
  for name in "${@:2}"; do "$1" "$name" & pids+=($!); done
  for pid in "${pids[@]}"; do wait "$pid" || code=1; done
  return $code
}

# A host that cannot be reached counts as running nothing. If this run needs that host, `inspect` reports it.
readProtocols() { # NAME
  local code=0
  askRunning "$1" > "$temporary/protocols.$1" 2> "$temporary/errors.$1" || code=$?
  [ $code = 0 ] || [ $code = 255 ] || { sed "s/^/$1: /" "$temporary/errors.$1" >&2; return 1; }
}

olderUnits() { awk -v wanted="$protocol" '$2 < wanted { print $1 }' "$temporary/protocols.$1"; } # NAME

# Whether a host has changed sides already, or an interrupted run has stopped it. The old cluster then has a problem that only
# the upgrade ends.
isSplit() {
  local name
  for name in "${names[@]}"; do
    ! grep -q "^stormo-node.* $protocol\$" "$temporary/protocols.$name" || return 0
    if hasNodes "$name" && has "$name" "$build" && ! grep -q ^stormo-node "$temporary/protocols.$name"; then return 0; fi
  done
  return 1
}

# Only an old program can judge the old cluster.
requireHealthyCluster() { # OLD-HOSTS…
  local name unit deadline=$((SECONDS + 30)) asking=(status --config /etc/stormo/stormo.yaml --timeout 3s)
  for name; do
    unit=$(olderUnits "$name" | sed -n '/^stormo-node/{p;q}')
    [ -n "$unit" ] || continue
    until askRunning "$name" "$unit" "${asking[@]}" > "$temporary/status" 2>&1 ||
      advisesOnlyNewPlacement "$(askRunning "$name" "$unit" "${asking[@]}" -o json 2> /dev/null)"; do
      if [ $SECONDS -ge $deadline ]; then
        cat "$temporary/status" >&2
        fail "the upgrade restarts the whole cluster, which must be healthy for that; nothing was changed. Mend the problem" \
          "above, if necessary by running this with the package that is installed, and run this again"
      fi
      sleep 1
    done
    return
  done
}

prepareHost() { # NAME
  if ! has "$1" "$build" || ! has "$1" "package installed $version"; then
    echo "$1: package $version"
    installPackage "$1" || fail "the package cannot be installed on $1; nothing was restarted. Run this again when that is mended"
  fi
  on "$1" 'set -a; [ ! -f /etc/default/stormo ] || . /etc/default/stormo
    stormo config show --config /etc/stormo/stormo.yaml > /dev/null' < /dev/null ||
    fail "the new program refuses the configuration of $1; nothing was restarted. Correct it there, and run this again"
  presentUnits "$1" > "$temporary/units.$1"
}

control() { # NAME PATTERN SCRIPT: runs the script with those of a host's services that match, if there are any
  local matching
  mapfile -t matching < <(grep -E "^stormo-($2)" "$temporary/units.$1")
  [ ${#matching[@]} = 0 ] || on "$1" "$3" "${matching[@]}" < /dev/null
}

stopWorkers() { control "$1" 'backup|agent' 'systemctl stop "$@"'; }
# The service manager starts a gateway after its host's node, and the gateway listens only once it reaches the cluster.
startServers() { control "$1" 'node|gateway' 'systemctl start "$@"'; }
startWorkers() { control "$1" 'backup|agent' 'systemctl start "$@"'; }
endPendingRestart() { on "$1" 'rm -f "$1"' "$pending" < /dev/null; }

# Once its port is closed, a gateway's requests end within moments, but idle TLS connections can keep it for five more seconds. Clients
# wait during those, and the gateway stores nothing itself.
stopGateway() { # NAME
  grep -qx stormo-gateway "$temporary/units.$1" || return 0
  on "$1" 'systemctl stop --no-block stormo-gateway || exit
    while [ $SECONDS -lt 30 ] && (: <> "/dev/tcp/${1//[][]/}/$2") 2> /dev/null; do sleep 0.1; done
    sleep 0.3; systemctl kill --signal=KILL stormo-gateway 2> /dev/null; systemctl stop stormo-gateway' "$gatewayHost" "$gatewayPort" < /dev/null
}

# The last node would try for two seconds to hand its partitions over. All that it has confirmed is on its disk.
stopNodes() { # NAME
  control "$1" node 'timeout 0.6 systemctl stop "$@"; code=$?; [ $code = 124 ] || exit $code
    systemctl kill --signal=KILL "$@" 2> /dev/null; systemctl stop "$@"'
}

# Clients wait from the gateways' stop until their start, so whatever may be slow happens outside of that time.
restartTogether() { # OLD-HOSTS…
  local step name node
  echo "$*: restart together; if this run is interrupted, repeat it"
  for step in stopWorkers endPendingRestart stopGateway stopNodes; do
    together $step "$@" || fail "not all services could be stopped, and the cluster may be down: run this again"
  done
  # What fails to start is reported later, after everything else has had its chance.
  for step in startServers startWorkers; do together $step "${installed[@]}" || true; done
  for name in "${installed[@]}"; do
    hasNodes "$name" || continue
    for node in $(nodesOf "$name"); do ! grep -qx "$(unitOf "$node")" "$temporary/units.$name" || awaitNode "$node"; done
  done
}

upgradeProtocol() {
  local name old=() installed=()
  together readProtocols "${names[@]}" || fail "the running services cannot be examined; nothing was changed"
  for name in "${names[@]}"; do
    awk -v wanted="$protocol" '$2 > wanted { exit 1 }' "$temporary/protocols.$name" ||
      fail "$name runs a later release than $version, and a cluster cannot go back; nothing was changed"
    [ -z "$(olderUnits "$name")" ] || old+=("$name")
  done
  [ ${#old[@]} -gt 0 ] || return 0
  [ -z "$only" ] || [ "${old[*]}" = "$only" ] ||
    fail "$version speaks another version of the protocol than the services on ${old[*]}, which must restart together: run this without --only"
  for name in "${names[@]}"; do
    isSelected "$name" || continue
    inspect "$name"
    [[ ${facts[$name]} != *' /etc/stormo/stormo.yaml'* && -z $(olderUnits "$name") ]] || installed+=("$name")
  done
  isSplit || requireHealthyCluster "${old[@]}"
  if [ -n "$check" ]; then
    echo "${old[*]}: package $version, which speaks version $protocol of the protocol, and a restart of all their services together"
    exit 1
  fi
  for name in "${installed[@]}"; do prepareHost "$name"; done
  restartTogether "${old[@]}"
  differs=1
}
