# Prints what this host and its member have at the storage folder, one line for each observation, and then `end`.
# `$mounts` lists the mounts of the member's container, as listMounts.sh prints them.
# shellcheck disable=SC2154
folder=$1 cluster=$2 host=$3
marker=$folder/.runbook-$cluster.$host
[ ! -e "$folder" ] || ls "$folder" >/dev/null || exit
. ./findMount.sh
[ "$point" != "$real" ] || echo mountpoint
for file in "$folder/.runbook-$cluster".*; do [ ! -f "$file" ] || echo "sees ${file##*/.runbook-$cluster.}"; done
guarded=
[ ! -e @guardPaths.settings@ ] || { read -r guarded; read -r guarded_marker; read -r guarded_point; } <@guardPaths.settings@
if [ -n "$declared" ]; then echo "declared $declared"
elif [ "$guarded" = "$folder" ] && ! is_mounted "$guarded_point"; then echo "missing $guarded_point"
fi
[ -z "$guarded" ] || [ "$guarded $guarded_marker $guarded_point" != "$folder $marker $point" ] || [ ! -e @guardPaths.link@ ] || echo guarded
if [ ! -e "$marker" ]; then
  [ ! -d "$folder/docker/registry/v2/blobs" ] || echo files
  echo end
  exit
fi
# A container keeps the folder that it was started with, even if the host mounts something over it.
view=$(printf '%s\n' "$mounts" | awk -F '\t' -v folder="$folder" '$1 == folder { print $2; exit }')
for file in "$folder/.runbook-$cluster".*; do
  [ -z "$view" ] || [ ! -d "$view" ] || [ -e "$view/${file##*/}" ] || { echo unshared; break; }
done
# What is older than the marker was there before the registry used the share. Each new layer changes a folder on the fifth
# level, so a large old storage need not be searched. A marker there would let a member start without the share.
# A folder that is mounted onto itself hides nothing.
if [ "$point" = / ]; then echo hidden=no
else beneath_mount 'found=$(exec 2>/dev/null
  [ "$(stat -c %z "$own/${marker##*/}")" != "$(stat -c %z "$marker")" ] || exit
  find "$own/docker" -mindepth 5 -maxdepth 5 -path "*/v2/blobs/*" -newermc "$marker" -print -quit
  find "$own/${marker##*/}" -newermc "$marker")
if [ -n "$found" ]; then echo hidden=yes; else echo hidden=no; fi'
fi
echo end
