# Starts the containers that Docker has failed to restart because of a network. It does not try again by itself [moby/moby#32607].
# After a failed attachment, the next start does not ask the swarm for an address. It fails with "network … not found" (seen with
# Engine 29.7), or takes another container's address if the host has the network (seen with 20.10). So that start is undone.
docker ps --quiet --filter status=exited |
  xargs -r docker inspect --format '{{.Name}} {{.HostConfig.RestartPolicy.Name}} {{.State.Error}}' 2>/dev/null |
  sed -nE 's,^/([^ ]+) (always|unless-stopped|on-failure) .*network.*,\1,p' |
  while read -r name; do
    if docker start "$name" >/dev/null 2>&1; then docker stop -t 1 "$name" >/dev/null || exit; fi
    tries=1
    until said=$(docker start "$name" 2>&1); do
      if [ "$tries" = 4 ]; then
        echo "warning[RB1405] container $name stays down: $(printf '%s\n' "$said" | head -n 1)" >&2
        break
      fi
      tries=$((tries + 1))
      sleep 1
    done
  done
