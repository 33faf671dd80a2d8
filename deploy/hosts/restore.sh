# shellcheck shell=bash
# Part of install.sh: the steps of --restore. It never deletes a node's data.
#
# shellcheck disable=SC2034,SC2154  # The variables are shared with install.sh.

# Holds the backup's folder from the first change until the restore has ended.
restoring=$inventory.d/restoring

# Verifies $backup, and makes it the folder of one backup.
chooseBackup() {
  if [ -z "$backup" ]; then
    [ ! -f "$restoring" ] || fail "a restore was interrupted: run this with --restore $(cat "$restoring")"
    return 0
  fi
  [ -z "$only" ] || fail "--restore needs all hosts: leave --only out"
  local clusters report
  backup=$(realpath -m -- "$backup")
  clusters=$({ "$stormo" backup list "$backup" -o jsonl 2> /dev/null || true; } |
    sed 's/.*"cluster_id": *"\([^"]*\)".*/\1/; t; s/.*/none/' | sort -u | wc -l)
  [ "$clusters" -le 1 ] ||
    fail "$backup has backups with $clusters cluster ids: give the folder of one; 'stormo backup list $backup' shows them"
  report=$("$stormo" backup verify "$backup") || fail "nothing was changed: give --restore the folder of a whole backup"
  echo "$report"
  backup=${report% is whole: *}
}

# Nodes that have lost their directories bootstrap an empty cluster by themselves, and that one will do.
refuseData() {
  local found
  if [ -n "$wasRunning" ]; then
    found=$("$stormo" kv scan --keys-only --limit 1 "${ask[@]}" -o jsonl && "$stormo" topic list "${ask[@]}" -o jsonl) &&
      [ -z "$found" ] && return 0
  elif [ -z "$hasData" ]; then
    return 0
  fi
  fail "--restore needs empty nodes, and some have data; nothing was changed. Run this without --restore to keep that data." \
    "To replace it, run \"systemctl stop 'stormo-*'\" on every host, and move /var/lib/stormo and /var/lib/stormo-N aside"
}

beginRestore() {
  local name
  [ -f "$restoring" ] || refuseData
  isNew=1 differs=1
  if [ -n "$check" ]; then echo "$backup would be restored"
  elif [ ! -f "$restoring" ] || [ -z "$wasRunning$hasData" ]; then printf '%s\n' "$backup" > "$restoring"; fi
  for name in "${names[@]}"; do stopUnlisted "$name" 'until the backup is restored'; done
}

finishRestore() {
  local deadline=$((SECONDS + 45))
  until { refresh && [ "$health" -lt 2 ]; } || [ $SECONDS -ge $deadline ]; do sleep 1; done
  "$stormo" backup restore "$backup" "${ask[@]}" ||
    fail "only the nodes run: remove the cause above, and run this again. To start afresh with another backup, first run" \
      "\"systemctl stop 'stormo-*'\" on every host, and move /var/lib/stormo and /var/lib/stormo-N aside"
  rm "$restoring"
  echo "Revoke again every token, user and certificate that was revoked after this backup."
}
