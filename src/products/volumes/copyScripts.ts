// The shell scripts that copy a volume's files into an archive, and back.
import { COUNT_FAILED } from '../../findings/volumes.ts'
import { WARN_OF_CHANGES } from '../backupSets/dataScripts.ts'
import { SQLITE } from './databases.ts'
import { ROOM, VOLUME_MB } from './room.ts'
import { VOLUMES } from './scripts.ts'

/** The times that fit into a tar header: from 1970 to 2242. */
const HEADER_TIMES = `-newermt @-1 ! -newermt @${8 ** 11 - 1}`

/**
 * `pack ARGUMENT…` prints `$data` as a tar archive, and sets `$files` to the number of what is no folder. The arguments go to tar, and end in that folder.
 * Times are kept in whole seconds if all fit, since an exact time costs 1 kB for each file. tar ends with 1 if a file has changed meanwhile.
 */
const PACK = `pack() {
  omitted=delete=atime,delete=ctime
  [ -n "$(find "$data" ! \\( ${HEADER_TIMES} \\) -print -quit 2>/dev/null)" ] || omitted=$omitted,delete=mtime
  {
    tally=$({
      tar --create --format=posix --pax-option="$omitted" --numeric-owner --sparse --xattrs --xattrs-include='*' \\
        --blocking-factor=128 --verbose --index-file=/dev/fd/4 "$@" . 4>&1 >&3
      echo "$?/"
    } | awk '!/\\/$/ { files++ } { last = $0 } END { print last files + 0 }')
  } 3>&1
  case $tally in [01]/*) files=\${tally#*/} ;; *) exit 2 ;; esac
}`

/** Arguments: volume, and 'stopped' if nothing may use it. */
export const copyScript = `${VOLUMES}
${WARN_OF_CHANGES}
${PACK}
find_volume "$1" || fail "there is no volume $1 on this host"
[ -z "$2" ] || await_unused "$1"
began=$(date +%s.%N)
pack --directory "$data"
warn_of_changes "volume $1" "$data" "$began"
echo "megabytes ${VOLUME_MB}" >&2
echo "count $files" >&2`

/**
 * `list_sqlite FOLDER` prints the paths of the SQLite databases below it. Their size is a multiple of 512, so few files are read.
 * `count_sqlite FOLDER [LIST]` sets `$rows` for these, or for those in the file LIST, and fails if that lacks a table.
 * A sound database may have one that only its application can read.
 */
export const SQLITE_FILES = `list_sqlite() {
  find "$1" -type f -size +0 -printf '%s %P\\n' 2>/dev/null | awk '$1 % 512 == 0 { sub(/^[0-9]+ /, ""); print }' | while IFS= read -r path; do
    [ "$(head -c 15 "$1/$path" 2>/dev/null | tr -d '\\0')" != 'SQLite format 3' ] || printf '%s\\n' "$path"
  done
}
require_sqlite() { command -v sqlite3 >/dev/null || fail "this host lacks the program sqlite3. Install it, as with a 'package' step"; }
count_sqlite() {
  counts=$(if [ -n "$2" ]; then cat "$2"; else list_sqlite "$1"; fi | while IFS= read -r path; do file=$1/$path && ${SQLITE.count} || echo failed; done)
  rows=$(printf '%s\\n' "$counts" | awk '{ total += $1 } END { printf "%.0f", total }') || exit
  case $counts in *failed*) return 1 ;; esac
}
warn_of_uncounted() {
  warning='not all of its tables could be counted'
  echo "warning[${COUNT_FAILED}] $1 has at least $rows rows: $warning" >&2
}`

/** Argument: volume. Prints it as a tar archive, with a snapshot in place of each SQLite database and its journals. */
export const snapshotScript = `${VOLUMES}
${ROOM}
${PACK}
${SQLITE_FILES}
require_sqlite
find_volume "$1" || fail "there is no volume $1 on this host"
root=$(docker info --format '{{.DockerRootDir}}') || exit
scratch=$root/tmp/runbook-snapshot-$1
rm -rf "$scratch" && (umask 077 && mkdir -p "$scratch") && cd "$scratch" || exit
trap 'rm -rf "$scratch" 2>/dev/null' EXIT
list_sqlite "$data" >databases
[ -s databases ] || fail "volume $1 has no SQLite database. Is it mounted where the service keeps that?"
while IFS= read -r path; do
  file=$data/$path
  claims=$(claim . "$(du -m "$file" | cut -f 1)") && echo "$claims" | require_room "the snapshot of $path" || exit
  ${SQLITE.snapshot} </dev/null || fail "database $path of volume $1 cannot be read"
  chown --reference="$file" snapshot.db && chmod --reference="$file" snapshot.db || exit
  mkdir -p "$(dirname "new/$path")" && mv snapshot.db "new/$path" || exit
  for ending in '' -wal -shm -journal; do printf './%s\\n' "$path$ending"; done >>replaced
  printf 'new/%s\\0' "$path" >>snapshots
done <databases
count_sqlite "$scratch/new" databases || warn_of_uncounted "volume $1"
pack --anchored --no-wildcards --exclude-from=replaced --transform='s,^new/,./,S' --null --files-from=snapshots --directory "$data"
echo "megabytes ${VOLUME_MB}" >&2
echo "count $rows" >&2`

/** Arguments: the staging volume, the archive, its count, the name to print, and the count's unit: files, or rows of SQLite. */
export const unpackScript = `${VOLUMES}
${SQLITE_FILES}
docker volume create "$1" >/dev/null && find_volume "$1" || exit
tar --extract --file "$2" --directory "$data" --numeric-owner --same-owner --same-permissions --xattrs --xattrs-include='*' \\
  --warning=no-timestamp || exit
rm -f "$2"
if [ "$5" = files ]; then found=$(find "$data" ! -type d -printf . | wc -c)
elif command -v sqlite3 >/dev/null; then count_sqlite "$data" || warn_of_uncounted "$4"; found=$rows
else echo "$4 was not counted, since this host lacks the program sqlite3, which the next backup needs" && exit
fi
[ "$found" = "$3" ] || fail "$4 has $found $5, and the backup had $3"
echo "$4: $found $5, as in the backup"`
