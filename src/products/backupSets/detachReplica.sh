# Stops DTR's containers, and makes them look for dtr-ol by its name when they start. They know it by the id that the lost swarm gave it.
set -u
all=$(docker ps --all --quiet --filter label=com.docker.dtr.replica) || exit
[ -n "$all" ] || exit 0
# shellcheck disable=SC2086
docker stop $all >/dev/null || exit
for id in $all; do
  networks=$(docker inspect --format '{{.HostConfig.NetworkMode}} {{json .NetworkSettings.Networks}}' "$id") || exit
  case $networks in *'"dtr-ol"'*) docker network disconnect dtr-ol "$id" || exit ;; esac
  case $networks in *dtr-ol*) docker network connect dtr-ol "$id" || exit ;; esac
done
