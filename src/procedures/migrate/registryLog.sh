# Counts each client's requests in the log of a registry's container over the last seconds.
# The counting happens on the host, because the log may be too large to download.
# Log lines are grouped by request id, because only some lines of a request name the account.
container=$1 seconds=$2
docker inspect "$container" >/dev/null || exit
{ docker logs --since "${seconds}s" "$container" 2>&1 && echo runbook-log-complete; } | awk '
function field(name,  text) {
  if (!match($0, "[ {,]\"?" name "\"?[=:]\"?[^\" ,}]+")) return ""
  text = substr($0, RSTART + 1, RLENGTH - 1); sub(/^[^=:]*[=:]"?/, "", text)
  return text
}
$0 == "runbook-log-complete" { complete = 1 }
/\/manifests\// {
  id = field("http.request.id"); account = field("auth.user.name"); uri = field("http.request.uri")
  if (account != "") user[id] = account
  if (field("http.response.status") !~ /^20[01]$/ || uri !~ /^\/v2\/.*\/manifests\//) next
  sub(/^\/v2\//, "", uri); sub(/\/manifests\/[^\/]*$/, "", uri)
  address = field("http.request.remoteaddr")
  if (address ~ /^[^:]*:[0-9]+$|]:[0-9]+$/) sub(/:[0-9]+$/, "", address)
  key = address "\t" user[id] "\t" uri; delete user[id]
  seen[key] = 1
  if (field("http.request.method") == "PUT") pushes[key]++; else pulls[key]++
}
END { for (key in seen) print key "\t" pulls[key] + 0 "\t" pushes[key] + 0; if (complete) print "end" }'
