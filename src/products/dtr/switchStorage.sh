# Replaces DTR's storage settings and sets `keep_metadata`, which preserves the tags.
# Stdin: the login as a curl config line, then the new `storage` section.
set -u
port=$1
. ./failWithoutResponse.sh
IFS= read -r login || exit
storage=$(cat)
call() { curl -sS -k --max-time 60 --config - -w '\n%{http_code}' "$@" "https://127.0.0.1:$port/api/v0/admin/settings/registry"; }
answer=$(printf '%s\n' "$login" | call) || exit
code=${answer##*
}
[ "$code" = 200 ] || fail_without_response
# The awk program prints DTR's JSON settings without `storage` and `keep_metadata`. It fails if `storage` is missing.
rest=$(printf '%s' "${answer%
*}" | awk '{ text = text $0 "\n" }
END {
  for (i = 1; i <= length(text); i++) {
    c = substr(text, i, 1)
    if (quoted) { if (c == "\\") i++; else if (c == "\"") quoted = 0; continue }
    if (c == "\"") { quoted = 1; continue }
    if (c == "{" || c == "[") { if (++depth == 1) from = i + 1; continue }
    if (c == "}" || c == "]") depth--
    if (depth > 1 || (depth == 1 && c != ",")) continue
    if (c !~ /[],}]/) continue
    part = substr(text, from, i - from)
    from = i + 1
    if (part ~ /^[ \t\n]*"storage"[ \t\n]*:[ \t\n]*[{]/) found = 1
    else if (part !~ /^[ \t\n]*("keep_metadata"|$)/) rest = rest "," part
    if (depth == 0) break
  }
  if (!found) exit 1
  printf "%s", rest
}') || {
  echo "runbook: DTR's settings have no 'storage' in the expected place, so nothing was changed" >&2
  exit 3
}
data=$(printf '{"keep_metadata":true,"storage":%s%s}' "$storage" "$rest" | tr -d '\n' | sed 's/[\\"]/\\&/g')
answer=$(printf '%s\ndata = "%s"\n' "$login" "$data" | call -X PUT -H 'Content-Type: application/json') || exit
code=${answer##*
}
case $code in 200|201|202|204) exit 0 ;; esac
fail_without_response
