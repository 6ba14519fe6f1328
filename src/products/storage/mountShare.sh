# Mounts the file system that /etc/fstab or a mount unit declares for the storage folder.
# systemd does that, so that the helper of a FUSE file system outlives this command.
folder=$1
. ./findMount.sh
[ -n "$declared" ] || exit 0
unit=$(name_unit "$declared")
systemctl daemon-reload && systemctl start "$unit" && exit
journalctl --no-pager --quiet --output cat --lines 5 --unit "$unit" >&2
echo "runbook: $declared cannot be mounted. Repair the file server or the entry for this mount, and repeat the command" >&2
exit 1
