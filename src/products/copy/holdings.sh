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
# `list_holdings FOLDER…` prints a line `holds WHAT` for all that no drill of `$cluster` has put here, and `peer ADDRESS` for each swarm manager.
list_holdings() {
  if has_engine && swarm=$(docker info --format '{{.Swarm.LocalNodeState}}{{range .Swarm.RemoteManagers}} {{.Addr}}{{end}}' 2>/dev/null) && [ -n "$swarm" ]; then
    for word in $swarm; do case $word in *:*) echo "peer ${word%:*}" | tr -d '[]' ;; esac; done
    if [ "$claimant" != "$cluster" ]; then
      containers=$(docker ps --all --format 'holds container {{.Names}}') && volumes=$(docker volume ls --format 'holds volume {{.Name}}') || exit
      [ "$swarm" = inactive ] || echo 'holds a swarm'
      printf '%s\n%s\n' "$containers" "$volumes"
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
