# Unpacks a copy for a trial. `$changed` is set if the volume changed while it was copied.
changed=$6
try_part() {
  . ./unpack.sh
  measure "$archive"
  . ./compareEmptyCopy.sh
  [ "$found $unit" != '0 files' ] || compare_empty_copy "$part"
  found="$found $unit"
  if [ -n "$changed" ]; then
    database=$({ find "$data" \( @IS_FILE_OF_STRICT_SERVER@ \) -printf '%P\n' && list_sqlite "$data"; } | sort | tail -n 1)
    [ -z "$database" ] || fail "$part has a database ($database), and changed during its copy. Write 'database', or add 'stop: true'"
  fi
  [ "$unit" = files ] || list_sqlite "$data" | while IFS= read -r path; do
    file=$data/$path
    report=$(sqlite3 "$file" 'pragma integrity_check(3)' 2>&1 </dev/null)
    [ "$report" = ok ] || fail "database $path of $part is corrupt: $(printf %s "$report" | tr '\n' ' ')"
  done || exit
  pass
}
. ./trialPart.sh
