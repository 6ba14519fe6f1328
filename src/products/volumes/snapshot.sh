# Prints a volume as a tar archive, with a snapshot in place of each SQLite database and its journals.
# It runs on the node, since SQLite has no server, and most images lack its program.
volume=$1
. ./volumes.sh
. ./room.sh
. ./pack.sh
. ./sqlite.sh
. ./startWatching.sh
require_sqlite
find_volume "$volume" || fail "there is no volume $volume on this host"
root=$(docker info --format '{{.DockerRootDir}}') || exit
scratch=$root/tmp/runbook-snapshot-$volume
rm -rf "$scratch" && (umask 077 && mkdir -p "$scratch") && cd "$scratch" || exit
trap 'rm -rf "$scratch" 2>/dev/null' EXIT
trap 'exit 143' TERM INT HUP
list_sqlite "$data" >databases
[ -s databases ] || fail "volume $volume has no SQLite database. Is it mounted where the service keeps that?"
while IFS= read -r path; do
  file=$data/$path
  claims=$(claim . "$(du -m "$file" | cut -f 1)") && echo "$claims" | require_room "the snapshot of $path" || exit
  # The transaction keeps writers from starting the snapshot over.
  run_sqlite -bail "$file" '.timeout 60000' begin 'select count(*) from sqlite_master' '.backup snapshot.db' >/dev/null </dev/null || fail "database $path of volume $volume cannot be read"
  chown --reference="$file" snapshot.db && chmod --reference="$file" snapshot.db || exit
  mkdir -p "$(dirname "new/$path")" && mv snapshot.db "new/$path" || exit
  for ending in '' -wal -shm -journal; do printf './%s\n' "$path$ending"; done >>replaced
  printf 'new/%s\0' "$path" >>snapshots
done <databases
count_sqlite "$scratch/new" databases || warn_of_uncounted "volume $volume"
pack --anchored --no-wildcards --exclude-from=replaced --transform='s,^new/,./,S' --null --files-from=snapshots --directory "$data"
echo "megabytes @VOLUME_MB@" >&2
echo "count $rows" >&2
