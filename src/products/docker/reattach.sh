# Starts the containers that Docker has failed to restart because of a network. It does not try again by itself [moby/moby#32607].
# After a failed attachment, the first start fails too, with "network … not found" (seen with Engine 29.7).
docker ps --quiet --filter status=exited |
  xargs -r docker inspect --format '{{.Name}} {{.HostConfig.RestartPolicy.Name}} {{.State.Error}}' 2>/dev/null |
  sed -nE 's,^/([^ ]+) (always|unless-stopped|on-failure) .*network.*,\1,p' |
  while read -r name; do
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
