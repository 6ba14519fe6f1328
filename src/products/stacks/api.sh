# Services are read from the Engine API, because `docker service inspect` adds defaults that the swarm does not store.
# `list_specs KIND LABEL` prints each secret or config with that label in a line, from its name on, faster than Docker's client starts.
command -v docker >/dev/null || exit 127
api() { @SOCKET_CURL@ --silent --show-error --globoff "$@"; }
filter() { printf 'filters=%%7B%%22label%%22%%3A%%5B%%22%s%%22%%5D%%7D' "$1"; }
list_specs() {
  objects=$(api --fail "http://localhost/$1s?$(filter "$2")") || return
  printf '%s\n' "$objects" | sed 's/"Spec":{"Name":/\n{"Name":/g' | sed 1d
}
list_names() { specs=$(list_specs "$@") && printf %s "$specs" | cut -d '"' -f 4; }
# Gives the swarm time to begin an update, so that the old tasks do not pass for the new ones.
let_update_begin() { sleep 1; }
