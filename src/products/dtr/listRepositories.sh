# Sets `$names` to DTR's first `$most` repositories. It needs `$port`, and the login in `$config`.
# shellcheck disable=SC2154
list=$(printf '%s\n' "$config" | curl -sS -k -f --max-time 10 --config - "https://127.0.0.1:$port/api/v0/repositories?pageSize=$most") || exit
names=$(printf '%s' "$list" | tr -d '\n' | tr '{' '\n' | sed -n 's/.*"namespace" *: *"\([^"]*\)".*/\1 &/p' | sed -n 's/^\([^ ]*\) .*"name" *: *"\([^"]*\)".*/\1\/\2/p' | head -n "$most")
