# Rebuilds UCP's etcd as a single-member cluster.
# etcd and UCP's agent are stopped during the rebuild. Both are started again even if the rebuild fails.
# A member without a leader waits in vain for its open requests when it is stopped, so Docker may kill it after 2 s.
# `$retryable` is a pattern that matches the errors worth a retry.
# Stdin: the swarm's unlock key, or an empty line.
set -u
image=$1 retryable=${2-}
IFS= read -r key
. ../docker/unlock.sh
node=$(docker info --format '{{.Swarm.NodeID}}') || exit
docker node update --label-add com.docker.ucp.agent-pause=true "$node" >/dev/null || exit
leave() {
  docker rm --force runbook-etcd >/dev/null 2>&1
  docker start ucp-kv >/dev/null
  docker node update --label-rm com.docker.ucp.agent-pause "$node" >/dev/null
}
trap leave EXIT
docker rm --force runbook-etcd >/dev/null 2>&1
docker stop -t 2 ucp-kv >/dev/null || exit
folder=$(docker volume inspect --format '{{.Mountpoint}}' ucp-kv) || exit
args=$folder/datav3/extra.args
[ ! -f "$args" ] || mv "$args" "$folder/extra.args.before-recovery" || exit
alone() {
  docker run --detach --name runbook-etcd --entrypoint /bin/etcd --volume ucp-kv:/data --volume ucp-kv-certs:/etc/docker/ssl "$1" --data-dir /data/datav3 --force-new-cluster
}
said=$(alone "$image" 2>&1) || {
  printf '%s\n' "$said" | grep -qE "$retryable" || { printf '%s\n' "$said" >&2; exit 1; }
  echo 'etcd did not start because of a known Docker error; restarting Docker once'
  docker rm --force runbook-etcd >/dev/null 2>&1
  systemctl restart docker || exit
  unlock || exit
  i=0
  until docker info >/dev/null 2>&1; do i=$((i+1)); [ "$i" -lt 60 ] || exit 1; sleep 1; done
  docker stop ucp-kv >/dev/null || exit
  alone "$image" >/dev/null || exit
}
i=0
until docker logs runbook-etcd 2>&1 | grep -qE 'ready to serv(e|ice) client requests'; do
  i=$((i+1))
  [ "$i" -lt 180 ] || { docker logs --tail 20 runbook-etcd >&2; echo 'etcd was not ready after three minutes' >&2; exit 1; }
  sleep 1
done
docker stop runbook-etcd >/dev/null
