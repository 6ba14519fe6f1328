# Prints `same`, or else the current value of a system setting.
setting=$1 wanted=$2
case $setting in
hostname) now=$(uname -n) && boot=$(cat /etc/hostname) || exit; [ "$now" = "$boot" ] || now="$now now, $boot at boot" ;;
timezone) now=$(readlink /etc/localtime) || now=none; now=${now#*/zoneinfo/} ;;
locale)
  now=$(cat /etc/default/locale /etc/locale.conf 2>/dev/null | sed -n 's/^LANG=//p' | tr -d \"\' | head -n 1)
  # The program complains about a locale that was not made, and ends well.
  [ -z "$(LC_ALL=$wanted locale 2>&1 >/dev/null)" ] || now="$now, without $wanted" ;;
module)
  now=missing
  if [ -d "/sys/module/$wanted" ] || grep -q "/$(printf %s "$wanted" | tr _ '?' | sed 's/?/[-_]/g')[.]ko" "/lib/modules/$(uname -r)/modules.builtin" 2>/dev/null; then now=$wanted; fi ;;
esac
if [ "$now" = "$wanted" ]; then echo same; else echo "${now:-none}"; fi
