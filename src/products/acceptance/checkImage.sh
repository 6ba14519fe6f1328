# Downloads an image's manifests and blobs by digest, and verifies their checksums. Must follow readTag.sh.
# Starting curl and TLS costs more than the tiny test image, so `verify` gets up to three paths with one curl. Each goes into a
# pipe of its own. The checksums arrive in order, because each sha256sum holds the later pipes open until it ends.
# shellcheck disable=SC2154
base=$url/v2/$repository
# A download may be redirected to an object store whose certificate DTR's CA has not signed. It gets no token, and the checksum vouches for it.
is_whole_in_store() {
  target=$(as -o /dev/null -w '%{redirect_url}' -H "$accept" "$base/$1") && [ -n "$target" ] || return 1
  sum=$(printf 'url = "%s"\n' "$target" | curl -sS -k -g -L --max-time 10 --config - | sha256sum)
  [ "sha256:${sum%% *}" = "${1#*/}" ]
}
verify() {
  sums=$({ { { as -L -H "$accept" "$base/$1" ${2+"$base/$2"} ${3+"$base/$3"} -o - -o /proc/self/fd/4 -o /proc/self/fd/3 |
    sha256sum >&5; } 4>&1 | sha256sum >&5; } 3>&1 | sha256sum; } 5>&1)
  for path in "$1" ${2-} ${3-}; do
    [ "sha256:${sums%% *}" = "${path#*/}" ] || is_whole_in_store "$path" || { echo "broken ${path#*/}"; exit 0; }
    sums=${sums#*-?}
  done
}
manifest=$head image= paths=manifests/$digest count=0
case $head in *'"manifests"'*) image=$(printf %s "$head" | first_of) ;; esac
if [ -n "$image" ]; then
  manifest=$(as -f -H "$accept" "$base/manifests/$image") || { echo "broken $image"; exit 0; }
  paths="$paths manifests/$image"
fi
for blob in $(printf %s "$manifest" | grep -o 'sha256:[0-9a-f]\{64\}' | sort -u); do
  [ "$blob" != "$digest" ] || continue
  paths="$paths blobs/$blob" count=$((count + 1))
done
verify_all() { while [ $# -gt 0 ]; do verify "$@"; shift $(($# < 3 ? $# : 3)); done; }
verify_all $paths
echo "digest $digest blobs $count"
