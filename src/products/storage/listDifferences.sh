# Lists both storages. The file `due` then names what the new one lacks or has otherwise.
# The arguments name the new storage: `folder PATH`, `s3 URL REGION INSECURE` with KEY:SECRET on stdin, or
# `nfs SOURCE OPTIONS`, which needs a mount namespace of its own.
# shellcheck disable=SC2154
kind=$1 new=$2 mountOptions=$3 newRegion=$3 newInsecure=$4 newLogin=$(cat) mounted=
work=$(mktemp -d) || exit
trap 'cd /; rm -rf "$work"; [ -z "$mounted" ] || { umount -l "$mounted" 2>/dev/null; rmdir "$mounted"; }' EXIT
trap 'exit 1' HUP INT TERM
if [ "$kind" = nfs ]; then
  mounted=$(mktemp -d) && mount --make-rprivate / && timeout 20 mount -t nfs -o "$mountOptions,$access" "$new" "$mounted" || fail "$new cannot be mounted"
  new=$mounted
fi
useNew() { use "$new" "$newRegion" "$newInsecure" "$newLogin"; }
useOld; list "$work/old" || exit
useNew; list "$work/new" || exit
awk 'FILENAME ~ "/new$" { has[$1] = $2; next } !($1 in has) || has[$1] != $2 { print $1 }' "$work/new" "$work/old" >"$work/due" || exit
