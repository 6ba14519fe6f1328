# Saves a volume's folder as a snapshot. restic reads only the files that have changed.
volume=$1 must_be_unused=$2
. ../volumes/volumes.sh
. ../backupSets/warnOfChanges.sh
. ./takeSnapshot.sh
find_volume "$volume" || fail "there is no volume $volume on this host"
[ -z "$must_be_unused" ] || await_unused "$volume"
# restic would save a symbolic link, and not the folder on another disk to which it leads.
data=$(readlink -e "$data") || fail "the folder of volume $volume is not there"
. ./sameDisk.sh
warn_of_data_disk "$data"
saved=$home/saved.${RB_RESTIC_PART##*/}
# A restore gives each file a new inode and ctime. The next backup goes by size and mtime, unless a file has changed and kept its mtime.
is_just_restored() {
  [ -e "$mark" ] && { [ ! -e "$saved" ] || [ -n "$(find "$mark" -newer "$saved")" ]; } &&
    [ -z "$(find "$data" -type f -cnewer "$mark" ! -newer "$mark" -print -quit)" ]
}
if is_just_restored; then set -- --ignore-inode; else set --; fi
began=$(date +%s.%N)
cd "${data%/*}/" || exit
take_snapshot "$@" "./${data##*/}" || explain_failure $?
: >"$saved"
warn_of_changes "volume $volume" "$data" "$began"
files=$(run_restic ls --json --no-lock "$snapshot" | awk '/"struct_type":"node"/ { nodes++; if (!/"type":"dir"/) files++ } END { print files + 0; exit !nodes }') || exit
print_pointer folder "/${data##*/}"
echo "megabytes @VOLUME_MB@" >&2
echo "count $files" >&2
