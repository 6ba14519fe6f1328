# Prints DTR's settings, its storage settings and one repository, each with the HTTP status.
set -u
port=$1
config=$(cat)
get() {
  printf '%s\n' "$config" | curl -sS -k --max-time 5 --config - -w '\n%{http_code}\n' "https://127.0.0.1:$port$1" || exit
}
get /api/v0/meta/settings
get /api/v0/admin/settings/registry
get '/api/v0/repositories?pageSize=1'
echo end
