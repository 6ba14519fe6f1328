# Logs in to UCP with the credentials in `$body`, and sets `$token`. The script must define `fail_login REASON`, which exits.
# shellcheck disable=SC2154
port=$1
url=https://127.0.0.1:$port
said=$(printf '%s' "$body" | curl -sSk --max-time 20 -w '\n%{http_code}' -H 'Content-Type: application/json' --data-binary @- "$url/auth/login") || exit
token=$(printf '%s' "$said" | sed -n 's/.*"auth_token": *"\([^"]*\)".*/\1/p')
status=${said##*[!0-9]}
case $token,$status in
  ,401|,403) fail_login '@LOGIN_REFUSED@' ;;
  ,*) fail_login "@LOGIN_ERROR@ $status and no session token" ;;
esac
