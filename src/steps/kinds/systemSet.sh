# Sets the host's name, time zone or locale.
setting=$1 wanted=$2
case $setting in
hostname)
  if [ -d /run/systemd/system ]; then hostnamectl set-hostname "$wanted"
  else echo "$wanted" >/etc/hostname && hostname "$wanted"; fi ;;
timezone)
  if [ ! -f "/usr/share/zoneinfo/$wanted" ]; then echo "this host does not know the time zone $wanted (package tzdata)" >&2; exit 1; fi
  ln -sfn "/usr/share/zoneinfo/$wanted" /etc/localtime || exit
  [ ! -e /etc/timezone ] || echo "$wanted" >/etc/timezone ;;
locale)
  if [ -n "$(LC_ALL=$wanted locale 2>&1 >/dev/null)" ]; then
    if ! command -v locale-gen >/dev/null; then
      echo "this host does not have the locale $wanted (package locales on Debian, glibc-langpack-${wanted%%_*} on Red Hat)" >&2
      exit 1
    fi
    line="$wanted ${wanted#*.}"
    grep -qxF -e "$line" /etc/locale.gen || echo "$line" >>/etc/locale.gen
    locale-gen >/dev/null || exit
  fi
  if command -v update-locale >/dev/null; then update-locale "LANG=$wanted"
  else
    new=$(grep -v '^LANG=' /etc/locale.conf 2>/dev/null)
    printf '%s\n' "LANG=$wanted" ${new:+"$new"} >/etc/locale.conf
  fi ;;
esac
