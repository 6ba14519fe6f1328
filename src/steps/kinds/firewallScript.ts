import { quote } from '../../plan/quote.ts'
import { BACKEND_FUNCTIONS } from './firewallBackends.ts'
import { UNDO_RECORD_FUNCTIONS } from './undoRecord.ts'

/** Shell code that detects the host's firewall: `$backend` is the active one, else an installed one, else `none`. Sets an empty `$zone` while firewalld runs. */
const DETECT_BACKEND = `export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
is_installed() { case $1 in ufw) command -v ufw ;; firewalld) command -v firewall-cmd ;; *) command -v nft ;; esac >/dev/null; }
is_active() {
  is_installed "$1" || return 1
  if [ "$1" != ufw ]; then systemctl -q is-active "$1"; return; fi
  status=$(ufw status) || exit 3
  case $status in 'Status: active'*) ;; *) return 1 ;; esac
}
active=no
for candidate in \${backend:-firewalld ufw nftables}; do
  if is_active "$candidate"; then backend=$candidate active=yes; break; fi
done
if [ $active = no ]; then
  found=none
  for candidate in \${backend:-firewalld ufw}; do if is_installed "$candidate"; then found=$candidate; fi; done
  backend=$found
elif [ "$backend" = firewalld ] && [ -z "$zone" ]; then
  device=$(awk '$2 == "00000000" { print $1; exit }' /proc/net/route)
  zone=$(firewall-cmd --get-zone-of-interface="\${device:-lo}" 2>/dev/null) || zone=$(firewall-cmd --get-default-zone) || exit 3
fi`

/**
 * Shell functions that keep a way in for SSH. Its ports are `$ssh_port`, which runbook connects to, and those where sshd listens.
 * - `admits_ssh PORT…` succeeds if a rule other than those for the given ports lets somebody reach SSH.
 * - `require_way_in PORT…` exits if the rules for these ports are the last that let SSH through an active firewall.
 */
const SSH_FUNCTIONS = `list_ssh_ports() {
  echo "$ssh_port"
  ss -ltnp 2>/dev/null | awk '/"sshd"/ && $4 !~ /^(127[.]|.?::1)/ { sub(/.*:/, "", $4); print $4 }'
}
admits_ssh() {
  verdicts=$("\${backend}_verdicts" "$@")
  for ssh in $(list_ssh_ports); do
    case $(printf '%s\\n' "$verdicts" | grep . | select_rules "$ssh" broad) in allow*) return ;; esac
  done
  return 1
}
require_way_in() {
  [ $active = yes ] && [ $# != 0 ] || return 0
  for ssh in $(list_ssh_ports); do
    last=$(printf '%s\\n' "$@" | select_rules "$ssh")
    [ -z "$last" ] || break
  done
  [ -z "$last" ] || admits_ssh "$@" || {
    echo "nothing was changed: $backend is active, and only its rule for $last lets SSH in. Add another rule for SSH first, or turn $backend off" >&2
    exit 1
  }
}`

const FUNCTIONS = [DETECT_BACKEND, BACKEND_FUNCTIONS].join('\n')

/** Prints the name of the host's firewall, whether it is active, and the state of its rule for the port in $3. $4 may name a zone. */
export const CHECK_SCRIPT = `backend=$1 from=$2 zone=\${4:-} note=''
${FUNCTIONS}
state=no
[ "$backend" = none ] || state=$("\${backend}_state" "$3") || exit
echo "$backend $active $state"`

/**
 * Prints the name of the firewall, whether it is active, whether the host has Docker, and those of the ports in $3 that no rule
 * allows from anywhere. The rules for the further arguments are left out. firewalld's service `docker-swarm` has the swarm's ports.
 */
export const REMAINING_SCRIPT = `backend=$1 from=$2 needed=$3 zone=$4 note='' docker=no
shift 4
${FUNCTIONS}
! command -v docker >/dev/null || docker=yes
echo "$backend $active $docker"
verdicts=
[ "$backend" = none ] || verdicts=$("\${backend}_verdicts" "$@" | sed 's/service docker-swarm/2377,7946,4789/; s/service https/443/; s/service http$/80/')
for port in $needed; do
  case $port in */tcp) swap='' ;; */udp) swap='/udp/!{/tcp/d;}; s/udp/tcp/g' ;; *) swap='s/.*vrrp.*/allow/' ;; esac
  case $(printf '%s\\n' "$verdicts" | grep . | sed "$swap" | select_rules "\${port%/*}" broad) in allow*) ;; *) echo "$port" ;; esac
done`

/** Builds the script that adds or removes rules, records them for a rollback, and then enables the firewall if asked to. */
export const buildSetScript = (
  sshPort: number,
  zone: string,
): string => `zone=${quote(zone)} backend=$1 from=$2 change=$3 enable=$4 wanted=$1 ssh_port=${sshPort}
${UNDO_RECORD_FUNCTIONS}
${FUNCTIONS}
${SSH_FUNCTIONS}
if [ "$backend" = none ]; then echo "\${wanted:-ufw or firewalld} is not on this host: install it in an earlier step" >&2; exit 1; fi
record=$5 undoable=''
shift 5
for port; do
  shift
  state=$("\${backend}_state" "$port") || exit
  case $change.$state in add.half) ;; add.no | remove.yes | remove.half) undoable="$undoable $port" ;; *) continue ;; esac
  set -- "$@" "$port"
done
[ "$change" = add ] || require_way_in "$@"
begin_note "$record" && echo "$backend" >"$note/backend" && echo "$undoable" >>"$note/ports" || exit
if [ ! -e "$note/before" ]; then
  [ $active = no ] || : >"$note/active"
  "\${backend}_list" >"$note/new" && mv "$note/new" "$note/before" || exit
fi
rm -f "$note/after"
failed=''
for port; do "\${backend}_change" "$change" "$port" || { failed=yes; break; }; done
"\${backend}_list" >"$note/new" && mv "$note/new" "$note/after" && [ -z "$failed" ] || exit
if [ "$enable" = yes ] && [ $active = no ]; then
  admits_ssh || { echo "$backend was not turned on: an earlier rule denies SSH on port $ssh_port. Delete that rule" >&2; exit 1; }
  : >"$note/enabled"
  if [ "$backend" = ufw ]; then ufw --force enable; else systemctl enable --now firewalld; fi || exit
fi
end_note`

/**
 * Builds the script that rolls back firewall rules. If the step turned the firewall on, the script turns it off first.
 * SSH got in before the step, so it is at risk only if the firewall or its rules have changed since.
 */
export const buildRestoreScript = (
  sshPort: number,
  zone: string,
): string => `zone=${quote(zone)} backend=$(cat "$note/backend") from=$1 ssh_port=${sshPort} || exit
if [ -e "$note/enabled" ]; then
  if [ "$backend" = ufw ]; then ufw disable; else systemctl disable --now firewalld; fi || exit
fi
${FUNCTIONS}
${SSH_FUNCTIONS}
if [ -e "$note/before" ]; then
  "\${backend}_list" >"$note/now" && { [ -e "$note/after" ] || cp "$note/now" "$note/after"; } || exit
  # shellcheck disable=SC2046 # each port is a word of its own
  if [ "$2" = remove ] && ! { [ -e "$note/active" ] && cmp -s "$note/now" "$note/after"; }; then require_way_in $(cat "$note/ports"); fi
  "\${backend}_undo" "$2" || exit
fi`
