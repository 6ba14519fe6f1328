# Defines `as`, which runs a command as the repository's owner, because git refuses other users.
# shellcheck disable=SC2154
owner=$(LC_ALL=C stat -c %U -- "$path" 2>/dev/null) || owner=
as() { if [ -z "$owner" ] || [ "$(id -un)" = "$owner" ]; then "$@"; else runuser -u "$owner" -- "$@"; fi; }
