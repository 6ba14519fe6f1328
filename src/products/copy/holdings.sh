# A drill wipes only what it has found empty. Its claim says so: a line `CLUSTER DRILL`, then `PATH FILE-SYSTEM` for each folder.
# shellcheck disable=SC2154
claim=/var/lib/runbook/copy/claim claimant= drill=
[ ! -e $claim ] || read -r claimant drill <$claim || exit
fail() { echo "runbook: $1" >&2; exit 3; }
has_engine() { command -v docker >/dev/null; }
identify_folder() {
  at=$1
  while [ ! -e "$at" ]; do at=$(dirname "$at"); done
  echo "$1 $(df -P "$at" | awk 'NR == 2 { print $1 }')"
}
is_claimed() { [ "$claimant" = "$cluster" ] && grep -qxF "$(identify_folder "$1")" $claim; }
# A claim covers what was created until two minutes after runbook's last sign of life on this host. Whatever came later is
# somebody's, except for the containers that a swarm or UCP starts by itself, and their anonymous volumes.
list_later_holdings() {
  last=$({ stat -c %Y $claim; find /var/lib/runbook/lease /var/lib/runbook/jobs -mindepth 1 -maxdepth 1 -exec stat -c %Y {} +; } 2>/dev/null | sort -n | tail -n 1)
  is_later() { [ "${1:-0}" -gt $((last + 120)) ]; }
  containers=$(docker ps --all --format '{{.CreatedAt}} {{.Names}} {{.Label "com.docker.swarm.task.id"}}') &&
    volumes=$(docker volume ls --format '{{.Name}} {{.Mountpoint}}') || exit
  printf '%s\n' "$containers" | while read -r day time zone _ container task; do
    case $task:$container in ?*:* | : | :ucp-* | :dtr-* | :k8s_*) continue ;; esac
    ! is_later "$(date -d "$day $time $zone" +%s)" || echo "holds container $container"
  done
  printf '%s\n' "$volumes" | grep -vE '^[0-9a-f]{64} ' | while read -r volume data; do
    ! is_later "$(stat -c %Y "${data%/_data}" 2>/dev/null)" || echo "holds volume $volume"
  done
}
# `list_holdings FOLDER…` prints a line `holds WHAT` for all that no drill of `$cluster` has put here, and `peer ADDRESS` for each swarm manager.
list_holdings() {
  if has_engine && swarm=$(docker info --format '{{.Swarm.LocalNodeState}}{{range .Swarm.RemoteManagers}} {{.Addr}}{{end}}' 2>/dev/null) && [ -n "$swarm" ]; then
    for word in $swarm; do case $word in *:*) echo "peer ${word%:*}" | tr -d '[]' ;; esac; done
    if [ "$claimant" != "$cluster" ]; then
      containers=$(docker ps --all --format 'holds container {{.Names}}') && volumes=$(docker volume ls --format 'holds volume {{.Name}}') || exit
      [ "$swarm" = inactive ] || echo 'holds a swarm'
      printf '%s\n%s\n' "$containers" "$volumes"
    else
      list_later_holdings
    fi
  else
    root=$(sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p' /etc/docker/daemon.json 2>/dev/null)
    for kind in swarm containers volumes; do
      for entry in "${root:-/var/lib/docker}/$kind"/*/; do
        [ ! -d "$entry" ] || { echo "holds the $kind of an engine that does not answer"; break; }
      done
    done
  fi
  for folder; do
    if [ ! -e "$folder" ] || is_claimed "$folder"; then continue; fi
    first=$(find "$folder/" -mindepth 1 ! -name lost+found -print -quit) || exit
    [ -z "$first" ] || echo "holds files in $folder"
  done
}
