# Compares the password hash on standard input with the user's entry in the shadow file.
user=$1
read -r hash || [ -n "$hash" ] || exit 3
line=$(getent shadow "$user")
case $? in
0) ;;
2)
  getent passwd "$user" >/dev/null || { echo none; exit; }
  # Whoever is not root finds nobody there.
  [ "$(id -u)" = 0 ] || exit 3
  echo other
  exit
  ;;
*) exit 3 ;;
esac
line=${line#*:}
if [ "${line%%:*}" = "$hash" ]; then echo same; else echo other; fi
