# - `find_volume NAME` sets `$data` to the volume's folder and `$mark` to the path of its mark, or returns 1 if there is none.
#   A second argument is the engine's answer about it, followed by the status.
# - `await_unused NAME` waits until no container runs with the volume.
. ../stacks/api.sh
# Where the marks of bind mounts lie.
folder_marks=/var/lib/runbook/restored-folders
fail() { echo "runbook: $*" >&2; exit 3; }
find_volume() {
  case $1 in /*)
    data=$(readlink -m "$1") mark=$folder_marks/$(echo "$1" | cksum | cut -d ' ' -f 1)
    [ -e "$data" ]
    return ;;
  esac
  answer=${2-}
  [ -n "$answer" ] || answer=$(api --write-out ' %{http_code}' "http://localhost/volumes/$1") || exit
  case $answer in
  *' 404') return 1 ;;
  *'"Options":{"'*) fail "volume $1 has driver options, so its data is not a folder on this host" ;;
  *'"Driver":"local"'*'"Mountpoint":"'*' 200') data=${answer##*'"Mountpoint":"'} && data=${data%%'"'*} ;;
  *) fail "volume $1 is not a local volume: $answer" ;;
  esac
  # The file beside a volume's data that tells a restored copy from one that a task has created. It goes with the volume.
  # It is executable while the service has not shown the restored data: a second file would change the time of the volume's birth.
  mark=${data%/*}/runbook-restored
}
is_filled() {
  [ -d "$data" ] || return 1
  first=$(find "$data" -mindepth 1 -print -quit) || [ -n "$first" ] || exit
  [ -n "$first" ]
}
await_unused() {
  for look in $(seq 135); do
    users=$(docker ps --format '{{.Names}}' --filter "volume=$1") || exit
    [ -n "$users" ] || return 0
    if [ "$look" -le 20 ]; then sleep 0.25; else sleep 1; fi
  done
  fail "volume $1 is still in use by $users"
}
remove_volume() {
  await_unused "$1"
  docker ps --all --quiet --filter "volume=$1" | xargs -r docker rm --volumes >/dev/null 2>&1
  ! find_volume "$1" || docker volume rm "$1" >/dev/null
}
