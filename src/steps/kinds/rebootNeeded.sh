# Prints `yes` if the host needs a reboot. The signs are:
# - Debian and Ubuntu: the file `reboot-required` exists, or a kernel was installed after the last boot.
# - SUSE: `zypper needs-rebooting` exits with 102 [zypper(8)].
# - Red Hat: `needs-restarting -r` exits with 1 [needs-restarting(1)]. Errors give 1 too, so its message is checked as well.
if [ -e /run/reboot-required ]; then echo yes; exit; fi
if command -v zypper >/dev/null; then
  zypper -q needs-rebooting >/dev/null
  case $? in 0) echo no ;; 102) echo yes ;; *) exit 3 ;; esac
  exit
fi
if ! command -v dpkg >/dev/null && command -v rpm >/dev/null; then
  if command -v needs-restarting >/dev/null; then tool=; else tool='dnf -C --disablerepo=*'; fi
  said=$(set -f; LC_ALL=C $tool needs-restarting -r 2>&1)
  case $?$said in 0*) echo no ;; 1*'Reboot is required'*) echo yes ;;
  *) echo "needs-restarting -r failed (package dnf-plugins-core or yum-utils): $said" >&2; exit 3 ;; esac
  exit
fi
while read -r name value more; do [ "$name" != btime ] || start=$value; done </proc/stat
kernel=$(stat -L -c %Z /vmlinuz 2>/dev/null || stat -L -c %Z /boot/vmlinuz 2>/dev/null || echo 0)
if [ "$kernel" -gt "$start" ]; then echo yes; else echo no; fi
