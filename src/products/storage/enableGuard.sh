# Notes the mount point that the storage folder has now, and has the guard run whenever Docker Engine does.
folder=$1 cluster=$2 host=$3
marker=$folder/.runbook-$cluster.$host
. ./findMount.sh
settings=@guardPaths.settings@
printf '%s\n' "$folder" "$marker" "$point" >"$settings.new" && mv -f "$settings.new" "$settings" &&
  systemctl daemon-reload && systemctl enable --quiet @GUARD_UNIT@ || exit
! systemctl is-active --quiet docker.service || systemctl restart @GUARD_UNIT@
