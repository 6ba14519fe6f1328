# `restic copy` and `restic tag` give a snapshot a new id, and note the first one as `original`. So do `rewrite` and `repair snapshots`,
# which drop data. A reference (`referToSnapshot`) is therefore `ID:TREE`, or `ID:BYTES` for a set that has not recorded the tree.
# `find_snapshot REFERENCE` sets `$found` to the snapshot's present id, or fails. It needs the list that `list_snapshots` writes.
# shellcheck disable=SC2154
list_snapshots() { run_briefly list snapshots --no-lock >"$notes/snapshots"; }
has_bytes() {
  run_restic ls --json --no-lock "$1" >"$notes/files"
  [ "$(sed -n 's/.*"type":"file".*"size":\([0-9]*\).*/\1/p' "$notes/files" | awk '{ sum += $1 } END { printf "%.0f", sum }')" = "$2" ]
}
find_snapshot() {
  found=${1%:*} content=${1#*:}
  ! grep -qx "$found" "$notes/snapshots" || return 0
  [ -e "$notes/described" ] || describe_snapshots >"$notes/described"
  if [ ${#content} = 64 ]; then
    found=$(grep -F "\"tree\":\"$content\"" "$notes/described" | pick_ids | head -n 1)
    [ -n "$found" ]
    return
  fi
  copies=$(grep -F "\"original\":\"$found\"" "$notes/described" | pick_ids)
  for found in $copies; do ! has_bytes "$found" "$content" || return 0; done
  return 1
}
