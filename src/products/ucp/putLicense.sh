# Uploads a licence to UCP on port $1. Stdin has the credentials on the first line, then the licence: JSON, or a JWT.
# The vendor does not describe this request, so a refusal names the documented way.
set -u; umask 077
IFS= read -r body
license=$(cat) || exit
case $license in *'{'*) ;; *) license=\"$(printf '%s' "$license" | tr -cd 'A-Za-z0-9._=+/-')\" ;; esac
new=$(mktemp) || exit
trap 'rm -f "$new"' EXIT
trap 'exit 143' TERM INT HUP
printf '{"auto_refresh":true,"license_config":%s}' "$license" > "$new" || exit
. ./logIn.sh
as_admin -X POST -H 'Content-Type: application/json' --data-binary "@$new" "$url/api/config/license" && exit
code=$?
echo "runbook: UCP did not accept the licence. Upload the file in its web interface (Admin Settings, License), then resume" >&2
exit "$code"
