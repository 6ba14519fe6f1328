# Checks the health of UCP's etcd with the etcdctl v2 syntax, then with v3, which is the default from etcd 3.4.
# Without a leader, both fail only after their timeouts, so the member's own status is asked first.
at=https://127.0.0.1:2379 tls=/etc/docker/ssl
ask() { docker exec --env ETCDCTL_API=3 ucp-kv etcdctl --endpoints $at --cacert $tls/ca.pem --cert $tls/cert.pem --key $tls/key.pem endpoint "$@" 2>&1; }
case $(ask status --write-out fields --dial-timeout 1s --command-timeout 1s) in
*'"Leader" : 0'*) echo "$at is unhealthy: no leader"; exit 1 ;;
esac
said=$(docker exec ucp-kv etcdctl --endpoint $at --ca-file $tls/ca.pem --cert-file $tls/cert.pem --key-file $tls/key.pem cluster-health 2>&1)
code=$?
case $said in
*'unknown flag'* | *'unknown command'* | *'flag provided but not defined'*) ask health; exit ;;
esac
printf '%s\n' "$said"
exit $code
