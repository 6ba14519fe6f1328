# Arguments: the services that are about to be stopped. Moves the data of their anonymous volumes into named ones, which the swarm
# does not delete. A mount follows its folder, so a running task writes on into the named volume until it ends.
. ./volumes.sh
. ./anonymous.sh
for name; do
  volumes=$(list_anonymous "@SERVICE_LABEL@=$name") || exit
  printf '%s\n' "$volumes" | while read -r volume _ _ task state path; do
    [ "$state" = written ] && find_volume "$volume" || continue
    live=$data aside=$name.$(printf %.12s "$volume").before-$(date -u +%Y%m%dT%H%M%SZ)
    docker volume create "$aside" >/dev/null && find_volume "$aside" && mv -T "$live" "$data" && mkdir "$live" || exit
    echo "$path of the $task task of $name is now volume $aside"
  done || exit
done
