/**
 * Builds a shell script that acts as a minimal registry client, for test pushes and pulls during a failure drill.
 * It uses the registry's public name, so requests pass through the load balancer. It leaves nothing on the host.
 *
 * Usage: VERB REGISTRY REPOSITORY [ARGUMENTS], with the login on stdin as a curl configuration. The verbs are:
 * - prepare: creates the repository.
 * - push TAG: pushes two blobs and a manifest, and prints the digest.
 * - pull DIGEST: pulls the manifest and its blobs, and verifies their checksums.
 * - find TAG DIGEST: checks that the tag points to the digest and can be pulled.
 * - make NAME: creates a repository.
 * - have NAME: checks that a repository exists.
 *
 * Optional environment variables:
 * - REALM: the URL of a separate token server.
 * - REGISTRY_CA: the CA certificate (PEM) to trust if Docker has none for this registry. The default is the system's CAs.
 *
 * If the requested item does not exist, the script prints `absent` and exits with 3.
 */
const buildCanaryScript = (ownVerbs: string): string => `set -u
verb=$1 registry=$2 repository=$3 what=$4
config=$(cat)
case $registry in http://*) url=$registry ;; *) url=https://$registry ;; esac
ca=/etc/docker/certs.d/$registry/ca.crt
trust=
if [ -s "$ca" ]; then trust="--cacert $ca"
elif [ -n "\${REGISTRY_CA-}" ]; then
  copy=$(mktemp) || exit
  trap 'rm -f "$copy"' EXIT
  printf '%s\\n' "$REGISTRY_CA" >"$copy" || exit
  trust="--cacert $copy"
fi
get() {
  curl -sS $trust --connect-timeout 3 --max-time 8 "$@"
  failure=$?
  [ "$failure" != 60 ] || echo "runbook: a TLS certificate has expired, is for another name, or its CA is missing from $ca" >&2
  return "$failure"
}
admin() { printf '%s\\n' "$config" | get --config - "$@"; }
code() { tail -n 1; }
space=\${repository%/*}
${ownVerbs}challenge=$(get -o /dev/null -D - "$url/v2/") || exit
challenge=$(printf '%s' "$challenge" | tr -d '\\r' | grep -i '^www-authenticate:')
case $challenge in
  *[Bb]earer*)
    realm=$(printf '%s' "$challenge" | sed -n 's/.*realm="\\([^"]*\\)".*/\\1/p')
    service=$(printf '%s' "$challenge" | sed -n 's/.*service="\\([^"]*\\)".*/\\1/p')
    # A server that is not the registry is checked as this host trusts others.
    case $realm in
      "$url"/*) of=$trust ;;
      "\${REALM:-none}") of= ;;
      *) echo "runbook: tokens come from $realm, which is not $url" >&2; exit 4 ;;
    esac
    said=$(trust=$of; admin -G --data-urlencode "service=$service" --data-urlencode "scope=repository:$repository:pull,push" "$realm") || exit
    token=$(printf '%s' "$said" | tr -d '\\n' | sed -n 's/.*"\\(access_\\)\\{0,1\\}token" *: *"\\([^"]*\\)".*/\\2/p')
    [ -n "$token" ] || { printf '%s\\n' "$said" | cut -c 1-200 >&2; exit 22; }
    config="header = \\"Authorization: Bearer $token\\"" ;;
esac
accept='Accept: application/vnd.docker.distribution.manifest.v2+json'
sum() { echo "sha256:$(sha256sum | cut -d ' ' -f 1)"; }
# Returns 5 for what is not there or is something else, as the registry itself says; what could not be had says nothing of the kind.
pull() {
  manifest=$(admin -f -H "$accept" "$url/v2/$repository/manifests/$1") || return 22
  [ "$(printf '%s' "$manifest" | sum)" = "$1" ] || { echo "the manifest is not $1" >&2; return 5; }
  for blob in $(printf '%s' "$manifest" | grep -o 'sha256:[0-9a-f]\\{64\\}' | sort -u); do
    seen=$(admin -L -w '\\n%{http_code}' "$url/v2/$repository/blobs/$blob") || return 22
    case $seen in
      *200) [ "$(printf '%s' "\${seen%?200}" | sum)" = "$blob" ] || { echo "the blob is not $blob" >&2; return 5; } ;;
      *404) echo "the blob $blob is not there" >&2; return 5 ;;
      *) echo "status $(printf '%s' "$seen" | code)" >&2; return 22 ;;
    esac
  done
  echo "digest $1"
}
blob() {
  digest=$(printf '%s' "$1" | sum)
  to=$(admin -f -o /dev/null -D - -X POST "$url/v2/$repository/blobs/uploads/" | tr -d '\\r' | sed -n 's/^[Ll]ocation: *//p')
  case $to in /*) to=$url$to ;; '') echo 'no upload could be begun' >&2; return 22 ;; esac
  case $to in *\\?*) to="$to&digest=$digest" ;; *) to="$to?digest=$digest" ;; esac
  admin -f -o /dev/null -X PUT -H 'Content-Type: application/octet-stream' --data-binary "$1" "$to" || return
  size=$(printf '%s' "$1" | wc -c)
}
case $verb in
  pull) pull "$what"; exit ;;
  have)
    seen=$(admin -o /dev/null -w '%{http_code}' -H "$accept" "$url/v2/$repository/manifests/$what") || exit
    case $seen in 200) exit 0 ;; 404) echo absent; exit 3 ;; esac
    echo "status $seen" >&2
    exit 22 ;;
  push)
    blob '{"architecture":"amd64","os":"linux","config":{},"rootfs":{"type":"layers","diff_ids":[]},"comment":"'"$what"'"}' || exit
    config_digest=$digest config_size=$((size))
    blob "canary $what" || exit
    manifest='{"schemaVersion":2,"mediaType":"application/vnd.docker.distribution.manifest.v2+json","config":{"mediaType":"application/vnd.docker.container.image.v1+json","size":'"$config_size"',"digest":"'"$config_digest"'"},"layers":[{"mediaType":"application/vnd.docker.image.rootfs.diff.tar.gzip","size":'"$((size))"',"digest":"'"$digest"'"}]}'
    admin -f -o /dev/null -X PUT -H 'Content-Type: application/vnd.docker.distribution.manifest.v2+json' --data-binary "$manifest" "$url/v2/$repository/manifests/$what" || exit
    echo "digest $(printf '%s' "$manifest" | sum)" ;;
  find)
    head=$(admin -o /dev/null -D - -w 'status %{http_code}\\n' -H "$accept" "$url/v2/$repository/manifests/$what") || exit
    head=$(printf '%s' "$head" | tr -d '\\r')
    case $head in *'status 404'*) echo absent; exit 3 ;; *'status 200'*) ;; *) printf '%s\\n' "$head" | tail -n 1 >&2; exit 22 ;; esac
    [ "$(printf '%s\\n' "$head" | sed -n 's/^[Dd]ocker-[Cc]ontent-[Dd]igest: *//p')" = "$5" ] || { echo absent; exit 3; }
    pull "$5" || { [ $? = 5 ] && { echo absent; exit 3; }; exit 22; } ;;
esac`

