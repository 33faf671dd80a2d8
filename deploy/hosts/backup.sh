# shellcheck shell=bash
# Part of install.sh: keeps the settings of scheduled backups in INVENTORY.d/backup, so that a new backup host gets them too.
#
# shellcheck disable=SC2016,SC2034,SC2154  # The variables are shared with install.sh, and the hosts expand their scripts.

backupFiles=(/etc/default/stormo-backup /etc/stormo/vault.key /etc/stormo/vault.hosts)
# Has a line of sha256sum for each of them as this script last saw or wrote it. Another content is an edit by hand.
backupSums=/etc/stormo/backup-installed

# Installs the kept files. One that only the host has is kept from now on, and one that was edited there is never overwritten.
updateBackupFiles() { # NAME
  [[ " ${runs[$1]}" == *" backup "* ]] || return 0
  local file kept present installed before=${#changes[@]} agreed=()
  for file in "${backupFiles[@]}"; do
    kept=$keep/backup/${file##*/}
    present=$(sed -n "s|^\([0-9a-f]*\)  $file\$|\1|p" <<< "${facts[$1]}")
    installed=$(sed -n "s|^installed \([0-9a-f]*\)  $file\$|\1|p" <<< "${facts[$1]}")
    if [ ! -f "$kept" ]; then
      [ -n "$present" ] || continue
      mkdir -p "$keep/backup"
      on "$1" 'cat "$1"' "$file" < /dev/null > "$kept.new" && mv "$kept.new" "$kept"
      echo "$1: $file is copied to $inventory.d/backup, where you edit it from now on"
      differs=1
    elif [ -n "$present" ] && [ "$present" != "$installed" ] && [ "$present  -" != "$(sha256sum < "$kept")" ]; then
      echo "$1: $file was edited there, and stays: copy it to $inventory.d/backup, or delete it there to get the kept one"
      differs=1
      continue
    fi
    put "$1" "$kept" "$file"
    agreed+=("$file")
  done
  [ -z "$check" ] && [ ${#agreed[@]} -gt 0 ] || return 0
  ! grep -q stormo-vault "$keep/backup/stormo-backup" 2> /dev/null ||
    on "$1" 'command -v rsync && command -v ssh || apt-get install -y -q --no-install-recommends rsync openssh-client' < /dev/null > /dev/null ||
    fail "$1 needs rsync and ssh for its copies, and they cannot be installed"
  on "$1" 'sums=$1 restarts=$2; shift 2; sha256sum "$@" > "$sums"; [ "$restarts" = 0 ] || systemctl try-restart stormo-backup' \
    "$backupSums" $((${#changes[@]} - before)) "${agreed[@]}"
}
