# Finds the mounts of the storage folder `$folder`, and sets:
# - `real`: the folder without symbolic links
# - `point`: the mount point of the file system that has the folder now
# - `declared`: a mount point between the two that /etc/fstab or a mount unit names, and that is therefore not mounted
# shellcheck disable=SC2154
is_mounted() { findmnt -n -t noautofs "$1" >/dev/null; }
name_unit() { systemd-escape --path --suffix=mount "$1"; }
is_declared() { findmnt -n --fstab "$1" >/dev/null || [ -e "/etc/systemd/system/$(name_unit "$1")" ]; }
# The first access mounts a folder of the automounter.
ls -d "$folder/." >/dev/null 2>&1
real=$(readlink -m "$folder") || exit
point=$real declared=
until [ "$point" = / ] || is_mounted "$point"; do
  [ -n "$declared" ] || ! is_declared "$point" || declared=$point
  point=$(dirname "$point")
done
# Runs shell code in which `$own` is the folder that the mount hides. A bind mount shows a file system without the mounts in it.
# It lies in a mount namespace of its own, and so nobody else sees it.
beneath_mount() {
  own=/dev/shm/${point##*/}${real#"$point"} folder=$folder marker=$marker unshare --mount \
    sh -c 'mount --make-rprivate / && mount -n --bind "$1" /dev/shm && exec sh -c "$2"' "$0" "$(dirname "$point")" "$1"
}