/** The test client (canary) script for DTR, where repositories must be created through DTR's API. */
export const canaryScript = buildCanaryScript(`repositories=$url/api/v0/repositories
body() { printf '{"name":"%s","shortDescription":"a canary of runbook drill","visibility":"private"}' "$1"; }
make() {
  seen=$(admin -w '\\n%{http_code}' "$repositories/$space/$1") || return
  [ "$(printf '%s' "$seen" | code)" = 200 ] && return 0
  seen=$(admin -w '\\n%{http_code}' -X POST -H 'Content-Type: application/json' -d "$(body "$1")" "$repositories/$space") || return
  case $(printf '%s' "$seen" | code) in 200|201|202) return 0 ;; esac
  printf '%s\\n' "$seen" | cut -c 1-200 >&2
  return 22
}
case $verb in
  prepare) make "\${repository##*/}"; exit ;;
  make) make "$what"; exit ;;
  have)
    seen=$(admin -o /dev/null -w '%{http_code}' "$repositories/$space/$what") || exit
    case $seen in 200) exit 0 ;; 404) echo absent; exit 3 ;; esac
    echo "status $seen" >&2
    exit 22 ;;
esac
`)

/** The test client (canary) script for the open-source registry, which creates a repository on the first push. */
export const openCanaryScript = buildCanaryScript(`case $verb in
  prepare) command -v curl >/dev/null || { echo 'runbook: curl is not on this host' >&2; exit 4; }; exit 0 ;;
  make) verb=push repository=$space/$what what=made ;;
  have) repository=$space/$what what=made ;;
esac
`)
