# Sets the replica count of UCP's auth store. `$retryable` is a pattern that matches the errors worth a retry.
set -u
image=$1 address=$2 replicas=$3 retryable=${4-}
i=0
while :; do
  said=$(docker container run --rm --volume ucp-auth-store-certs:/tls "$image" "--db-addr=$address:12383" --debug reconfigure-db --num-replicas "$replicas" --emergency-repair 2>&1) && exit 0
  i=$((i+1))
  printf '%s\n' "$said" | grep -qE "$retryable" && [ "$i" -lt 6 ] || { printf '%s\n' "$said" | tail -n 20 >&2; exit 1; }
  echo 'the user database is unreachable, which is common at this point; restarting ucp-auth-store'
  docker restart ucp-auth-store >/dev/null || exit
  sleep 10
done
