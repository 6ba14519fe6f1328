# The test client (canary) script for DTR, where repositories must be created through DTR's API.
. ./canaryStart.sh
repositories=$url/api/v0/repositories
body() { printf '{"name":"%s","shortDescription":"a canary of runbook drill","visibility":"private"}' "$1"; }
make() {
  seen=$(admin -w '\n%{http_code}' "$repositories/$space/$1") || return
  [ "$(printf '%s' "$seen" | code)" = 200 ] && return 0
  seen=$(admin -w '\n%{http_code}' -X POST -H 'Content-Type: application/json' -d "$(body "$1")" "$repositories/$space") || return
  case $(printf '%s' "$seen" | code) in 200|201|202) return 0 ;; esac
  printf '%s\n' "$seen" | cut -c 1-200 >&2
  return 22
}
case $verb in
  prepare) make "${repository##*/}"; exit ;;
  make) make "$what"; exit ;;
  have)
    seen=$(admin -o /dev/null -w '%{http_code}' "$repositories/$space/$what") || exit
    case $seen in 200) exit 0 ;; 404) echo absent; exit 3 ;; esac
    echo "status $seen" >&2
    exit 22 ;;
esac
. ./canaryVerbs.sh
