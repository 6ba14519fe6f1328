# Archives the registry's images while clients keep pushing.
set -u; umask 077
folder=$1 at=$2 seconds=$3 spare_mb=@SPARE_MB@
[ -d "$at/docker/registry/v2/repositories" ] ||
  { echo "runbook: there are no images in $at, so the storage is not mounted there" >&2; exit 3; }
# Of backup sets that never came into their store. Others' archives of that name have no such mark.
for old in "${folder%/*}"/*/images.tar.begun; do rm -f "${old%.begun}" "$old"; done
mkdir -p "$folder" && : >"$folder/images.tar.begun" || exit
need=$(du -sm "$at/docker/registry/v2" 2>/dev/null | cut -f 1)
. ../../os/diskSpace.sh
free=$(free_mb "$folder") || exit
[ "$free" -gt "$((need + need / 50 + spare_mb))" ] ||
  { echo "runbook: the images need $((need + need / 50)) MB plus a reserve of $spare_mb MB, but $folder has $free MB free: set backup.spool to a larger disk" >&2; exit 3; }
tmp=$folder/.images.tar.tmp tags=$folder/tags
trap 'rm -rf "$tmp" "$tmp.gone" "$tmp.links" "$tags" "$tags.tar"' EXIT
trap 'exit 143' TERM INT HUP
. ./packRegistryLinks.sh
pack -rf "$tmp" docker/registry/v2/blobs
mv -f "$tmp" "$folder/images.tar"
