# Pushes the test image. Follows a login, which takes the first two arguments and sets `call`, `$own` and `$base`.
# shellcheck disable=SC2154
tag=$3 config=$4 config_digest=$5 manifest=$6
made() {
  want=$1; shift
  said=$(call -w '\n%{http_code}' "$@") || exit
  [ "${said##*
}" = "$want" ] || { printf '%s\n' "$said" >&2; exit 22; }
}
made 202 -o /dev/null -D - -X POST "$own$base/blobs/uploads/"
at=$(printf '%s\n' "$said" | tr -d '\r' | sed -n 's/^[Ll]ocation: *//p')
case $at in http*://*) at=/${at#*://*/} ;; esac
made 201 -X PUT -H 'Content-Type: application/octet-stream' --data-binary "$config" "$own$at&digest=$config_digest"
made 201 -X PUT -H 'Content-Type: application/vnd.docker.distribution.manifest.v2+json' --data-binary "$manifest" "$own$base/manifests/$tag"
