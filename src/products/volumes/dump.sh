# Prints the dump of a volume. `$count` may be empty. A known database has the further arguments, and its inventory follows the dump.
volume=$1 service=$2 dump=$3 count=$4 inventory=$5 comment_mark=$6 settings=$7 version_file=$8
. ./inContainer.sh
. ./settings.sh
. ./startWatching.sh
take_inventory() { run_inside "$inventory" </dev/null || printf '\nthe server\t?\n'; }
# `warn CODE TEXT` warns of the lines of its input, if there are any.
warn() { names=$(summarize) && [ -z "$names" ] || printf '%s\n' "warning[$1] $2: $names" >&2; }
find_container "$volume" "$service"
[ -z "$count" ] || count_rows "$count"
[ -z "$inventory" ] || before=$(take_inventory)
print_dump "$dump" || fail "the dump of volume $volume has failed, or was cut off"
if [ -n "$inventory" ]; then
  after=$(take_inventory)
  items=$(merge_inventories "$before" "$after") && find_volume "$volume" || exit
  case $before$after in *"the server$(printf '\t')?"*) items=$(printf '%s\nthe server\t?\n' "$items") ;; esac
  append_inventory "$comment_mark" "$(printf '%s\n' "$items" && list_settings "$settings" "$version_file")" || exit
  printf '%s\n' "$items" | awk -F '\t' '$1 == "omitted" { print $2 " (" $3 ")" }' | warn @DUMP_LACKS@ "the dump of volume $volume lacks"
  printf '%s\n' "$items" | awk -F '\t' '$2 == "?" && !seen[$1]++ { print $1 }' | warn @COUNT_FAILED@ "in volume $volume, this could not be checked"
  warn_of_refused_logins "volume $volume" "$after"
  [ -n "$count" ] || rows=$(printf '%s\n' "$items" | awk -F '\t' '{ total += $2 } END { printf "%.0f", total }')
fi
note_count "$volume" a-x
! find_volume "$volume" || echo "megabytes @VOLUME_MB@" >&2
[ -z "$count$inventory" ] || echo "count $rows" >&2
