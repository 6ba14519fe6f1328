# Keeps the record of the SSH keys and groups that runbook has added to users, in a file for each user and playbook.
# Each line of a record and of `items` is `group NAME` or `key BASE64 COMMENT`. Its first two words identify it.
# - all: prints the playbook's records, each line after its user's name.
# - look: prints `other` if the playbook has yet to record that it wants an item too, which another playbook has added.
# - note: records those items, and the ones that the user still lacks. What was there before is in no record.
# - judge: says of each item whether it is `recorded`, `shared` with another playbook, or `needed` by this login.
# - revoke: removes the items from the record, and from the user unless another playbook wants them.
how=$1 playbook=$2 name=$3 items=$4
records=$HOME/.runbook/added
[ ! -O /var/lib/runbook ] || records=/var/lib/runbook/added
if [ "$how" = all ]; then
  for file in "$records"/*/"$playbook"; do
    [ -f "$file" ] || continue
    name=${file%/*}
    while read -r line; do printf '%s %s\n' "${name##*/}" "$line"; done <"$file" || exit
  done
  exit 0
fi
own=$records/$name/$playbook
if [ "$how" = look ] && [ ! -d "$records/$name" ]; then echo same; exit; fi
umask 077
mine='' others=''
for file in "$records/$name"/*; do
  [ -f "$file" ] || continue
  lines=$(cut -d' ' -f1,2 "$file") || exit
  if [ "$file" = "$own" ]; then mine=$lines; else others="$others
$lines"; fi
done
# `look` reads only the records. It has no time limit, so it must not ask a directory service.
user=
[ "$how" = look ] || user=$(getent passwd "$name") || [ $? = 2 ] || exit
home=${user%:*}
keys=${home##*:}/.ssh/authorized_keys
# `has LINES LINE`
has() {
  case "
$1
" in *"
$2
"*) ;; *) false ;; esac
}
# The user could plant a symbolic link, so root never opens the file itself.
as() { if [ "$(id -un)" = "$name" ]; then "$@"; else runuser -u "$name" -- "$@"; fi; }
read_keys() {
  now=$(LC_ALL=C as cat -- "$keys" 2>&1 </dev/null) && return
  case $now in *'No such file or directory'*) now= ;; *) echo "$now" >&2; exit 3 ;; esac
}
user_has() {
  [ -n "$user" ] || return 1
  if [ "$1" = key ]; then read_keys; else now=$(id -nG -- "$name") || exit; fi
  case " $now " in *[[:space:]]"$2"[[:space:]]*) ;; *) false ;; esac
}
# The controller passes the public keys with which it can log in. If it cannot tell, any key may be the one.
login_needs() {
  [ "$name" = "${SUDO_USER:-$(id -un)}" ] || return 1
  if [ "$1" = key ]; then has "${runbook_login_keys-$2}" "$2"; return; fi
  grep -rqsiE "^[[:space:]]*(AllowGroups|Match)[[:space:]](.*[[:space:],])?$2([[:space:],]|\$)" /etc/ssh/sshd_config /etc/ssh/sshd_config.d && return
  [ -n "$SUDO_USER" ] || return 1
  case $2 in sudo | wheel | admin) return 0 ;; esac
  gid=$(getent group "$2" | cut -d: -f3)
  grep -rqsE "%\"?($2|#${gid:-none})([^[:alnum:]_.-]|\$)" /etc/sudoers /etc/sudoers.d
}
remove() {
  if [ "$1" = group ]; then
    members=$(getent group "$2") || return
    case ,${members##*:}, in *,"$name",*) gpasswd -d "$name" "$2" </dev/null ;; esac
    return
  fi
  new=$(printf '%s\n' "$now" | key=$2 awk '{ for (i = 1; i <= NF; i++) if ($i == ENVIRON["key"]) next; print }') || return
  printf '%s\n' "$new" | as sh -c 'cat >"$1.runbook" && mv -f "$1.runbook" "$1"' sh "$keys"
}
handle_items() {
  verdict=same
  while read -r kind id comment; do
    item="$kind $id"
    [ -n "$id" ] || continue
    case $how in
    look) has "$mine" "$item" || ! has "$others" "$item" || verdict=other ;;
    note)
      has "$mine" "$item" && continue
      if has "$others" "$item" || ! user_has "$kind" "$id"; then
        mkdir -p "${own%/*}" && printf '%s\n' "$item $comment" >>"$own" || exit
      fi
      ;;
    judge)
      has "$mine" "$item" || continue
      echo "recorded $item"
      if has "$others" "$item"; then echo "shared $item"; elif login_needs "$kind" "$id"; then echo "needed $item"; fi
      ;;
    revoke)
      has "$mine" "$item" || continue
      if ! has "$others" "$item" && user_has "$kind" "$id"; then remove "$kind" "$id" || exit; fi
      rest=$records/$name/.$playbook
      item=$item awk '$1 " " $2 != ENVIRON["item"]' "$own" >"$rest" && mv -f "$rest" "$own" || exit
      ;;
    esac
  done
  [ "$how" != look ] || echo $verdict
}
printf '%s\n' "$items" | handle_items
