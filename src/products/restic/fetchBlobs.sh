# Puts the blobs of a snapshot into a registry's storage: all, or those of `$repository`. Tags follow later, from the archive `$links`,
# which then keeps only that repository's.
# A blob that restic has failed to write still gets its size and time. So `--overwrite always` compares the content, and writes what differs.
# With `$uid`, restic runs as the registry's user, since NFS may refuse root, and clients may push meanwhile.
# That user keeps root's access to restic's cache. Only if it cannot read a repository on NFS does root restore.
id=$1 place=$2 uid=$3 begun_marker=$4 links=$5 repository=$6
. ../backupSets/findImageFolder.sh
. ./restic.sh
. ./blobs.sh
set --
if [ -n "$repository" ]; then
  # The name of a nested repository cannot begin with an underscore.
  tar -C "$notes" -xf "$links" --wildcards "docker/registry/v2/repositories/$repository/_*" || fail "the backup has no repository $repository"
  tar -C "$notes" -cf "$links" "docker/registry/v2/repositories/$repository" || exit
  find "$notes/docker" -name link | sed -n 's,.*/sha256/\(\([0-9a-f][0-9a-f]\)[0-9a-f]\{62\}\)/link$,/sha256/\2/\1,p' | sort -u >"$notes/wanted"
  # Without a pattern, restic would restore all.
  [ -s "$notes/wanted" ] || exit 0
  set -- --include-file "$notes/wanted"
fi
# Without `fowner`, restic cannot touch its cache, and downloads each folder by a request of its own.
capabilities=+dac_override,+fowner
[ -z "$uid" ] || as_user="setpriv --reuid=$uid --regid=$uid --clear-groups --inh-caps=$capabilities --ambient-caps=$capabilities"
cd / && $as_user mkdir -p "$blobs" || exit
[ -z "$begun_marker" ] || $as_user touch "$at/$begun_marker" || exit
case $RESTIC_REPOSITORY in /*) $as_user head -c 1 "$RESTIC_REPOSITORY/config" >/dev/null 2>&1 || as_user= ;; esac
[ -n "$repository" ] || list_blobs >"$notes/earlier" || exit
try_with_progress restore --json --no-lock --overwrite always --exclude-xattr '*' --target "$blobs" "$@" \
  "$RB_RESTIC_SNAPSHOT:/docker/registry/v2/blobs" >/dev/null
code=$?
[ $code = 0 ] || { pick_blobs <"$notes/errors" | set_broken_aside; explain_failure $code; }
# Blobs that this snapshot lacks may come from an interrupted restore of another set.
if [ -s "$notes/earlier" ]; then
  try_restic ls --no-lock "$RB_RESTIC_SNAPSHOT" | pick_blobs | comm -13 - "$notes/earlier" | set_broken_aside || exit
fi
[ -z "$uid" ] || [ -n "$as_user" ] || find "$blobs" ! -uid "$uid" -exec chown -h "$uid:$uid" {} +
