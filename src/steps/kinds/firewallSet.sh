# Adds or removes rules, records them for a rollback, and then enables the firewall if asked to. Needs `$zone` and `$ssh_port`.
backend=$1 from=$2 change=$3 enable=$4 record=$5 wanted=$1
. ./undoRecord.sh
. ./firewallDetect.sh
. ./firewallSsh.sh
if [ "$backend" = none ]; then echo "${wanted:-ufw or firewalld} is not installed on this host: install it in an earlier step" >&2; exit 1; fi
undoable=''
shift 5
for port; do
  shift
  state=$("${backend}_state" "$port") || exit
  case $change.$state in add.half) ;; add.no | remove.yes | remove.half) undoable="$undoable $port" ;; *) continue ;; esac
  set -- "$@" "$port"
done
[ "$change" = add ] || require_way_in "$@"
begin_note "$record" && echo "$backend" >"$note/backend" && echo "$undoable" >>"$note/ports" || exit
if [ ! -e "$note/before" ]; then
  [ $active = no ] || : >"$note/active"
  "${backend}_list" >"$note/new" && mv "$note/new" "$note/before" || exit
fi
rm -f "$note/after"
failed=''
for port; do "${backend}_change" "$change" "$port" || { failed=yes; break; }; done
"${backend}_list" >"$note/new" && mv "$note/new" "$note/after" && [ -z "$failed" ] || exit
if [ "$enable" = yes ] && [ $active = no ]; then
  admits_ssh || { echo "$backend was not turned on: an earlier rule denies SSH on port $ssh_port. Delete that rule" >&2; exit 1; }
  : >"$note/enabled"
  if [ "$backend" = ufw ]; then ufw --force enable; else systemctl enable --now firewalld; fi || exit
fi
end_note
