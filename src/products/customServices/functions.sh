# Functions of all scripts. `$folder` may be empty. `run` fails if any part of a pipeline does.
# `stop_units` kills a unit that was still starting and does not stop: MariaDB 10.11 can lose a SIGTERM then, and ignores all later ones.
name=$1 folder=$2 units=$3 warning=; shift 3
fail() { echo "runbook: $*" >&2; exit 3; }
run() { @RUN_USER_COMMAND@; }
note() { mkdir -p @RESTORES_DIR@ && echo "$*" >"@RESTORES_DIR@/.$name" && mv "@RESTORES_DIR@/.$name" "@RESTORES_DIR@/$name"; }
list() { find "$folder/" -mindepth 1 -maxdepth 1 ! -name lost+found "$@"; }
is_filled() { [ -d "$folder" ] || return 1; first=$(list -print -quit) || [ -n "$first" ] || exit; [ -n "$first" ]; }
count() {
  rows=$(run "$1" </dev/null) || warning="'count' has ended with $?"
  rows=$(printf %s "$rows" | tr -d ' \t\r\n')
  case $rows in '' | *[!0-9]*) fail "the 'count' command of $name printed no number" ;; esac
  [ -z "$warning" ] || echo "warning[@COUNT_FAILED@] service $name may have more than $rows rows: $warning" >&2
}
is_in_state() { systemctl is-active $2 | grep -qx "$1"; }
leaves_state() { for _ in $(seq 20); do is_in_state "$1" "$2" || return 0; sleep 1; done; return 1; }
stop_units() {
  for unit in $units; do
    [ "$(systemctl show --value -p LoadState "$unit")" != not-found ] || continue
    if is_in_state activating "$unit"; then
      systemctl stop --no-block "$unit" && sleep 1
      leaves_state deactivating "$unit" || systemctl kill --signal KILL "$unit"
    fi
    systemctl stop "$unit" || exit
  done
}
set_aside() {
  stop_units
  is_filled || return 0
  aside=$(mktemp -d "$folder.before-$(date -u +%Y%m%dT%H%M%SZ)-XXX") && list -exec mv -t "$aside" {} + || exit
  echo "moved the old contents of $folder to $aside"
}
