# Prints who wrote the configuration `$cfg`: `runbook`, `package` if it is as a package has installed it, or else `foreign`.
# The sites that NGINX's own file includes count as part of it.
cfg=$1
[ -r "$cfg" ] || exit 1
if grep -q '^# Written by runbook' "$cfg"; then echo runbook; exit; fi
is_from_package() {
  if command -v dpkg-query >/dev/null; then
    sum=$(md5sum <"$1") && dpkg-query -W -f '${Conffiles}\n' | grep -qF " $1 ${sum%% *}"
  else
    rpm -qf "$1" >/dev/null 2>&1 && ! rpm -Vf "$1" 2>/dev/null | grep '^..5' | grep -qF " $1"
  fi
}
case $cfg in */nginx.conf) set -- "$cfg" "${cfg%/*}"/conf.d/*.conf "${cfg%/*}"/sites-enabled/* "${cfg%/*}"/vhosts.d/*.conf ;; esac
for file; do
  [ ! -e "$file" ] || is_from_package "$(readlink -f "$file")" || { echo foreign; exit; }
done
echo package
