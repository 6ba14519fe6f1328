# Checks (`look`) or updates (`set`) a user's authorized_keys. An added key replaces older lines with that key.
# It accesses the file as the user, not as root. Otherwise the user could plant a symlink and make root write to any file.
# The awk program in the script exits with 10 if nothing changes.
how=$1 name=$2 keys=$3
user=$(getent passwd "$name")
case $? in 0) ;; 2) echo none; [ "$how" = look ]; exit ;; *) exit 3 ;; esac
home=${user%:*}
home=${home##*:}
as() { if [ "$(id -un)" = "$name" ]; then "$@"; else runuser -u "$name" -- "$@"; fi; }
now=$(LC_ALL=C as cat -- "$home/.ssh/authorized_keys" 2>&1) || case $now in
*'No such file or directory'*) now= ;;
*) echo "$now" >&2; exit 3 ;;
esac
new=$(printf '%s' "$now" | keys=$keys awk '
function key(words) { return match(words, /AAAA[A-Za-z0-9+\/=]+/) ? substr(words, RSTART, RLENGTH) : "" }
BEGIN { same = 1; count = split(ENVIRON["keys"], wanted, "\n"); for (i = 1; i <= count; i++) line[key(wanted[i])] = wanted[i] }
{
  is = key($0)
  if (!(is in line)) { print; next }
  if (is in seen || $0 != line[is]) same = 0
  if (!(is in seen)) print line[is]
  seen[is] = 1
}
END {
  for (i = 1; i <= count; i++) { is = key(wanted[i]); if (!(is in seen)) { print line[is]; same = 0; seen[is] = 1 } }
  exit same ? 10 : 0
}')
case $how$? in
look0) echo other ;;
look10) echo same ;;
set0 | set10)
  printf '%s\n' "$new" | as sh -c 'umask 077 && mkdir -p "$1" && cat >"$1/.runbook-keys" && mv -f "$1/.runbook-keys" "$1/authorized_keys"' sh "$home/.ssh" ;;
*) exit 3 ;;
esac
