# ufw replaces a rule that differs from a new one only in its action, logging or comment. It adds other rules at the end, so
# only a copy of its files brings a deleted rule back to its place. `ufw show added` also works while ufw is inactive.
# shellcheck disable=SC2154
ufw_words() {
  set -- "$(echo "$1" | tr - :)"
  if [ -z "$from" ]; then echo "$1"; else echo "from $from to any port ${1%/*} proto ${1#*/}"; fi
}
ufw_list() { added=$(ufw show added) || exit 3; printf '%s\n' "$added" | sed -n 's/^ufw //p'; }
ufw_files() { cat /etc/ufw/user.rules /etc/ufw/user6.rules 2>/dev/null; }
ufw_state() {
  rules=$(ufw_list) || exit 3
  case $(printf '%s\n' "$rules" | sed "s/ comment '.*//" | grep -xE "(allow|limit)( log| log-all)? $(ufw_words "$1")") in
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
    ufw $rule ${comment:+"${comment%\'}"} </dev/null || exit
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
}
