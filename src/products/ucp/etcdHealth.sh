# Checks the health of UCP's etcd with the etcdctl v2 syntax, then with v3, which is the default from etcd 3.4.
# Without a leader, both fail only after their timeouts, so the member's own status is asked first.
# etcdctl v3 refuses a flag that repeats a variable of the container, so its settings are passed as variables.
at=https://127.0.0.1:2379 tls=/etc/docker/ssl
ask() {
  question=$1 format=$2 timeout=$3
  docker exec --env ETCDCTL_API=3 --env ETCDCTL_ENDPOINTS=$at \
    --env ETCDCTL_CACERT=$tls/ca.pem --env ETCDCTL_CERT=$tls/cert.pem --env ETCDCTL_KEY=$tls/key.pem \
    --env ETCDCTL_WRITE_OUT="$format" --env ETCDCTL_DIAL_TIMEOUT="$timeout" --env ETCDCTL_COMMAND_TIMEOUT="$timeout" \
    ucp-kv etcdctl endpoint "$question" 2>&1
}
case $(ask status fields 1s) in
*'"Leader" : 0'*) echo "$at is unhealthy: no leader"; exit 1 ;;
esac
said=$(docker exec ucp-kv etcdctl --endpoint $at --ca-file $tls/ca.pem --cert-file $tls/cert.pem --key-file $tls/key.pem cluster-health 2>&1)
code=$?
case $said in
*'unknown flag'* | *'unknown command'* | *'flag provided but not defined'*) ask health simple 5s; exit ;;
esac
printf '%s\n' "$said"
exit $code
