# Deletes the partial archive `$tmp` on exit, since it may have filled Docker's disk.
# shellcheck disable=SC2154
trap 'rm -f "$tmp"' EXIT
trap 'exit 143' TERM INT HUP
