# Mounts, remounts or unmounts a file system and updates /etc/fstab. An empty source means unmount.
#
# - The new fstab line is written only after the mount worked, because a line that cannot be mounted stops the next boot.
# - Before mounting, the script drops the old fstab line and reloads systemd. Otherwise systemd would still expect the old
#   device, and would undo the new mount if that device is missing.
# - Options of NFS itself cannot be changed by a remount [nfs(5)], so the script fails if they differ. It does not unmount
#   the share to apply them, because running programs would then write to the empty folder underneath.
set -e
path=$1 source=$2 type=$3 options=$4
device() { at=$(findfs "$1" 2>/dev/null) || at=$1; readlink -e "$at" || printf '%s\n' "$at"; }
write_fstab() {
  new=$(mktemp /etc/.fstab.XXXXXX)
  # shellcheck disable=SC2015 # any failure removes the copy
  { awk -v path="$path" '/^[ \t]*#/ || $2 != path' /etc/fstab && { [ -z "$1" ] || printf '%s\n' "$1"; }; } >"$new" &&
    chmod 0644 "$new" && mv "$new" /etc/fstab || { rm -f "$new"; exit 1; }
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
}
mount_with() { mount -t "$type" -o "$1" "$source" "$path"; }
drops_nfs_option() {
  # Mount options that can be removed from a mounted NFS share without unmounting it.
  [ "${type%4}" = nfs ] && printf '%s\n' "$old_options" | tr , '\n' | grep -vxE 'defaults|r[ow]|(no)?(suid|dev|exec|auto|atime|diratime|intr)|relatime|_netdev|nofail|x-.*|[bf]g|retry=.*|hard|(proto=)?tcp|sec=sys|' |
    grep -qvxF -e "$(printf '%s\n' "$options" | tr , '\n')"
}
[ -e /etc/fstab ] || touch /etc/fstab
line="$source $path $type $options 0 0"
old_line=$(awk -v path="$path" '!/^[ \t]*#/ && $2 == path' /etc/fstab)
old_options=$(printf '%s\n' "$old_line" | awk 'END { print $4 }')
now=$(awk -v path="$path" '$2 == path { print $1 }' /proc/self/mounts | tail -n 1)
if [ -z "$source" ]; then
  [ -z "$now" ] || umount "$path"
  line=
elif [ -z "$now" ]; then
  mkdir -p "$path"
  trap 'write_fstab "$old_line"' EXIT
  trap 'exit 1' TERM
  write_fstab ''
  mount_with "$options"
  trap - EXIT TERM
elif [ ! -d "$source" ] && [ ! -f "$source" ] && [ "$(device "$now")" != "$(device "$source")" ]; then
  echo "$path already has $now mounted; unmount it first" >&2
  exit 1
elif drops_nfs_option || ! mount_with "remount,$options"; then
  echo "$path cannot take the options $options while it is mounted; /etc/fstab was not changed." >&2
  echo "If the options are valid: stop the programs that use it, run 'umount $path', and resume; or put this line into /etc/fstab and reboot: $line" >&2
  exit 1
fi
write_fstab "$line"
