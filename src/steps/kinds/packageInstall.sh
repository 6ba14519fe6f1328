# Installs packages. If apt fails, the script refreshes the package index and tries once more.
# `--no-remove` stops apt from resolving a conflict by removing other packages, such as Docker. A named version may be older than
# the installed one. A name that another package provides never shows as installed, so the script tells the real one.
. ../../os/apt.sh
. ../../os/rpmInstall.sh
# Function that tests for a package without a version. Every package manager upgrades an installed package that it is told to install.
is_installed() {
  case $1 in *=*) return 1 ;; esac
  if @HAS_APT@; then [ "$(dpkg-query -W -f='${db:Status-Status}' "$1" 2>/dev/null)" = installed ]; else rpm -q --quiet "$1"; fi
}
for name do shift; is_installed "$name" || set -- "$@" "$name"; done
[ $# != 0 ] || exit 0
if @HAS_APT@; then
  export DEBIAN_FRONTEND=noninteractive
  install() { apt -q -y -o Dpkg::Options::=--force-confold -o APT::Get::allow-downgrades=true --no-install-recommends --no-remove install "$@"; }
  install "$@" || { apt -q update && install "$@"; } || exit
  find_provider() { dpkg-query -W -f='${db:Status-Status} ${Package} ${Provides}\n' | awk -F '[ ,]+' -v name="$1" '$1 == "installed" { for (i = 3; i <= NF; i++) if ($i == name) print $2 }'; }
else
  rpm_install "$@" || exit
  find_provider() { rpm -q --quiet --whatprovides "$1" && rpm -q --qf '%{NAME}\n' --whatprovides "$1"; }
fi
for name do
  is_installed "${name%%=*}" || ! provider=$(find_provider "${name%%=*}" | grep .) ||
    { echo "$name is a virtual package. Its provider $provider is now installed: write that name in the step" >&2; exit 1; }
done
