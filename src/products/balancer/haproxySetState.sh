# Sets the state of HAProxy servers, and saves it so that it survives a restart of HAProxy.
# socat exits with 0 even if HAProxy refuses a command, so any output counts as a refusal. The servers are then retried singly.
# Arguments: ready|drain|maint BACKEND/SERVER…
set -u
state=$1; shift
. ./haproxyRuntime.sh
all=
for server in "$@"; do all="${all:+$all;}set server $server state $state"; done
said=$(runtime "$all") || exit
[ -z "$said" ] || for server in "$@"; do
  said=$(runtime "set server $server state $state") || exit
  # An unknown server gets no clients, which is all that a drain is for.
  case "$state:$said" in drain:*'No such server'*|drain:*'No such backend'*) continue ;; esac
  [ -z "$said" ] || { echo "$server: $said" >&2; exit 1; }
done
save_state @haproxyPaths.config@
