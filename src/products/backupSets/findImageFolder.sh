# Sets `$at` to the folder with a DTR replica's images: a host path or the mount point of its volume.
# shellcheck disable=SC2154
case $place in
/*) at=$place ;;
*)
  at=
  for one in "$place" "dtr-registry-nfs-$id" "dtr-nfs-registry-$id" "dtr-registry-$id"; do
    [ -z "$one" ] || at=$(docker volume inspect --format '{{.Mountpoint}}' "$one" 2>/dev/null) && [ -n "$at" ] && break
  done ;;
esac
[ -d "$at" ] || { echo "runbook: no volume of replica $id holds images here" >&2; exit 3; }
