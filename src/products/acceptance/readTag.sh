# Sets `$digest` to the digest of the image's tag, and `$head` to the response with the manifest.
# If the tag is missing, prints `absent` and exits.
# shellcheck disable=SC2154
head=$(as -i -w '\nstatus %{http_code}' -H "$accept" "$url/v2/$repository/manifests/$ref") || exit
case $head in
  *$denied) echo absent; exit 0 ;;
  *'status 401') [ -z "${token-}" ] || { echo absent; exit 0; }; echo 'status 401' >&2; exit 22 ;;
  *'status 200') ;;
  *) printf '%s\n' "$head" | tail -n 1 >&2; exit 22 ;;
esac
header '[Dd]ocker-[Cc]ontent-[Dd]igest:*'; digest=$value
[ -n "$digest" ] || exit 22
