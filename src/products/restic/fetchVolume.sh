# Fills a new volume with the folder `$path` of a snapshot, or with only `$wanted` in that folder.
# The folder is restored beside the volume's and then renamed, so that it gets its owner and mode too.
# `$archive` becomes an empty archive, so the script that unpacks and counts a copy has only to count.
volume=$1 archive=$2 path=$3 wanted=$4
. ../volumes/volumes.sh
[ -z "$RB_RESTIC_REUSES" ] || [ ! -e "$archive" ] || ! find_volume "$volume" || exit 0
. ./restic.sh
rm -f "$archive" && docker volume create "$volume" >/dev/null && find_volume "$volume" || exit
beside=${data%/*}/restoring
# In a pattern, restic takes these characters for wildcards.
set -- --include "$(printf %s "$path${wanted:+/$wanted}" | sed 's/[][*?\\]/\\&/g')"
try_with_progress restore --json --no-lock --sparse --target "$beside" "$@" "$RB_RESTIC_SNAPSHOT" >/dev/null || explain_failure $?
if [ ! -d "$beside$path" ]; then
  docker volume rm "$volume" >/dev/null
  fail "the backup of this volume has no path '$wanted'"
fi
rm -rf "$data" && mv -T "$beside$path" "$data" && rmdir "$beside" || exit
umask 077 && mkdir -p "${archive%/*}" && tar --create --file "$archive" --files-from /dev/null
