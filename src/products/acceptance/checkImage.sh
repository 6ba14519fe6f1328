# Downloads an image's manifests and blobs by digest, and verifies their checksums. Must follow readTag.sh.
# Starting curl and TLS costs more than the tiny test image, so `verify` gets up to three paths with one curl. Each goes into a
# pipe of its own. The checksums arrive in order, because each sha256sum holds the later pipes open until it ends.
# shellcheck disable=SC2154
base=$url/v2/$repository
verify() {
  sums=$({ { { as -L -H "$accept" "$base/$1" ${2+"$base/$2"} ${3+"$base/$3"} -o - -o /proc/self/fd/4 -o /proc/self/fd/3 |
    sha256sum >&5; } 4>&1 | sha256sum >&5; } 3>&1 | sha256sum; } 5>&1)
  for path in "$1" ${2-} ${3-}; do
    [ "sha256:${sums%% *}" = "${path#*/}" ] || { echo "broken ${path#*/}"; exit 0; }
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
