# Archives a DTR replica's images. Arguments: OUTPUT-FOLDER REPLICA-ID STORAGE-PATH IS-SHARED.
# Ignores tar's exit code 1 (a push changed a folder), because stored layers never change.
set -u; umask 077
folder=$1 id=$2 place=$3 is_shared=$4 spare_mb=@SPARE_MB@
. ./findImageFolder.sh
. ./requireMountedImages.sh
mkdir -p "$folder" || exit
# Of an attempt before, or of a backup set that never came into its store, and that nobody goes on with once a later one is made.
for old in "${folder%/*}"/*/images.tar; do
  { [ "$old" != "$folder/images.tar" ] && [ ! -e "${old%/*}/dtr.tar.kept" ]; } || rm -f "$old"
done
need=$(du -sm "$at" 2>/dev/null | cut -f 1)
. ../../os/diskSpace.sh
free=$(free_mb "$folder") || exit
[ "$free" -gt "$((need + need / 50 + spare_mb))" ] ||
  { echo "runbook: the images need $((need + need / 50)) MB plus a reserve of $spare_mb MB, but $folder has $free MB free: set backup.spool to a larger disk" >&2; exit 3; }
. ./deleteTmpOnExit.sh
tmp=$folder/.images.tar.tmp
tar -C "$at" --exclude='_uploads/*' -cf "$tmp" . || [ $? -eq 1 ] || exit 2
mv -f "$tmp" "$folder/images.tar"
