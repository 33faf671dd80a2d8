# shellcheck shell=bash
# Part of install.sh: stops and disables the services that the inventory no longer lists. Their data stays.
#
# shellcheck disable=SC2016,SC2034,SC2154  # The variables are shared with install.sh, and the hosts expand their scripts.

# Prints those of the package's units that run or are enabled on a host.
presentUnits() { # NAME
  on "$1" 'exec 2> /dev/null; ls /etc/systemd/system/multi-user.target.wants
    systemctl list-units --plain --full --no-legend --state=active,activating "stormo-*"; true' < /dev/null |
    sed -En 's/^(stormo-(node|node@[0-9]+|gateway|backup|agent@[a-z-]+))\.service.*/\1/p' | sort -u
}

# A node may have a share of the keys unless a ring was seen that has neither its name nor its address.
mayBeInRing() { # HOST UNIT
  [[ $2 == stormo-node* ]] || return 1
  local instance=${2#stormo-node} port=7400
  [ -z "$instance" ] || port=$((7399 + ${instance#@}))
  [ ! -s "$ring" ] || tr -d '[]' < "$ring" |
    awk -v name="$1$instance" -v address="${address[$1]:-}:$port" '$1 "" == name || $3 == address { found = 1 } END { exit !found }'
}

stopUnlisted() { # NAME REASON
  local unit present wanted unwanted=()
  wanted=" $(units "$1" | tr '\n' ' ')"
  present=$(presentUnits "$1") || fail "$1 (${login[$1]}) cannot be reached by ssh"
  for unit in $present; do
    [[ $wanted == *" $unit "* ]] || mayBeInRing "$1" "$unit" || unwanted+=("$unit")
  done
  [ ${#unwanted[@]} -gt 0 ] || return 0
  differs=1
  echo "$1: stops ${unwanted[*]} $2"
  [ -n "$check" ] || on "$1" 'systemctl --quiet disable --now "$@"' "${unwanted[@]}"
}

# The address may belong to another host by now, so the host must still have its certificate.
retireHost() { # NAME
  local folder=$keep/hosts/$1 certificate
  read -r "sshPort[$1]" "login[$1]" < "$folder/login"
  runs["$1"]=''
  if ! certificate=$(on "$1" 'cat /etc/stormo/tls/stormo.crt; true' 2> /dev/null < /dev/null); then
    echo "$1 has left the inventory and cannot be reached: if it returns, disable its stormo services"
  elif [ "$certificate" = "$(cat "$folder/stormo.crt")" ]; then
    stopUnlisted "$1" 'as the host has left the inventory'
    [ -z "$(presentUnits "$1")" ] || return 0
  fi
  rm "$folder/login"
}

stopUnlistedServices() {
  local name file
  # The hosts of an earlier cluster are left alone: this may be a rehearsal with a copy of its folder.
  [ -z "$isNew" ] || rm -f "$keep"/hosts/*/login
  for name in "${names[@]}"; do
    isSelected "$name" || continue
    echo "${sshPort[$name]} ${login[$name]}" > "$keep/hosts/$name/login"
    [ -n "$isNew" ] || stopUnlisted "$name" 'as the inventory says'
  done
  for file in "$keep"/hosts/*/login; do
    name=${file%/login} name=${name##*/}
    [ -n "$only" ] || [ -n "${address[$name]:-}" ] || retireHost "$name"
  done
}
