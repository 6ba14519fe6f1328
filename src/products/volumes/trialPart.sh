# Runs the function `try_part` unless the trial has failed. Its own failure, which ends with 3, is noted as the verdict if the engine
# still answers and the disk has room. A check that only warns sets `$warning`, for the verdict.
# shellcheck disable=SC2154
staging=$1 archive=$2 part=$4
[ ! -e "$archive.verdict" ] || exit 0
[ -e "$archive.began" ] || { echo "runbook: the files of the test restore are gone" >&2; exit 1; }
is_trial=true
pass() { printf '%s\n' "passed $took $part: $found${warning:+, but $warning}" >"$archive.verdict"; }
measure() { took=$(($(date +%s) - $(cat "$1.began"))); }
. ./volumes.sh
. ./awaitTrial.sh
volumes=$(docker info --format '{{.DockerRootDir}}')/volumes || exit
end_trial() {
  docker ps --quiet --filter "volume=$staging" | xargs -r docker kill
  (find_volume "$staging" && rm -rf "$data")
}
(try_part "$@") &
await_trial $! "$volumes"
code=$?
[ $code = 3 ] && docker version >/dev/null || exit $code
# The kernel ends a loader first when the node runs out of memory.
if [ "$(docker ps --latest --quiet --filter "volume=$staging" | xargs -r docker inspect --format '{{.State.OOMKilled}}')" = true ]; then
  echo "runbook: the test restore of $part ran out of memory. The backup may still be good" >&2
  exit 1
fi
measure "$archive" && echo "failed $took $part" >"$archive.verdict"
