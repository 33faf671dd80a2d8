# shellcheck shell=bash
# Part of install.sh: replaces the lost members of the ring. All leave in one change, because a dead one that stayed would have to
# copy keys.
#
# shellcheck disable=SC2034,SC2154  # The variables are shared with install.sh.

# Prints the nodes that run in the cluster without being in the ring, unless a member of the same name is taken to run.
waitingNodes() {
  { "$stormo" member list "${ask[@]}" --timeout 3s 2> /dev/null || true; } |
    awk '$2 == "node" && $3 ~ /^(alive|suspect)$/ { if ($4 == "no") outside[$1]; else inside[$1] }
      END { for (name in outside) if (!(name in inside)) print name }'
}

hasDeadMember() { awk -v host="$1" '{ sub(/@.*/, "", $1) } $1 "" == host && $2 != "alive" { found = 1 } END { exit !found }' "$ring"; }

# Whether a dead member cannot return. On a host of the inventory, that needs evidence that its data is gone.
isLost() { # NODE WAITING-NODES
  local host=${1%@*} directory=/var/lib/stormo
  [ -n "${address[$host]:-}" ] || return 0
  [[ " $2 " != *" $1 "* ]] || return 0
  [[ $1 != *@* ]] || directory+=-${1#*@}
  # A reinstalled host may have fewer nodes than before.
  ! isNode "$1" && [ -n "${facts[$host]:-}" ] && ! has "$host" "$directory/IDENTITY"
}

# Puts the waiting nodes of the given hosts, and those that have a lost member's name, in the place of all lost members.
replaceLost() { # HOSTS…
  local waiting name state id node host
  local lost=() ids=() hosts=() joiners=()
  awk '$2 != "alive" { found = 1 } END { exit !found }' "$ring" || return 0
  waiting=$(waitingNodes | paste -sd' ')
  while read -r name state _ _ id; do
    if [ "$state" != alive ] && isLost "$name" "$waiting"; then lost+=("$name") ids+=("$id"); fi
  done < "$ring"
  for node in "${nodes[@]}"; do
    host=${node%@*}
    [[ " $waiting " == *" $node "* && " $* ${lost[*]%@*} " == *" $host "* ]] || continue
    joiners+=("$node")
    [[ " ${hosts[*]} " == *" $host "* ]] || hosts+=("$host")
  done
  [ ${#lost[@]} -gt 0 ] && [ ${#hosts[@]} -gt 0 ] || return 0
  differs=1
  local previous list
  previous=$(printf '%s\n' "${lost[@]%@*}" | sort -u | paste -sd,) list=$(IFS=,; echo "${ids[*]}")
  if [ ${#lost[@]} = 1 ] && ! grep -q "^$previous@" "$ring"; then previous="node $previous (${ids[0]})"; else previous="nodes of $previous"; fi
  # A ring counts its joiners towards its limit. The rest joins afterwards.
  local attempts=("$(IFS=,; echo "${hosts[*]}")") members
  members=$(wc -l < "$ring")
  [ ${#hosts[@]} = 1 ] || [ $((members + ${#joiners[@]})) -le "$nodesMax" ] || attempts+=("${hosts[0]}")
  if [ "${nodeCount[${hosts[0]}]}" -gt 1 ] && [ $((members + ${nodeCount[${hosts[0]}]})) -gt "$nodesMax" ]; then
    # A first node's plain name would stand for its whole host.
    if [[ ${joiners[0]} == *@* ]]; then attempts+=("${joiners[0]}"); else attempts+=("${joiners[0]}@1"); fi
  fi
  local new isDone=''
  for new in "${attempts[@]}"; do
    echo "$new: replaces the lost $previous"
    if "$stormo" ring replace "$list" "$new" "${ask[@]}" --wait; then isDone=1; break; fi
  done
  if [ -z "$isDone" ] && [ "$members" -ge "$nodesMax" ]; then
    echo "the ring is full, so it first gives up the lost $previous"
    if "$stormo" ring remove "$list" "${ask[@]}" --wait; then isDone=1; fi
  fi
  [ -n "$isDone" ] || fail "${attempts[0]} runs, and could not take the place of the lost $previous"
  awaitRing "${ids[0]}"
  for host in "${hosts[@]}"; do joinRing "$host"; done
}

# The node that answers may not have heard of the change yet.
awaitRing() { # ID-THAT-HAS-LEFT
  local deadline=$((SECONDS + 30))
  until refresh && ! grep -q " $1\$" "$ring"; do
    [ $SECONDS -lt $deadline ] || fail "the ring still has the lost node $1: run this again"
    sleep 1
  done
}
