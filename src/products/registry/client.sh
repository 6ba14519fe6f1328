# Tests a pull from the registry and a push to it. It prints `pull=` and `push=`, each with `ok` or the HTTP error.
# If the pull fails, the storage may have been wiped. It then pushes only if the catalog lists a repository, because a snapshot is
# restored only into an empty storage.
# `$name` is the Host header. Stdin: curl configuration with the login.
# Unless it stays on this host or `$RB_TRUST` is `any`, each request verifies the certificate for `$name` before it is sent. It may be signed by the playbook's CA
# (`$RB_AUTHORITY`) or by one that this host trusts, or be this member's own.
set -u
url=$1 name=$2 manifest_digest=$3 config_digest=${4-} should_push=${5-} realm=${6-} service=${7-} base=/v2/runbook/check
login=$(cat)
command -v curl >/dev/null || exit 127
newline='
'
trust=${RB_TRUST:-own} route=
authorities="${RB_AUTHORITY-}$newline$(cat @LOADED_CERTIFICATE@ "/etc/docker/certs.d/$name/ca.crt" 2>/dev/null)"
case $trust:$authorities in own:*CERTIFICATE*) ;; own:*) trust=system ;; esac
case $trust:$url in
  any:* | *:http:* | *://127.0.0.1:*) trust=any ;;
  *:"https://$name") ;;
  *) route=${url#https://} url=https://$name ;;
esac
call() { # WANTED-STATUS CURL-ARGUMENT…
  wanted=$1; shift
  said=$({ printf '%s\n' "$login" | curl -sS --connect-timeout 3 --max-time 10 ${silent_storage:+--max-time 4} --config - -w '\n%{http_code}' "$@" 2>&1; } 3<<END
$authorities
END
  )
  status=${said##*"$newline"} body=${said%"$newline"*}
  [ "$status" = "$wanted" ]
}
registry() {
  set -- "$@" -H "Host: $name"
  [ -z "$route" ] || set -- "$@" --noproxy '*' --connect-to "::$route"
  [ "$trust" != any ] || { call "$@" -k; return; }
  if [ "$trust" = own ]; then
    call "$@" --cacert /dev/fd/3 && return
    case $body in 'curl: (60)'* | 'curl: (77)'*) trust=system ;; *) return 1 ;; esac
  fi
  call "$@"
}
# An object store gets no login, and may have a certificate that this host does not know.
pull_blob() {
  registry 200 -D - "$1" && return
  target=$(printf '%s\n' "$body" | tr -d '\r' | sed -n 's/^[Ll]ocation: *//p')
  case $status:$target in 30?:http*) ;; *) return 1 ;; esac
  kept=$login login=
  call 200 -k -L "$target"
  login=$kept
  [ "$status" = 200 ]
}
failure() { echo "$status $(printf %s "$body" | tr -d '\r' | sed '/^HTTP\//,/^$/d' | tr '\n' ' ' | cut -c 1-600)"; }
follow() {
  upload=$(printf '%s\n' "$body" | tr -d '\r' | sed -n 's/^[Ll]ocation: *//p')
  case $upload in http*://*) upload=/${upload#*://*/} ;; esac
}
if [ $# -gt 5 ]; then
  if ! call 200 --get --data-urlencode "service=$service" --data-urlencode scope=repository:runbook/check:pull,push "$realm"; then
    body="no token from $realm"; echo "pull=$(failure)"; exit
  fi
  token=$(printf %s "$body" | tr -d '\n' | sed -n 's/.*"\(access_\)\{0,1\}token" *: *"\([^"]*\)".*/\2/p')
  login="header = \"Authorization: Bearer $token\""
fi
if [ -z "$manifest_digest" ]; then
  if registry 200 "$url/v2/"; then echo pull=ok; else echo "pull=$(failure)"; fi
  exit
fi
if registry 200 -H 'Accept: application/vnd.docker.distribution.manifest.v2+json' "$url$base/manifests/$manifest_digest" &&
  pull_blob "$url$base/blobs/$config_digest"
then echo pull=ok; else
  echo "pull=$(failure)"
  [ "$status" = 404 ] && registry 200 "$url/v2/_catalog?n=1" || exit 0
  case $body in *'["'*) ;; *) exit 0 ;; esac
fi
[ "$should_push" = yes ] || exit 0
if registry 202 -D - -X POST "$url$base/blobs/uploads/" && follow &&
  registry 202 -D - -X PATCH -H 'Content-Type: application/octet-stream' --data-binary '@TEST_LAYER@' "$url$upload" && follow &&
  registry 201 -X PUT "$url$upload&digest=@TEST_LAYER_DIGEST@"
then echo push=ok; else echo "push=$(failure)"; fi
