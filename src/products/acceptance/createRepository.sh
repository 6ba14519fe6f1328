# Creates a DTR repository, because DTR accepts pushes only to existing repositories.
# Stdin: a curl configuration with the login.
set -u
port=$1 namespace=$2 name=$3
config=$(cat)
url=https://127.0.0.1:$port/api/v0/repositories/$namespace
call() { printf '%s\n' "$config" | curl -sS -k --max-time 60 --config - -w '\n%{http_code}' "$@"; }
answer=$(call "$url/$name") || exit
[ "${answer##*
}" != 200 ] || exit 0
answer=$(call -X POST -H 'Content-Type: application/json' \
  -d "{\"name\":\"$name\",\"shortDescription\":\"written by runbook to prove push and pull\",\"visibility\":\"private\"}" "$url") || exit
case ${answer##*
} in 200|201|202) exit 0 ;; esac
printf '%s\n' "$answer" >&2
exit 22
