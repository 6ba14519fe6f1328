# Claims a storage that has no images for a drill, or deletes the images from one that is claimed. `release` also ends the claim.
# With an NFS source, it needs a mount namespace of its own.
action=$1 cluster=$2 folder=$3 source=$4 options=$5
. ../storage/asOwner.sh
fail() { echo "runbook: ${source:-$folder} $1" >&2; exit 3; }
[ -z "$source" ] || { mount --make-rprivate / && timeout 60 mount -t nfs ${options:+-o "$options"} "$source" "$folder"; } || fail 'cannot be mounted'
mkdir -p "$folder" && cd "$folder" && names=$(ls -A) || exit
for marker in .runbook-*.*; do
  case $marker in .runbook-"$cluster".*) ;; *) ! grep -qs '^runbook ' "$marker" || fail "is in use by another cluster: it has $marker" ;; esac
done
claim=.drill-$cluster
if [ "$action" = claim ]; then
  [ -e "$claim" ] || ! printf '%s\n' "$names" | grep -qx docker || fail 'has images that are not from a drill. Use an empty storage for the restored cluster'
  as_owner . touch "$claim"
elif [ -e "$claim" ]; then
  as_owner . rm -rf docker .runbook-* || exit
  [ "$action" != release ] || as_owner . rm "$claim"
fi
