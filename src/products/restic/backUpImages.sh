# Saves a registry's storage as a snapshot, and writes its pointer to `$pointer`. `$id` is a DTR replica's, or empty for the open registry.
# restic would read `blobs` before `repositories`, and so could save a new tag without its layers. The small files that link tags
# to blobs therefore go into an archive first. The snapshot has that archive, and the blobs.
# Blobs never change, so their inodes are ignored: those differ on another replica, a new mount or a restored storage.
pointer=$1 id=$2 place=$3 is_shared=$4 seconds=$5
blobs=docker/registry/v2/blobs
. ../backupSets/findImageFolder.sh
. ./takeSnapshot.sh
tmp=$home/links.tar tags=$home/tags awaited=$home/awaited
trap 'rm -rf "$notes" "$tmp" "$tmp.gone" "$tmp.links" "$tags" "$tags.tar"' EXIT
[ ! -L "$at/$blobs" ] || fail "$at/$blobs is a symbolic link, which restic would not follow. Mount its target there instead"
if [ -z "$id" ]; then
  [ -d "$at/docker/registry/v2/repositories" ] || fail "there are no images in $at, so the storage is not mounted there"
  . ../backupSets/packRegistryLinks.sh
else
  . ../backupSets/requireMountedImages.sh
  tar -C "$at" --exclude='_uploads/*' --exclude="./$blobs" -cf "$tmp" . || [ $? -eq 1 ] || exit 2
fi
. ./sameDisk.sh
warn_of_data_disk "$at"
cd "$at" || exit
if [ -d $blobs ]; then kind=images; set -- $blobs "$tmp"; else kind='file'; set -- "$tmp"; fi
take_snapshot --ignore-inode "$@" >/dev/null || explain_failure $?
if [ -z "$id" ]; then
  list_broken_tags >"$notes/broken" || exit
  lost=$(grep -vxFf "$tags/$broken" "$notes/broken" | head -n 1)
  [ -z "$lost" ] || fail "layers of ${lost#*/repositories/} were deleted during the backup, perhaps by a garbage collection. Make another backup"
fi
(umask 077 && mkdir -p "${pointer%/*}" && print_pointer $kind "$tmp" >"$pointer")
