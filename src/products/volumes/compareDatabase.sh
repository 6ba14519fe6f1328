# `compare_database PART` counts all data of a known database in the loader and in the live service, if own commands have dumped it.
# shellcheck disable=SC2154
. ./sqlite.sh
has_file() { [ -n "$(find "$data" -maxdepth 3 -name "$1" -print -quit 2>/dev/null)" ]; }
count_all() (
  find_volume "$1" || exit
  sqlite3() { command sqlite3 -readonly -cmd '.timeout 10000' "$@"; }
  if [ "$kind" = sqlite ]; then count_sqlite "$data" && echo "$rows"; exit; fi
  for id in $(docker ps --quiet --filter "volume=$1"); do
    use_container "$id" && rows=$(run_inside "$(printenv "COUNT_$kind")" </dev/null) && echo "$rows" && exit
  done
) 2>/dev/null
compare_database() {
  [ -n "${COUNT_redis:-}" ] && find_volume "$LIVE" || return 0
  kind=sqlite
  # shellcheck disable=SC2043 # the constant has several words KIND=PATTERN
  for sign in @SERVER_FILES@; do
    if has_file "${sign#*=}"; then kind=${sign%%=*} && break; fi
  done
  in_live=$(count_all "$LIVE") in_copy=$(count_all "$staging")
  case $in_live in '' | *[!0-9]*) warning='the live service could not be counted' ;; esac
  case $in_copy in '' | *[!0-9]*) warning='its whole copy could not be counted' ;; esac
  [ -z "$warning" ] || { echo "warning[@COUNT_FAILED@] $1 was not compared with the live service: $warning" >&2; return; }
  [ $((in_copy * 10 + 100)) -lt $((in_live * 9)) ] || return 0
  words="$1 has $in_copy rows or keys in all, and the live service has $in_live. Does 'dump' leave some out? 'database: $kind' takes all"
  [ $((in_copy * 2)) -ge "$in_live" ] || [ "$(date +%s)" -gt "$FRESH_UNTIL" ] || fail "$words"
  warning="the live service has $in_live in all, and the copy $in_copy"
  echo "warning[@COPY_HAS_LESS@] $words" >&2
}
