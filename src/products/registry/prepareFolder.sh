# Makes the storage folder writable for the registry's user. Fails rather than change the owner of existing images.
set -u
folder=$1 uid=$2
[ -d "$folder" ] || install -d -m 0755 "$folder" || exit
can() { setpriv --reuid="$uid" --regid="$uid" --clear-groups test -w "$1"; }
stored=$folder/docker/registry/v2/repositories
if [ -d "$stored" ]; then
  can "$stored" && exit
  echo "runbook: the images in $folder belong to user $(stat -c %u "$stored"), and the registry runs as $uid: write 'uid: $(stat -c %u "$stored")' under 'registry', or chown the images to $uid" >&2
  exit 1
fi
can "$folder" && exit
chown "$uid:$uid" "$folder" && can "$folder" && exit
echo "runbook: user $uid cannot write to $folder. If a file server refuses root (root_squash), run there: chown $uid:$uid FOLDER" >&2
exit 1
