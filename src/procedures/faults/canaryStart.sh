# Start of a script that acts as a minimal registry client, for test pushes and pulls during a failure drill.
# It uses the registry's public name, so requests pass through the load balancer. It leaves nothing on the host.
#
# Usage: VERB REGISTRY REPOSITORY [ARGUMENTS], with the login on stdin as a curl configuration. The verbs are:
# - prepare: creates the repository.
# - push TAG: pushes two blobs and a manifest, and prints the digest.
# - pull DIGEST: pulls the manifest and its blobs, and verifies their checksums.
# - find TAG DIGEST: checks that the tag points to the digest and can be pulled.
# - make NAME: creates a repository.
# - have NAME: checks that a repository exists.
#
# Optional environment variables:
# - REALM: the URL of a separate token server.
# - REGISTRY_CA: the CA certificate (PEM) to trust if Docker has none for this registry. The default is the system's CAs.
#
# If the requested item does not exist, the script prints `absent` and exits with 3.
set -u
verb=$1 registry=$2 repository=$3 what=$4 expected_digest=${5-}
config=$(cat)
case $registry in http://*) url=$registry ;; *) url=https://$registry ;; esac
ca=/etc/docker/certs.d/$registry/ca.crt
trust=
if [ -s "$ca" ]; then trust="--cacert $ca"
elif [ -n "${REGISTRY_CA-}" ]; then
  copy=$(mktemp) || exit
  trap 'rm -f "$copy"' EXIT
  trap 'exit 143' TERM INT HUP
  printf '%s\n' "$REGISTRY_CA" >"$copy" || exit
  trust="--cacert $copy"
fi
get() {
  curl -sS $trust --connect-timeout 3 --max-time 8 "$@"
  failure=$?
  [ "$failure" != 60 ] || echo "runbook: a TLS certificate has expired, is for another name, or its CA is missing from $ca" >&2
  return "$failure"
}
admin() { printf '%s\n' "$config" | get --config - "$@"; }
code() { tail -n 1; }
space=${repository%/*}
