# Installs the newest registry package whose version starts with VERSION. Masks the service during a first installation, since the package
# would otherwise start it with the default configuration. Disables it afterwards, so that no boot does that either.
set -u
version=$1
export DEBIAN_FRONTEND=noninteractive
. ../../os/apt.sh
@HAS_APT@ || { echo 'runbook: only Debian and Ubuntu have the package docker-registry; set registry.image' >&2; exit 3; }
offered() { apt-cache madison @REGISTRY_UNIT@ | awk -F'|' '{ gsub(/ /, "", $2); print $2 }'; }
fitting() { offered | while read -r one; do case $one in "$version"|"$version"[!0-9]*) echo "$one"; break ;; esac; done; }
install() {
  found=$(fitting)
  [ -n "$found" ] || return 3
  apt -q -y -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove install "@REGISTRY_UNIT@=$found" curl
}
if [ "$(dpkg-query -W -f '${db:Status-Status}' @REGISTRY_UNIT@ 2>/dev/null)" != installed ]; then
  systemctl mask --runtime --quiet @REGISTRY_UNIT@.service
  trap 'systemctl unmask --runtime --quiet @REGISTRY_UNIT@.service
    [ -e @registryPaths.unit@ ] || systemctl disable --quiet @REGISTRY_UNIT@.service 2>/dev/null' EXIT
fi
install && exit
apt -q update && install && exit
code=$?
[ "$code" != 3 ] || echo "runbook: the package sources of this host have no @REGISTRY_UNIT@ $version, but: $(offered | sort -u | tr '\n' ' ')" >&2
exit "$code"
