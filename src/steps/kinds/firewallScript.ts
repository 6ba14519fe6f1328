import { UNDO_RECORD_FUNCTIONS } from './undoRecord.ts'

/** Shell code that detects the host's firewall: `$backend` is the active one, else an installed one, else `none`. */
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
fi`

/** Shell function that tests, adds or removes a ufw rule. `ufw show added` also works while ufw is inactive. */
const UFW = `ufw_rule() {
  rule=$(echo "$2" | tr - :)
  [ -z "$from" ] || rule="from $from to any port \${rule%/*} proto \${rule#*/}"
  # shellcheck disable=SC2086 # the rule is several words
  case $1 in
  has) added=$(ufw show added) || exit 3; echo "$added" | sed "s/ comment '.*//" | grep -qxF "ufw allow $rule" ;;
  add) ufw allow $rule ;;
  remove) ufw delete allow $rule ;;
  esac
}`

/** Shell function that tests, adds or removes a firewalld rule, live and permanently. It uses the default route's zone. */
const FIREWALLD = `firewalld_rule() {
  case $from in
  '') option=port=$2 ;;
  *) case $from in *:*) family=ipv6 ;; *) family=ipv4 ;; esac
    option="rich-rule=rule family=\\"$family\\" source address=\\"$from\\" port port=\\"\${2%/*}\\" protocol=\\"\${2#*/}\\" accept" ;;
  esac
  case $1 in has) option=--query-$option ;; *) option=--$1-$option ;; esac
  if [ $active = no ]; then firewall-offline-cmd -q "$option"
  else
    device=$(awk '$2 == "00000000" { print $1; exit }' /proc/net/route)
    zone=$(firewall-cmd --get-zone-of-interface="\${device:-lo}" 2>/dev/null) || zone=$(firewall-cmd --get-default-zone) || exit 3
    firewall-cmd -q --zone="$zone" "$option" && firewall-cmd -q --permanent --zone="$zone" "$option"
  fi
  code=$?
  [ $code -le 1 ] || { echo "firewalld refuses $option with exit code $code" >&2; exit 3; }
  return $code
}`

/**
 * Shell function that tests, adds or removes an nftables rule, both live and in the configuration file.
 * The rule goes into every input chain of that file, because any one chain could otherwise drop the packet.
 * Tables of other programs, such as fail2ban, are left alone.
 */
const NFTABLES = `nftables_rule() {
  config=/etc/nftables.conf
  [ -e $config ] || config=/etc/sysconfig/nftables.conf
  comment="comment \\"runbook $2\${from:+ from $from}\\""
  case $from in '') source='' other='' ;; *:*) source="ip6 saddr $from " other=ip ;; *) source="ip saddr $from " other=ip6 ;; esac
  chains=$(nft list chains) || exit 3
  chains=$(echo "$chains" | awk -v other="$other" '$1 == "table" { family = $2; table = $3 } $1 == "chain" { chain = $2 }
    /type filter hook input/ && family != other && family ~ /^(ip|ip6|inet)$/ { print family ":" table ":" chain }')
  count=0
  for chain in $chains; do
    chain=$(echo "$chain" | tr : ' ')
    table=\${chain% *}
    grep -rqsE "table +(\${table% *} +)?\${table#* }( |\\{|$)" $config /etc/nftables /etc/nftables.d || continue
    count=$((count + 1))
    rules=$(nft -a "list chain $chain") || exit 3
    handle=$(echo "$rules" | grep -F "$comment" | sed -n '1s/.*# handle //p')
    rule="rule $chain $source\${2#*/} dport \${2%/*} accept $comment"
    case $1 in
    has) [ -n "$handle" ] && grep -qF "$rule" $config || return 1 ;;
    add)
      verb=add
      if echo "$rules" | grep -qE '^\\s*(counter packets [0-9]+ bytes [0-9]+ )?(log .*)?(drop|reject)'; then verb=insert; fi
      [ -n "$handle" ] || nft "$verb $rule" || return
      [ -z "$(tail -c 1 $config)" ] || echo >>$config
      grep -qF "$rule" $config || echo "$verb $rule" >>$config || return ;;
    remove)
      [ -z "$handle" ] || nft "delete rule $chain handle $handle" || return
      sed -i --follow-symlinks "\\\\| $rule\\$|d" $config || return ;;
    esac
  done
  [ $count != 0 ] && return
  [ "$1" = has ] || echo "$config has no loaded chain with 'hook input' to add the rule to" >&2
  return 1
}`

const FUNCTIONS = [DETECT_BACKEND, UFW, FIREWALLD, NFTABLES].join('\n')

/** Prints the name of the host's firewall, whether it is active, and whether it has a rule for the port in $3. */
export const CHECK_SCRIPT = `backend=$1 from=$2
${FUNCTIONS}
if [ "$backend" != none ] && "\${backend}_rule" has "$3"; then echo "$backend $active yes"; else echo "$backend $active no"; fi`

/** Adds or removes firewall rules, records them for a rollback, and then enables the firewall if asked to. */
export const SET_SCRIPT = `backend=$1 from=$2 change=$3 enable=$4 wanted=$1
${UNDO_RECORD_FUNCTIONS}
${FUNCTIONS}
if [ "$backend" = none ]; then echo "\${wanted:-ufw or firewalld} is not on this host: install it in an earlier step" >&2; exit 1; fi
begin_note "$5" && echo "$backend" >"$note/backend" || exit
shift 5
for port; do
  if "\${backend}_rule" has "$port"; then [ "$change" = remove ] || continue; else [ "$change" = add ] || continue; fi
  echo "$port" >>"$note/ports" && "\${backend}_rule" "$change" "$port" || exit
done
if [ "$enable" = yes ] && [ $active = no ]; then
  : >"$note/enabled"
  if [ "$backend" = ufw ]; then ufw --force enable; else systemctl enable --now firewalld; fi || exit
fi
end_note`

/**
 * Shell script that rolls back firewall rules. If the step turned the firewall on, the script turns it off first.
 * Removing the rules from an active firewall could block SSH.
 */
export const RESTORE_SCRIPT = `backend=$(cat "$note/backend") from=$1 || exit
if [ -e "$note/enabled" ]; then
  if [ "$backend" = ufw ]; then ufw disable; else systemctl disable --now firewalld; fi || exit
fi
${FUNCTIONS}
[ ! -e "$note/ports" ] || while read -r port; do "\${backend}_rule" "$2" "$port" </dev/null || exit; done <"$note/ports"`
