#!/bin/sh
# Asks the programs that Stormo's services run, which an upgrade may have replaced on the disk since. It needs root.
#
#     running.sh                     prints each running service and the version of the protocol that it speaks
#     running.sh UNIT ARGUMENTS…     runs a service's program with these arguments
set -eu

programOf() { echo "/proc/$(systemctl show --property MainPID --value "$1")/exe"; } # UNIT

# A service can choose what it executes, so its program gets no more rights than it has itself.
run() { # PROGRAM ARGUMENTS…
  file=$1
  shift
  setpriv --reuid stormo --regid stormo --clear-groups --no-new-privs env -C / HOME=/ /proc/self/fd/3 "$@" 3< "$file" < /dev/null
}

if [ $# -gt 0 ]; then
  program=$(programOf "$1")
  shift
  run "$program" "$@"
  exit
fi
for unit in $(systemctl list-units --plain --full --no-legend 'stormo-*.service' | cut -d ' ' -f 1); do
  program=$(programOf "$unit") code=0
  version=$(run "$program" protocol-version 2> /dev/null) || code=$?
  case $code in
    0) echo "${unit%.service} $version" ;;
    # The releases that speak version 1 have no such command.
    64) echo "${unit%.service} 1" ;;
    *) [ ! -e "$program" ] || { echo "the program of $unit does not tell its protocol: exit code $code" >&2; exit 1; } ;;
  esac
done
