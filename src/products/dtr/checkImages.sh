# Checks that the blobs of one tag per repository exist, without downloading them. It takes the first tag that has a manifest.
# Arguments: REGISTRY PORT LIMIT; stdin: curl config with the login. Prints `"name:tag":BOOLEAN` lines, then `end`.
set -u
registry=$1 port=$2 most=$3 actions=pull
config=$(cat)
look() (
. ./logInToLocalReplica.sh
tags=$(as -f "$url/v2/$repository/tags/list") || exit
# Tags tried per repository. A push that is cut can leave a tag that is listed, but whose manifest answers 404 or 500.
tags=$(printf '%s' "$tags" | tr -d '\n" ' | sed -n 's/.*tags:\[\([^]]*\)\].*/\1/p' | tr , '\n' | head -n 5)
[ -n "$tags" ] || exit 0
manifest() {
  said=$(as -w '\n%{http_code}' -H "$accept" "$url/v2/$repository/manifests/$1") || exit
  code=${said##*
}
  case $code in
    200) whole=true failure= ;;
    404) whole=false said= ;;
    *) whole=false said= failure="status $code for the manifest of $repository:$tag" ;;
  esac
}
failure=
for tag in $tags; do manifest "$tag"; ! "$whole" || break; done
"$whole" || tag=$(printf '%s\n' "$tags" | head -n 1)
image=$(printf '%s' "$said" | first_of)
[ -z "$image" ] || manifest "$image"
[ -z "$failure" ] || { echo "$failure" >&2; exit 22; }
for blob in $(printf '%s' "$said" | grep -o 'sha256:[0-9a-f]\{64\}' | sort -u); do
  code=$(as -L -I -o /dev/null -w '%{http_code}' "$url/v2/$repository/blobs/$blob") || exit
  case $code in 200) ;; 404) whole=false ;; *) echo "status $code" >&2; exit 22 ;; esac
done
printf '"%s:%s":%s\n' "$repository" "$tag" "$whole"
)
. ./listRepositories.sh
for name in $names; do
  printf '%s\n' "$config" | look "$registry" "$port" "$name" '' || exit
done
echo end
