import { createHash } from 'node:crypto'
import { LOG_IN_TO_LOCAL_REPLICA, READ_ARGUMENTS, logIn } from '../dtr/scripts.ts'

/**
 * Creates a DTR repository, because DTR accepts pushes only to existing repositories.
 * Arguments: PORT NAMESPACE NAME. Stdin: a curl configuration with the login.
 */
export const repositoryScript = `set -u
config=$(cat)
url=https://127.0.0.1:$1/api/v0/repositories/$2
call() { printf '%s\\n' "$config" | curl -sS -k --max-time 60 --config - -w '\\n%{http_code}' "$@"; }
answer=$(call "$url/$3") || exit
[ "\${answer##*
}" != 200 ] || exit 0
answer=$(call -X POST -H 'Content-Type: application/json' \\
  -d "{\\"name\\":\\"$3\\",\\"shortDescription\\":\\"written by runbook to prove push and pull\\",\\"visibility\\":\\"private\\"}" "$url") || exit
case \${answer##*
} in 200|201|202) exit 0 ;; esac
printf '%s\\n' "$answer" >&2
exit 22`

/** Pushes a tiny image with a temporary login. Arguments: REGISTRY REPOSITORY TAG USER. Stdin: password. */
export const pushScript = `set -u
umask 077
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT
trap 'exit 130' HUP INT TERM
image=$1/$2:$3
docker --config "$dir" login --username "$4" --password-stdin "$1" || exit
mkdir "$dir/root" && echo "pushed through $1" > "$dir/root/runbook" || exit 1
tar -C "$dir/root" -cf - runbook | docker import - "$image" || exit
docker --config "$dir" push "$image"
code=$?
docker rmi "$image" >/dev/null 2>&1
docker --config "$dir" logout "$1" >/dev/null 2>&1
exit "$code"`

/**
 * Shell code that sets `$digest` to the digest of the image's tag, and `$head` to the response with the manifest.
 * If the tag is missing, prints `absent` and exits.
 */
const READ_TAG = `head=$(as -i -w '\\nstatus %{http_code}' -H "$accept" "$url/v2/$repository/manifests/$ref") || exit
case $head in
  *$denied) echo absent; exit 0 ;;
  *'status 401') [ -z "\${token-}" ] || { echo absent; exit 0; }; echo 'status 401' >&2; exit 22 ;;
  *'status 200') ;;
  *) printf '%s\\n' "$head" | tail -n 1 >&2; exit 22 ;;
esac
header '[Dd]ocker-[Cc]ontent-[Dd]igest:*'; digest=$value
[ -n "$digest" ] || exit 22`

/**
 * Prints the digest of an image tag as `digest D`, or `absent` if the tag does not exist.
 * Arguments: REGISTRY PORT REPOSITORY TAG [EXPECTED-DIGEST]. Stdin: a curl configuration with the login.
 * With an expected digest, the script also prints `same` if the two digests match, and `other` if they do not.
 */
export const tagScript = `${LOG_IN_TO_LOCAL_REPLICA}
${READ_TAG}
echo "digest $digest"
case \${5-} in '') ;; "$digest") echo same ;; *) echo other ;; esac`

/**
 * Shell code that downloads an image's manifests and blobs by digest, and verifies their checksums. Must follow `READ_TAG`.
 * Starting curl and TLS costs more than the tiny test image, so `verify` gets up to three paths with one curl. Each goes into a
 * pipe of its own. The checksums arrive in order, because each sha256sum holds the later pipes open until it ends.
 */
const CHECK_IMAGE = `base=$url/v2/$repository
verify() {
  sums=$({ { { as -L -H "$accept" "$base/$1" \${2+"$base/$2"} \${3+"$base/$3"} -o - -o /proc/self/fd/4 -o /proc/self/fd/3 |
    sha256sum >&5; } 4>&1 | sha256sum >&5; } 3>&1 | sha256sum; } 5>&1)
  for path in "$1" \${2-} \${3-}; do
    [ "sha256:\${sums%% *}" = "\${path#*/}" ] || { echo "broken \${path#*/}"; exit 0; }
    sums=\${sums#*-?}
  done
}
manifest=$head image= paths=manifests/$digest count=0
case $head in *'"manifests"'*) image=$(printf %s "$head" | first_of) ;; esac
if [ -n "$image" ]; then
  manifest=$(as -f -H "$accept" "$base/manifests/$image") || { echo "broken $image"; exit 0; }
  paths="$paths manifests/$image"
fi
for blob in $(printf %s "$manifest" | grep -o 'sha256:[0-9a-f]\\{64\\}' | sort -u); do
  [ "$blob" != "$digest" ] || continue
  paths="$paths blobs/$blob" count=$((count + 1))
done
verify_all() { while [ $# -gt 0 ]; do verify "$@"; shift $(($# < 3 ? $# : 3)); done; }
verify_all $paths
echo "digest $digest blobs $count"`

/**
 * Pulls an image from the DTR replica on this host and verifies its checksums.
 * Arguments: REGISTRY PORT REPOSITORY TAG-OR-DIGEST.
 * Stdin: a curl configuration with the credentials, which are sent only to the registry's own token endpoint.
 * Prints `digest D blobs N`, `absent` or `broken D`. Exits with 70 if the host has no replica.
 */
export const pullScript = `${LOG_IN_TO_LOCAL_REPLICA}
${READ_TAG}
${CHECK_IMAGE}`

const TEST_LAYER = 'runbook status'

/** Shell code that tests pushing: uploads a 14-byte layer, then prints `push` and the HTTP status. Must follow `CHECK_IMAGE`. */
const PUSH_LAYER = `head=$(as -o /dev/null -D - -w 'status %{http_code}' -d '' "$url/v2/$repository/blobs/uploads/")
header '[Ll]ocation:*'
case $value in /*) upload=$value ;; *://*/*) upload=/\${value#*://*/} ;; *) upload= ;; esac
case $upload in *\\?*) upload="$upload&" ;; *) upload="$upload?" ;; esac
case $head in *'status 202')
  head=$(as -o /dev/null -w 'status %{http_code}' -X PUT -H 'Content-Type: application/octet-stream' \\
    --data-binary '${TEST_LAYER}' "$url\${upload}digest=sha256:${createHash('sha256').update(TEST_LAYER).digest('hex')}") ;;
esac
echo "push \${head##*status }"`

/**
 * Pulls an image through the load balancer, as a client would, and verifies its checksums.
 * If the fifth argument is 'pull,push' and the image is intact, the script also pushes a layer.
 * TLS certificates are verified only during the login. Layer downloads may be redirected to an object store, whose certificate is
 * not signed by DTR's CA.
 */
export const clientPullScript = `${READ_ARGUMENTS}
ca=/etc/docker/certs.d/$registry/ca.crt
get() {
  if [ -n "\${token-}" ]; then set -- -k "$@"; elif [ -r "$ca" ]; then set -- --cacert "$ca" "$@"; fi
  curl -sS --max-time 10 -H "Host: $registry" "$@"
}
head=$(get -o /dev/null -D - "$url/v2/") || exit
${logIn('$5')}
${READ_TAG}
${CHECK_IMAGE}
[ "$5" != pull ] || exit 0
${PUSH_LAYER}`
