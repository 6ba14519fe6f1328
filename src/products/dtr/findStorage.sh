# Finds the bucket in DTR's settings, or else the folder that replica `$id` has mounted. It needs `$port`, and
# reads the login from stdin. Go writes the three characters of HTML as escapes into JSON.
# shellcheck disable=SC2154
IFS= read -r admin || exit
settings=$(printf '%s\n' "$admin" | curl -sS -k -f --max-time 20 --config - "https://127.0.0.1:$port/api/v0/admin/settings/registry") ||
  fail "DTR did not return its storage settings"
driver=$(printf '%s' "$settings" | tr -d '\n' | sed -nE 's/.*"(s3|azure|gcs|swift|oss)" *: *\{(("([^"\\]|\\.)*"|[^"}])*)\}.*/\2/p')
setting() {
  printf '%s\n' "$driver" | sed -nE 's/.*"'"$1"'" *: *("([^"\\]|\\.)*"|true|false).*/\1/p' |
    sed 's/\\u0026/\&/g; s/\\u003c/</g; s/\\u003e/>/g' | unquote
}
secret() { setting "$1"; }
if [ -n "$driver" ]; then findOldBucket
else
  old=$(docker inspect --format '{{range .Mounts}}{{if eq .Destination "/storage"}}{{.Source}}{{end}}{{end}}' "dtr-registry-$id") || exit
  [ -n "$old" ] || fail "dtr-registry-$id has nothing at /storage"
fi
