# firewalld keeps live and permanent rules apart, and merges a new range with the ports inside it. The functions use `$zone`.
# While firewalld is off, the permanent rules stand for both.
# shellcheck disable=SC2154
firewalld_call() {
  if [ "$active" = no ]; then firewall-offline-cmd ${zone:+"--zone=$zone"} "$2"
  elif [ "$1" = live ]; then firewall-cmd --zone="$zone" "$2"
  else firewall-cmd --permanent --zone="$zone" "$2"; fi </dev/null
}
firewalld_option() {
  case $from in '') echo "port=$1"; return ;; *:*) family=ipv6 ;; *) family=ipv4 ;; esac
  echo "rich-rule=rule family=\"$family\" source address=\"$from\" port port=\"${1%/*}\" protocol=\"${1#*/}\" accept"
}
firewalld_set() { [ "$active.$1" = no.live ] || firewalld_call "$1" "--$2-$3" >/dev/null; }
firewalld_list() {
  for scope in live saved; do
    ports=$(firewalld_call $scope --list-ports) && rules=$(firewalld_call $scope --list-rich-rules) || exit 3
    for one in $ports; do echo "$scope port=$one"; done
    printf '%s\n' "$rules" | sed -n "s/^rule/$scope rich-rule=&/p"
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
  if [ -z "$from" ]; then echo "$limits" | grep -v ' source '; else echo "$limits" | grep -F " source address=\"$from\""; fi |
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
  [ "$active" = yes ] || return 0
  firewalld_call live --list-all | sed -n 's/^ *target: ACCEPT/allow/p'
  for one in $(firewall-cmd --get-active-zones | awk '/^[^ ]/ { zone = $1 } /sources:/ { print zone }'); do
    firewall-cmd --zone="$one" --list-all | sed -nE 's/^ *target: ACCEPT/allow/p; s/^ *(services|ports): ./allow &/p'
  done
}
