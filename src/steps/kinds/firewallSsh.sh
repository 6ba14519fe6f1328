# Functions that keep a way in for SSH. Its ports are `$ssh_port`, which runbook connects to, and those where sshd listens.
# - `admits_ssh PORT…` succeeds if a rule other than those for the given ports lets somebody reach SSH.
# - `require_way_in PORT…` exits if the rules for these ports are the last that let SSH through an active firewall.
# shellcheck disable=SC2154
list_ssh_ports() {
  echo "$ssh_port"
  ss -ltnp 2>/dev/null | awk '/"sshd"/ && $4 !~ /^(127[.]|.?::1)/ { sub(/.*:/, "", $4); print $4 }'
}
admits_ssh() {
  verdicts=$("${backend}_verdicts" "$@")
  for ssh in $(list_ssh_ports); do
    case $(printf '%s\n' "$verdicts" | grep . | select_rules "$ssh" broad) in allow*) return ;; esac
  done
  return 1
}
require_way_in() {
  [ "$active" = yes ] && [ $# != 0 ] || return 0
  for ssh in $(list_ssh_ports); do
    last=$(printf '%s\n' "$@" | select_rules "$ssh")
    [ -z "$last" ] || break
  done
  [ -z "$last" ] || admits_ssh "$@" || {
    echo "nothing was changed: $backend is active, and only its rule for $last lets SSH in. Add another rule for SSH first, or turn $backend off" >&2
    exit 1
  }
}
