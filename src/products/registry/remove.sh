# Disables the registry and deletes its files, but only if it was set up by the playbook named `$cluster`.
# The systemd unit is deleted last: as long as it exists, a later run knows that the removal is unfinished.
cluster=$1
. ./findOwnFile.sh
[ -e "$own" ] || exit 0
read -r first <"$own"
case $first in
  "# Written by runbook for $cluster. "*) ;;
  *) echo "runbook: the registry on this host does not belong to $cluster, so it is not removed: see $own" >&2; exit 3 ;;
esac
systemctl stop @REGISTRY_UNIT@ && { [ ! -e @registryPaths.unit@ ] || systemctl disable @REGISTRY_UNIT@; } &&
  rm -f @MANAGED_FILES@ && systemctl daemon-reload
