# Loads a dump for a restore. The load must not fill the disk, which other databases use, and on which the old data starts again.
staging=$1 part=$4
least_free_mb=64
. ./volumes.sh
. ./awaitTrial.sh
volumes=$(docker info --format '{{.DockerRootDir}}')/volumes || exit
end_load() {
  docker ps --quiet --filter "volume=$staging" | xargs -r docker kill
  (find_volume "$staging" && rm -rf "$data")
}
(
  . ./load.sh
) &
await_load $! "$volumes" end_load $least_free_mb
code=$?
[ -z "$full" ] || fail "the load of $part was aborted, because $full. The volume was not replaced. Free some space there, or restore onto another node with --to"
exit $code
