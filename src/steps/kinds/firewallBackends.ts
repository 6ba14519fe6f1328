/**
 * Shell functions for each firewall. PORT is written as `22/tcp`, and `$from` is the source, if the step has one.
 * - `NAME_state PORT` prints `yes` if the step's rule is there, `half` if it is only live or only saved, `other` if a rule of
 *   the administrator, such as a rate limit, opens the port and must not be overridden, and else `no`.
 * - `NAME_change add|remove PORT` changes the rule, live and saved.
 * - `NAME_list` prints the rules, for the files `before` and `after` of an undo record.
 * - `NAME_undo add|remove` reverts what the step did.
 * - `NAME_verdicts PORT…` prints, in order, the rules that remain without those for the ports, each after `allow` or `deny`.
 */

/**
 * Shell function that filters rules down to those that name the TCP port in $1, alone, in a list or in a range.
 * With a second argument, rules that name no port at all pass too.
 */
const SELECT_RULES = `select_rules() {
  awk -v port="$1" -v broad="\${2:-}" '{
    text = tolower($0)
    sub(/ comment .*/, "", text)
    if (text ~ /udp|icmp/ && text !~ /tcp/) next
    gsub(/(from|saddr|daddr|to|on) [^ ]+|(address|value|family)="[^"]*"|rate (over )?[0-9]+|burst [0-9]+|ip6/, "", text)
    gsub(/(open)?ssh/, " 22 ", text)
    names = text ~ /[0-9]|app |service/
    hit = broad != "" && !names
    while (match(text, /[0-9]+([-:][0-9]+)?/)) {
      count = split(substr(text, RSTART, RLENGTH), ends, /[-:]/)
      if (ends[1] + 0 <= port + 0 && port + 0 <= ends[count] + 0) hit = 1
      text = substr(text, RSTART + RLENGTH)
    }
    if (hit) print
  }'
}`

/**
 * ufw replaces a rule that differs from a new one only in its action, logging or comment. It adds other rules at the end, so
 * only a copy of its files brings a deleted rule back to its place. `ufw show added` also works while ufw is inactive.
 */
const UFW = `ufw_words() {
  set -- "$(echo "$1" | tr - :)"
  if [ -z "$from" ]; then echo "$1"; else echo "from $from to any port \${1%/*} proto \${1#*/}"; fi
}
ufw_list() { added=$(ufw show added) || exit 3; printf '%s\\n' "$added" | sed -n 's/^ufw //p'; }
ufw_files() { cat /etc/ufw/user.rules /etc/ufw/user6.rules 2>/dev/null; }
ufw_state() {
  rules=$(ufw_list) || exit 3
  case $(printf '%s\\n' "$rules" | sed "s/ comment '.*//" | grep -xE "(allow|limit)( log| log-all)? $(ufw_words "$1")") in
  '') echo no ;; "allow $(ufw_words "$1")") echo yes ;; *) echo other ;;
  esac
}
# shellcheck disable=SC2046 # the rule is several words
ufw_change() {
  [ -e "$note/user.rules" ] || cp -p /etc/ufw/user.rules /etc/ufw/user6.rules "$note" 2>/dev/null
  if [ "$1" = add ]; then ufw allow $(ufw_words "$2"); else ufw delete allow $(ufw_words "$2"); fi || return
  ufw_files | cksum >"$note/sum"
}
# shellcheck disable=SC2086 # the rule is several words
ufw_undo() {
  if [ -n "$(list_only_in before after)" ] && [ -e "$note/user6.rules" ] && ufw_files | cksum | cmp -s - "$note/sum"; then
    cp -p "$note/user.rules" "$note/user6.rules" /etc/ufw && { [ $active = no ] || ufw reload; }
    return
  fi
  list_only_in before after | while IFS="'" read -r rule comment; do
    ufw $rule \${comment:+"\${comment%\\'}"} </dev/null || exit
  done || return
  list_only_in after before | while read -r rule; do
    ! ufw_list | grep -qxF -e "$rule" || ufw delete $rule </dev/null || exit
  done
}
ufw_verdicts() {
  ufw_list | sed "s/ comment '.*//" | grep -vxF -e "$(for one; do echo "allow $(ufw_words "$one")"; done)" |
    sed -E '/^route | out |^(deny|reject) .*(from|on) /d; s/^limit/allow/; s/^reject/deny/
      /^[a-z]+( log| log-all)? ([A-Z'"'"'])/s/ / app /'
  ! grep -qs '^DEFAULT_INPUT_POLICY="ACCEPT"' /etc/default/ufw || echo allow
}`

/**
 * firewalld keeps live and permanent rules apart, and merges a new range with the ports inside it. The functions use `$zone`.
 * While firewalld is off, the permanent rules stand for both.
 */
