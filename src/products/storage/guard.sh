# Runs beside Docker Engine. If this host's DTR replica starts while the share is missing, it stops what would serve, and starts that
# again once the share is there. It leaves a replica with another storage alone.
stopped=@guardPaths.stopped@
. ./listMounts.sh
. ./stopServing.sh
exists() { timeout -s KILL 10 test -e "$1"; }
await_share() {
  while :; do
    { read -r folder; read -r marker; read -r point; } <@guardPaths.settings@ || return
    has_share=no
    if findmnt -n -t noautofs "$point" >/dev/null || exists "$marker"; then has_share=yes; fi
    for container in $(docker ps --format '{{.Names}}' | grep -E '^dtr-registry-[0-9a-f]+$'); do
      view=$(list_mounts "$container" | awk -F '\t' -v folder="$folder" '$1 == folder { print $2; exit }')
      [ -n "$view" ] || continue
      # The share may have been mounted just after the container has started. A file server that hangs proves nothing.
      if [ $has_share = yes ]; then
        exists "$marker" || continue
        exists "$view/${marker##*/}"
        [ $? = 1 ] || continue
      fi
      echo "$container does not have the shared storage at $folder, and is stopped until that is mounted"
      names=$(list_serving "${container##*-}")
      # Docker does not start these containers at the next boot, so the list must outlive one.
      echo "$names" >>"$stopped"
      docker stop $names
    done
    [ $has_share = no ] || return 0
    sleep 3
  done
}
{ echo dtr-registry-; docker events --filter type=container --filter event=start --format '{{.Actor.Attributes.name}}'; } |
  while read -r started; do
    case $started in dtr-registry-*) await_share </dev/null ;; *) continue ;; esac
    [ -e "$stopped" ] || continue
    sort -u "$stopped" | xargs docker start
    rm -f "$stopped"
  done
