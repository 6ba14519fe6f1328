# With nftables, the rule goes into every input chain of the configuration file, because any one chain could otherwise drop the
# packet. Tables of other programs, such as fail2ban, are left alone.
# shellcheck disable=SC2154
config=/etc/nftables.conf
[ -e $config ] || config=/etc/sysconfig/nftables.conf
nftables_chains() {
  case $from in '') other='' ;; *:*) other=ip ;; *) other=ip6 ;; esac
  chains=$(nft list chains) || exit 3
  echo "$chains" | awk -v other="$other" '$1 == "table" { family = $2; table = $3 } $1 == "chain" { chain = $2 }
    /type filter hook input/ && family != other && family ~ /^(ip|ip6|inet)$/ { print family, table, chain }' |
    while read -r family table chain; do
      ! grep -rqsE "table +($family +)?$table( |\{|$)" $config /etc/nftables /etc/nftables.d || echo "$family:$table:$chain"
    done
}
nftables_comment() { echo "comment \"runbook $1${from:+ from $from}\""; }
nftables_read() {
  chain=$(echo "$1" | tr : ' ')
  case $from in '') source='' ;; *:*) source="ip6 saddr $from " ;; *) source="ip saddr $from " ;; esac
  rules=$(nft -a "list chain $chain") || exit 3
  handle=$(echo "$rules" | grep -F "$(nftables_comment "$2")" | sed -n '1s/.*# handle //p')
  rule="rule $chain $source${2#*/} dport ${2%/*} accept $(nftables_comment "$2")"
}
nftables_is_limited() {
  about=$(echo "$rules" | sed 's/ # handle.*//; s/packets [0-9]* bytes [0-9]*//' | grep dport | if [ -z "$from" ]; then grep -vE 'saddr [0-9a-f@{]'; else grep -F "$source"; fi)
  echo "$about" | grep 'limit rate' | has_rule_for "$1" && echo "$about" | grep -w accept | has_rule_for "$1"
}
nftables_list() { for one in $(nftables_chains); do nft -s "list chain $(echo "$one" | tr : ' ')" || exit 3; done; }
nftables_state() {
  found='' chains=$(nftables_chains) || exit 3
  for one in $chains; do
    nftables_read "$one" "$1"
    if grep -qF "$rule" $config; then saved=yes; else saved=''; fi
    case ${handle:+yes}$saved in yesyes) found="$found yes" ;; yes) found="$found half" ;;
    *) if nftables_is_limited "$1"; then found="$found other"; else found="$found no"; fi ;; esac
  done
  case $found in *half* | *yes*no* | *no*yes*) echo half ;; '' | *no*) echo no ;; *yes*) echo yes ;; *) echo other ;; esac
}
nftables_change() {
  chains=$(nftables_chains) || exit 3
  [ -n "$chains" ] || { echo "$config has no loaded chain with 'hook input' to add the rule to" >&2; return 1; }
  for one in $chains; do
    nftables_read "$one" "$2"
    if [ "$1" = remove ]; then
      [ -z "$handle" ] || nft "delete rule $chain handle $handle" || return
      sed -i --follow-symlinks "\\| $rule\$|d" $config || return
    elif [ -n "$handle" ] || ! nftables_is_limited "$2"; then
      verb=add
      if echo "$rules" | grep -qE '^\s*(counter packets [0-9]+ bytes [0-9]+ )?(log .*)?(drop|reject)'; then verb=insert; fi
      [ -n "$handle" ] || nft "$verb $rule" || return
      [ -z "$(tail -c 1 $config)" ] || echo >>$config
      grep -qF "$rule" $config || echo "$verb $rule" >>$config || return
    fi
  done
}
nftables_undo() { ports=$(cat "$note/ports") && for port in $ports; do nftables_change "$1" "$port" || return; done; }
nftables_verdicts() {
  # shellcheck disable=SC2030 # Only this listing is to ignore the source.
  rules=$(from='' && nftables_list) || exit 3
  echo "$rules" | grep -qwE 'drop|reject' || echo allow
  echo "$rules" | grep -vF -e "$(for one; do nftables_comment "$one"; done)" | grep -E 'dport|saddr' | grep -wE 'accept|jump|goto' | sed 's/^/allow /'
}
