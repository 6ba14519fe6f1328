# Fetches a manifest through the mirror. Standard input: curl configuration with the login.
set -u
origin=$1 repository=$2 tag=$3 realm=${4-} service=${5-} login=$(cat)
if [ $# -gt 3 ]; then
  said=$(printf '%s\n' "$login" | curl -sS --fail --max-time 60 --config - --get --data-urlencode "service=$service" \
    --data-urlencode "scope=repository:$repository:pull" "$realm") || { echo "runbook: no token from $realm" >&2; exit 1; }
  login="header = \"Authorization: Bearer $(printf %s "$said" | tr -d '\n' | sed -nE 's/.*"(access_)?token" *: *"([^"]*)".*/\2/p')\""
fi
docker=application/vnd.docker.distribution.manifest oci=application/vnd.oci.image
code=$(printf '%s\n' "$login" | curl -sS -k --noproxy '*' --max-time 90 --config - -o /dev/null -w '%{http_code}' \
  -H "Accept: $docker.list.v2+json, $docker.v2+json, $oci.index.v1+json, $oci.manifest.v1+json" "$origin/v2/$repository/manifests/$tag") || exit
[ "$code" = 200 ] && exit
echo "runbook: the mirror answers $code for $repository:$tag. Check mirrorOf.testImage and the login; journalctl -u @REGISTRY_UNIT@ has the upstream's answer" >&2
exit 22