const FIREWALLD = `firewalld_call() {
  if [ $active = no ]; then firewall-offline-cmd \${zone:+"--zone=$zone"} "$2"
  elif [ "$1" = live ]; then firewall-cmd --zone="$zone" "$2"
  else firewall-cmd --permanent --zone="$zone" "$2"; fi </dev/null
}
firewalld_option() {
  case $from in '') echo "port=$1"; return ;; *:*) family=ipv6 ;; *) family=ipv4 ;; esac
  echo "rich-rule=rule family=\\"$family\\" source address=\\"$from\\" port port=\\"\${1%/*}\\" protocol=\\"\${1#*/}\\" accept"
}
firewalld_set() { [ "$active.$1" = no.live ] || firewalld_call "$1" "--$2-$3" >/dev/null; }
firewalld_list() {
  for scope in live saved; do
    ports=$(firewalld_call $scope --list-ports) && rules=$(firewalld_call $scope --list-rich-rules) || exit 3
    for one in $ports; do echo "$scope port=$one"; done
    printf '%s\\n' "$rules" | sed -n "s/^rule/$scope rich-rule=&/p"
  done
}
firewalld_state() {
  found=
  for scope in live saved; do
    firewalld_call $scope "--query-$(firewalld_option "$1")" >/dev/null
    case $? in 0) found=$found+ ;; 1) ;; *) echo "firewalld refuses a query for $(firewalld_option "$1")" >&2; exit 3 ;; esac
  done
  case $found in ++) echo yes; return ;; +) echo half; return ;; esac
  limits=$(firewalld_call live --list-rich-rules | grep ' accept limit ')
  if [ -z "$from" ]; then echo "$limits" | grep -v ' source '; else echo "$limits" | grep -F " source address=\\"$from\\""; fi |
    has_rule_for "$1" && echo other || echo no
}
firewalld_change() { firewalld_set live "$1" "$(firewalld_option "$2")" && firewalld_set saved "$1" "$(firewalld_option "$2")"; }
firewalld_undo() {
  list_only_in after before | while read -r scope option; do firewalld_set "$scope" remove "$option" || exit; done || return
  list_only_in before after | while read -r scope option; do firewalld_set "$scope" add "$option" || exit; done
}
firewalld_verdicts() {
  firewalld_list | sed -n 's/^live //p' | grep -vxF -e "$(for one; do firewalld_option "$one"; done)" | grep -E '^port=| accept' | sed 's/^/allow /'
  for one in $(firewalld_call live --list-services); do echo "allow service $one"; done
  [ $active = yes ] || return 0
  firewalld_call live --list-all | sed -n 's/^ *target: ACCEPT/allow/p'
  for one in $(firewall-cmd --get-active-zones | awk '/^[^ ]/ { zone = $1 } /sources:/ { print zone }'); do
    firewall-cmd --zone="$one" --list-all | sed -nE 's/^ *target: ACCEPT/allow/p; s/^ *(services|ports): ./allow &/p'
  done
}`

/**
 * With nftables, the rule goes into every input chain of the configuration file, because any one chain could otherwise drop the
 * packet. Tables of other programs, such as fail2ban, are left alone.
 */
const NFTABLES = `config=/etc/nftables.conf
[ -e $config ] || config=/etc/sysconfig/nftables.conf
nftables_chains() {
  case $from in '') other='' ;; *:*) other=ip ;; *) other=ip6 ;; esac
  chains=$(nft list chains) || exit 3
  echo "$chains" | awk -v other="$other" '$1 == "table" { family = $2; table = $3 } $1 == "chain" { chain = $2 }
    /type filter hook input/ && family != other && family ~ /^(ip|ip6|inet)$/ { print family, table, chain }' |
    while read -r family table chain; do
      ! grep -rqsE "table +($family +)?$table( |\\{|$)" $config /etc/nftables /etc/nftables.d || echo "$family:$table:$chain"
    done
}
nftables_comment() { echo "comment \\"runbook $1\${from:+ from $from}\\""; }
nftables_read() {
  chain=$(echo "$1" | tr : ' ')
  case $from in '') source='' ;; *:*) source="ip6 saddr $from " ;; *) source="ip saddr $from " ;; esac
  rules=$(nft -a "list chain $chain") || exit 3
  handle=$(echo "$rules" | grep -F "$(nftables_comment "$2")" | sed -n '1s/.*# handle //p')
  rule="rule $chain $source\${2#*/} dport \${2%/*} accept $(nftables_comment "$2")"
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
    case \${handle:+yes}$saved in yesyes) found="$found yes" ;; yes) found="$found half" ;;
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
      sed -i --follow-symlinks "\\\\| $rule\\$|d" $config || return
    elif [ -n "$handle" ] || ! nftables_is_limited "$2"; then
      verb=add
      if echo "$rules" | grep -qE '^\\s*(counter packets [0-9]+ bytes [0-9]+ )?(log .*)?(drop|reject)'; then verb=insert; fi
      [ -n "$handle" ] || nft "$verb $rule" || return
      [ -z "$(tail -c 1 $config)" ] || echo >>$config
      grep -qF "$rule" $config || echo "$verb $rule" >>$config || return
    fi
  done
}
nftables_undo() { ports=$(cat "$note/ports") && for port in $ports; do nftables_change "$1" "$port" || return; done; }
nftables_verdicts() {
  rules=$(from='' && nftables_list) || exit 3
  echo "$rules" | grep -qwE 'drop|reject' || echo allow
  echo "$rules" | grep -vF -e "$(for one; do nftables_comment "$one"; done)" | grep -E 'dport|saddr' | grep -wE 'accept|jump|goto' | sed 's/^/allow /'
}`

/**
 * Shell functions that all firewalls share.
 * - `has_rule_for PORT` succeeds if a rule on standard input names that single port.
 * - `list_only_in A B` prints the rules of the undo record's file A that its file B lacks.
 */
const SHARED = `has_rule_for() {
  case $1 in
  *-*) grep -F "\${1%/*}" | grep -qw "\${1#*/}" ;;
  */udp) grep -w udp | sed 's/udp/tcp/g' | select_rules "\${1%/*}" | grep -q . ;;
  *) select_rules "\${1%/*}" | grep -q . ;;
  esac
}
list_only_in() { grep -vxF -f "$note/$2" "$note/$1"; }`

export const BACKEND_FUNCTIONS = [SELECT_RULES, SHARED, UFW, FIREWALLD, NFTABLES].join('\n')
