# shellcheck shell=bash
# Part of install.sh: reads and checks $inventory, and calls `fail` for a wrong line. It sets `cluster`, `settings`, the hosts'
# `names`, the `nodeHosts` among them and their `nodes`; for each host `address`, `runs`, `zone`, `login`, `sshPort` and
# `nodeCount`; and for each node its `endpoint`.
#
# shellcheck disable=SC2034,SC2154  # The variables are shared with install.sh.

isIPv6() { # TEXT
  local rest=${1/%:+([0-9]).+([0-9]).+([0-9]).+([0-9])/:0:0} groups='[0-9A-Fa-f]{1,4}(:[0-9A-Fa-f]{1,4})*'
  local colons=${rest//[^:]/}
  [[ $rest =~ ^$groups$ && ${#colons} = 7 ]] || [[ $rest =~ ^($groups)?::($groups)?$ && ${#colons} -le 7 ]]
}

isHost() { # TEXT: a name or an IP address
  if [[ $1 == *:* ]]; then isIPv6 "$1"
  elif [[ $1 =~ ^[0-9.]+$ ]]; then [[ $1. =~ ^((25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])\.){4}$ ]]
  else [[ $1 =~ ^[A-Za-z0-9_][A-Za-z0-9._-]*$ ]]; fi
}

unbracketed() { if [[ $1 =~ ^\[(.*:.*)\]$ ]]; then printf %s "${BASH_REMATCH[1]}"; else printf %s "$1"; fi; }

setLogin() { # NAME [USER@]HOST[:PORT], where an IPv6 address needs brackets before a port
  local user='' host=$2 port=22
  if [[ $host =~ ^([A-Za-z0-9_][A-Za-z0-9._@-]*@)(.*)$ ]]; then user=${BASH_REMATCH[1]} host=${BASH_REMATCH[2]}; fi
  if [[ $host =~ ^(\[.*\]|[^:]*):([0-9]{1,5})$ ]]; then host=${BASH_REMATCH[1]} port=${BASH_REMATCH[2]}; fi
  host=$(unbracketed "$host")
  isHost "$host" || fail "$here: expected ssh=[USER@]HOST[:PORT], found '$2'"
  login[$1]=$user$host sshPort[$1]=$port
}

# The members of a ring, at most.
nodesMax=64
cluster='' names=() settings=()
declare -A address endpoint runs zone login sshPort nodeCount
agents=" $("$stormo" agent --help | sed -n '/^SUBCOMMANDS/,/^$/s/^  \([a-z][a-z-]*\) .*/\1/p' | tr '\n' ' ')"
number=0
while read -r -a words || [ ${#words[@]} -gt 0 ]; do
  number=$((number + 1))
  words=("${words[@]%$'\r'}")
  [ ${#words[@]} != 1 ] || [ -n "${words[0]}" ] || continue
  [ ${#words[@]} -gt 0 ] || continue
  here="$inventory:$number"
  case ${words[0]} in
    '#'*) ;;
    cluster)
      [ ${#words[@]} = 2 ] || fail "$here: expected: cluster NAME"
      [ -z "$cluster" ] || fail "$here: the cluster is called $cluster already: an inventory is of one cluster"
      cluster=${words[1]} ;;
    set)
      [[ ${words[*]:1} =~ ^STORMO_[A-Z_]+=.+ ]] || fail "$here: expected: set STORMO_NAME=value"
      case ${words[1]%%=*} in
        STORMO_CLUSTER) fail "$here: the cluster's name is given by a line of its own: cluster ${words[1]#*=}" ;;
        STORMO_SEEDS|STORMO_SECRET_FILE|STORMO_ACCEPTED_SECRET_FILE|STORMO_TLS|STORMO_GATEWAY_NAME|STORMO_NODE_NAME|\
        STORMO_NODE_LISTEN|STORMO_NODE_ADVERTISE|STORMO_NODE_ZONE|STORMO_NODE_DATA|STORMO_NODE_BOOTSTRAP_EXPECT|\
        STORMO_NODE_INSTANCE)
          fail "$here: ${words[1]%%=*} is set by this script, for each host as it needs it: take the line out" ;;
      esac
      setting=${words[*]:1}
      # Quotes around the whole value are not part of it.
      if [[ $setting =~ ^([A-Z_]+=)(\"(.*)\"|\'(.*)\')$ ]]; then setting=${BASH_REMATCH[1]}${BASH_REMATCH[3]}${BASH_REMATCH[4]}; fi
      settings+=("$setting") ;;
    host)
      [ ${#words[@]} -ge 4 ] || fail "$here: expected: host NAME ADDRESS WHAT-RUNS-THERE…"
      name=${words[1]}
      [[ $name =~ ^[A-Za-z0-9][A-Za-z0-9.-]*$ ]] || fail "$here: '$name' is no name for a host"
      [ "$name" != admin ] || fail "$here: no host can be called admin: that is whose certificate commands use"
      [ -z "${address[$name]:-}" ] || fail "$here: $name is there twice"
      host=$(unbracketed "${words[2]}")
      isHost "$host" || fail "$here: '${words[2]}' is no IP address and no host name"
      for other in "${names[@]}"; do
        [ "${address[$other],,}" != "${host,,}" ] || fail "$here: $name has the address of $other"
      done
      names+=("$name") address[$name]=$host zone[$name]=default runs[$name]='' counted=''
      setLogin "$name" "$host"
      for word in "${words[@]:3}"; do
        case $word in
          zone=?*) zone[$name]=${word#*=} ;;
          ssh=?*) setLogin "$name" "${word#*=}" ;;
          node|nodes=*)
            [[ $word =~ ^node(s=([1-9][0-9]?))?$ ]] || fail "$here: expected nodes=1 to nodes=$nodesMax, found '$word'"
            [ -z "${nodeCount[$name]:-}" ] || [ "$word" != node ] || continue
            [ "$word" = node ] || [ "${counted:=$word}" = "$word" ] || fail "$here: $name has both $counted and $word"
            [ -n "${nodeCount[$name]:-}" ] || runs[$name]+='node '
            nodeCount[$name]=${BASH_REMATCH[2]:-1} ;;
          gateway|backup) runs[$name]+="$word " ;;
          '#'*) break ;;
          *)
            [[ $agents == *" $word "* ]] || fail "$here: '$word' does not run anywhere: expected node, nodes=…, gateway, backup,${agents}zone=… or ssh=…"
            runs[$name]+="$word " ;;
        esac
      done
      [ -n "${runs[$name]}" ] || fail "$here: nothing runs on $name: expected node, gateway or agents" ;;
    *) fail "$here: '${words[0]}' is unknown: expected cluster, set or host" ;;
  esac
done < "$inventory"

nodesOf() { # HOST: its first node is called like it, the others HOST@2, HOST@3 and so on
  echo "$1"
  seq -f "$1@%g" 2 "${nodeCount[$1]}"
}

applications() { # prints the applications whose agents run on some host
  local found=''
  [[ " ${runs[*]}" != *' '@(dispatcher|drone-sim|order-gen|delivery-webhooks)' '* ]] || found=fleet
  [[ " ${runs[*]}" != *' '@(ingestor|detector|sensor-sim|mqtt)' '* ]] || found+=${found:+,}energy
  echo "${found:-none}"
}

unitOf() { if [[ $1 == *@* ]]; then echo "stormo-node@${1#*@}"; else echo stormo-node; fi; } # NODE

cluster=${cluster:-stormo} nodeHosts=() nodes=()
for name in "${names[@]}"; do
  [ -n "${nodeCount[$name]:-}" ] || continue
  nodeHosts+=("$name") host=${address[$name]} port=7400
  [[ $host != *:* ]] || host="[$host]"
  for node in $(nodesOf "$name"); do nodes+=("$node") endpoint[$node]=$host:$((port++)); done
done
[ ${#nodes[@]} -gt 0 ] || fail "$inventory has no host with a node"
[ ${#nodes[@]} -le $nodesMax ] || fail "$inventory has ${#nodes[@]} nodes, and a cluster has at most $nodesMax"
gatewayHost=127.0.0.1 gatewayPort=8080 replicas=3
for setting in "${settings[@]}"; do
  case $setting in
    STORMO_NODE_REPLICATION_FACTOR=*) replicas=${setting#*=} ;;
    STORMO_GATEWAY_LISTEN=@(0.0.0.0|\[::\]):*) gatewayPort=${setting##*:} ;;
    STORMO_GATEWAY_LISTEN=*) host=${setting#*=} gatewayPort=${setting##*:} gatewayHost=${host%:*} ;;
    STORMO_METRICS=*:0) ;;
    STORMO_METRICS=*)
      for name in "${names[@]}"; do
        read -r -a words <<< "${runs[$name]}"
        [ ${#words[@]} = 1 ] || fail "$inventory: STORMO_METRICS is one address, and $name runs ${#words[@]} processes (${runs[$name]% }): take it out; gateways report the metrics of all nodes"
      done ;;
  esac
done
