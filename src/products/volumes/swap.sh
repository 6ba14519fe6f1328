# Puts the staging volume in the place of the volume. Renames folders only, so the volume is never half restored.
# A copy with this id, which an interrupted attempt has put there, stays if nothing in it has changed since.
volume=$1 staging=$2 stack=$3 copy_id=$4
. ./volumes.sh
# Functions that put `$staged` in the place of `$live`. A bind mount's data first goes to its own disk. A mount point
# cannot be renamed, so its entries are.
swap_volume() {
  if is_filled; then
    docker volume create "$1" >/dev/null && find_volume "$1" && mv -T "$live" "$data" || exit
    echo "the old data is now in volume $1"
  fi
  mv -T "$staged" "$live" || exit
}
move_entries() { find "$1" -mindepth 1 -maxdepth 1 ! -name '.runbook-*' -exec mv -t "$2" {} +; }
swap_folder() {
  if mountpoint -q "$live"; then new=$live/.runbook-restoring; else new=$live.restoring; fi
  mkdir -p $folder_marks && rm -rf "$new" && mv -T "$staged" "$new" && sync -f "$new" || { rm -rf "$new"; exit 1; }
  aside=$live.before-$time
  if mountpoint -q "$live"; then
    old=$live/.runbook-before-$time
    mkdir "$old" && chmod --reference="$live" "$old" && chown --reference="$live" "$old" && move_entries "$live" "$old" || exit
    move_entries "$new" "$live" && chown --reference="$new" "$live" && chmod --reference="$new" "$live" && rmdir "$new" || exit
    mv -T "$old" "$aside" || exit
  else
    mv -T "$live" "$aside" && mv -T "$new" "$live" || exit
  fi
  rmdir "$aside" 2>/dev/null || echo "the old data is now in $aside"
}
await_unused "$staging"
find_volume "$staging" && [ -d "$data" ] || fail "volume $staging is gone"
staged=$data
sync -f "$staged" || exit
await_unused "$volume"
case $volume in
/*) find_volume "$volume" || mkdir -p "$data" ;;
*) find_volume "$volume" || { docker volume create --label "@STACK_LABEL@=$stack" "$volume" >/dev/null && find_volume "$volume"; } ;;
esac || exit
live=$data live_mark=$mark time=$(date -u +%Y%m%dT%H%M%SZ)
if [ "$(cat "$mark" 2>/dev/null)" = "$copy_id" ] && changed=$(find "$live" -cnewer "$mark" -print -quit) && [ -z "$changed" ]; then
  remove_volume "$staging"
  exit
fi
case $volume in /*) swap_folder ;; *) swap_volume "$volume.before-$time" ;; esac
echo "$copy_id" >"$live_mark" && chmod a-x "$live_mark" && sync -f "$live" || exit
remove_volume "$staging"
