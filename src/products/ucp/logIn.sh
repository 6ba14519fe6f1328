# Logs in to UCP and defines `as_admin`, which runs curl with the session token.
fail_login() { echo "$1" >&2; exit 22; }
. ../ucp/fetchToken.sh
as_admin() { printf 'header = "Authorization: Bearer %s"\n' "$token" | curl -sSk --fail --max-time 60 --config - "$@"; }
