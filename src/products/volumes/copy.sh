# Prints a volume as a tar archive.
volume=$1 must_be_unused=$2
. ./volumes.sh
. ../backupSets/warnOfChanges.sh
. ./pack.sh
. ./startWatching.sh
find_volume "$volume" || fail "there is no volume $volume on this host"
[ -z "$must_be_unused" ] || await_unused "$volume"
began=$(date +%s.%N)
pack --directory "$data"
warn_of_changes "volume $volume" "$data" "$began"
echo "megabytes @VOLUME_MB@" >&2
echo "count $files" >&2
