# Unless `$actions` is 'pull', uploads a 14-byte layer, then prints `push` and the HTTP status. Must follow a login.
# shellcheck disable=SC2154
[ "$actions" != pull ] || exit 0
head=$(as -o /dev/null -D - -w 'status %{http_code}' -d '' "$url/v2/$repository/blobs/uploads/")
header '[Ll]ocation:*'
case $value in /*) upload=$value ;; *://*/*) upload=/${value#*://*/} ;; *) upload= ;; esac
case $upload in *\?*) upload="$upload&" ;; *) upload="$upload?" ;; esac
case $head in *'status 202')
  head=$(as -o /dev/null -w 'status %{http_code}' -X PUT -H 'Content-Type: application/octet-stream' \
    --data-binary '@TEST_LAYER@' "$url${upload}digest=sha256:@TEST_LAYER_SHA256@") ;;
esac
echo "push ${head##*status }"
