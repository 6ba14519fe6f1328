# `list_sqlite FOLDER` prints the paths of the SQLite databases below it. Their size is a multiple of 512, so few files are read.
# `count_sqlite FOLDER [LIST]` sets `$rows` for these, or for those in the file LIST, and fails if that lacks a table.
# A sound database may have one that only its application can read.
list_sqlite() {
  find "$1" -type f -size +0 -printf '%s %P\n' 2>/dev/null | awk '$1 % 512 == 0 { sub(/^[0-9]+ /, ""); print }' | while IFS= read -r path; do
    [ "$(head -c 15 "$1/$path" 2>/dev/null | tr -d '\0')" != 'SQLite format 3' ] || printf '%s\n' "$path"
  done
}
# Settings in ~/.sqliterc, such as `.headers on`, would change the output.
run_sqlite() { sqlite3 -init /dev/null -batch "$@"; }
require_sqlite() { command -v sqlite3 >/dev/null || fail "sqlite3 is not installed on this host. Install it, for example with a 'package' step"; }
count_sqlite() {
  counts=$(if [ -n "$2" ]; then cat "$2"; else list_sqlite "$1"; fi | while IFS= read -r path; do file=$1/$path && statements=$(run_sqlite "$file" "select printf('select count(*) from \"%w\" not indexed;', name) from sqlite_master
    where type = 'table' and rootpage > 0 and name not glob 'sqlite_*'") && printf '%s\n' "$statements" | run_sqlite "$file" || echo failed; done)
  rows=$(printf '%s\n' "$counts" | awk '{ total += $1 } END { printf "%.0f", total }') || exit
  case $counts in *failed*) return 1 ;; esac
}
warn_of_uncounted() {
  warning='not all of its tables could be counted'
  echo "warning[@COUNT_FAILED@] $1 has at least $rows rows: $warning" >&2
}
