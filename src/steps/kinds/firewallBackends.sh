# Functions for each firewall. PORT is written as `22/tcp`, and `$from` is the source, if the step has one.
# - `NAME_state PORT` prints `yes` if the step's rule is there, `half` if it is only live or only saved, `other` if a rule of
#   the administrator, such as a rate limit, opens the port and must not be overridden, and else `no`.
# - `NAME_change add|remove PORT` changes the rule, live and saved.
# - `NAME_list` prints the rules, for the files `before` and `after` of an undo record.
# - `NAME_undo add|remove` reverts what the step did.
# - `NAME_verdicts PORT…` prints, in order, the rules that remain without those for the ports, each after `allow` or `deny`.
# shellcheck disable=SC2154
. ./firewallUfw.sh
. ./firewallFirewalld.sh
. ./firewallNftables.sh
# `select_rules PORT` filters rules down to those that name that TCP port, alone, in a list or in a range.
# With a second argument, rules that name no port at all pass too.
select_rules() {
  awk -v port="$1" -v broad="${2:-}" '{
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
}
# Functions that all firewalls share.
# - `has_rule_for PORT` succeeds if a rule on standard input names that single port.
# - `list_only_in A B` prints the rules of the undo record's file A that its file B lacks.
has_rule_for() {
  case $1 in
  *-*) grep -F "${1%/*}" | grep -qw "${1#*/}" ;;
  */udp) grep -w udp | sed 's/udp/tcp/g' | select_rules "${1%/*}" | grep -q . ;;
  *) select_rules "${1%/*}" | grep -q . ;;
  esac
}
list_only_in() { grep -vxF -f "$note/$2" "$note/$1"; }
