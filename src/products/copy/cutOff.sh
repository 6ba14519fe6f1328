# Lets containers reach only `$allowed` and DNS, and never `$original`. The host itself cannot reach `$barred`, except for `$downloads`.
# One unit loads the rules before Docker starts, and another follows the addresses of the allowed names.
cluster=$1 original=$2 barred=$3 allowed=$4 downloads=$5
. ./resolve.sh
home=/var/lib/runbook/copy units=/etc/systemd/system
[ ! -e $units/runbook-cut-off-refresh.service ] || systemctl stop runbook-cut-off-refresh.service || exit
for one in $barred; do
  [ -n "$(resolve "$one")" ] || echo "runbook: $one does not resolve on this host, so no firewall rule blocks it" >&2
done
# The original's names are resolved only now, since they may be given to the copy one day.
rm -rf $home/seen && mkdir -p $home/seen &&
  resolve $original >$home/original && resolve $barred @PROBE_NETWORK@.5 >$home/barred &&
  printf '%s\n' $allowed >$home/allowed && printf '%s\n' $downloads >$home/downloads &&
  printf '%s\n' @RULES@ >$home/cut-off.sh || exit
cat >$units/runbook-cut-off.service <<END || exit
[Unit]
Description=Keep the copy $cluster away from its original
Before=docker.service
After=firewalld.service nftables.service iptables.service netfilter-persistent.service
[Service]
Type=oneshot
ExecStart=/bin/sh $home/cut-off.sh on
[Install]
WantedBy=multi-user.target
RequiredBy=docker.service
END
cat >$units/runbook-cut-off-refresh.service <<END || exit
[Unit]
Description=Follow the addresses that the copy $cluster may reach
After=runbook-cut-off.service
[Service]
ExecStart=/bin/sh -c 'while sleep 30; do sh $home/cut-off.sh refresh; done'
[Install]
WantedBy=multi-user.target
END
systemctl enable --quiet runbook-cut-off.service runbook-cut-off-refresh.service && sh $home/cut-off.sh refresh &&
  sync -f $home $units && systemctl start runbook-cut-off-refresh.service
