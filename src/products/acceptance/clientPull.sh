# Pulls an image through the load balancer, as a client would, and verifies its checksums.
# If `$actions` is 'pull,push' and the image is intact, the script also pushes a layer.
# The password and the token are sent only to a verified certificate.
. ../dtr/readArguments.sh
actions=$5
ca=/etc/docker/certs.d/$registry/ca.crt
get() {
  [ ! -r "$ca" ] || set -- --cacert "$ca" "$@"
  curl -sS --max-time 10 -H "Host: $registry" "$@"
}
head=$(get -o /dev/null -D - "$url/v2/") || exit
. ../dtr/logIn.sh
. ./readTag.sh
. ./checkImage.sh
. ./pushLayer.sh
