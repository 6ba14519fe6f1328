# - `take_snapshot ARGUMENT…` runs `restic backup`, and sets `$snapshot` to the new snapshot's id.
#   restic compares files with the last snapshot of the same "host". That name is the part's, whichever host has the data now.
# - `print_pointer KIND PATH` prints the file by which a backup set names that snapshot (`Snapshot` in backupSets/snapshot.ts).
# shellcheck disable=SC2154
. ./restic.sh
. ../volumes/startWatching.sh
. ./beginBackup.sh
read_summary() { sed -n "s/.*\"$1\":\"\\{0,1\\}\\([0-9a-f]*\\).*/\\1/p" "$notes/summary"; }
# Exit code 3 means a snapshot without some files. That is harmless only if these were deleted meanwhile.
lacks_only_deleted_files() {
  grep '"message_type":"error"' "$notes/errors" >"$notes/unread" && ! grep -qv 'no such file or directory' "$notes/unread"
}
take_snapshot() {
  : >"$home/unfinished" || exit
  try_with_progress backup --json --no-scan --host "$RB_RESTIC_PART" --group-by host --tag "$RB_RESTIC_TAGS" "$@"
  code=$?
  [ $code = 0 ] || { [ $code = 3 ] && lacks_only_deleted_files; } || return $code
  rm -f "$home/unfinished"
  snapshot=$(read_summary snapshot_id)
  [ -n "$snapshot" ] || fail 'restic reported no snapshot id'
  echo "restic has added $(read_summary data_added_packed) bytes for snapshot $(printf %.8s "$snapshot")" >&2
}
print_pointer() {
  tree=$(try_restic snapshots --json --no-lock "$snapshot" | grep -o '"tree":"[0-9a-f]\{64\}",')
  printf '{"format":"runbook.snapshot/1","id":"%s",%s"kind":"%s","path":"%s","bytes":%s,"addedBytes":%s}\n' "$snapshot" "$tree" "$1" \
    "$(printf %s "$2" | sed 's/["\\]/\\&/g')" "$(read_summary total_bytes_processed)" "$(read_summary data_added_packed)"
}
