# Pulls an image through the load balancer, as a client would, and verifies its checksums.
# If `$actions` is 'pull,push' and the image is intact, the script also pushes a layer.
# TLS certificates are verified only during the login. Layer downloads may be redirected to an object store, whose certificate is
# not signed by DTR's CA.
. ../dtr/readArguments.sh
actions=$5
ca=/etc/docker/certs.d/$registry/ca.crt
get() {
  if [ -n "${token-}" ]; then set -- -k "$@"; elif [ -r "$ca" ]; then set -- --cacert "$ca" "$@"; fi
  curl -sS --max-time 10 -H "Host: $registry" "$@"
}
head=$(get -o /dev/null -D - "$url/v2/") || exit
. ../dtr/logIn.sh
. ./readTag.sh
. ./checkImage.sh
. ./pushLayer.sh
