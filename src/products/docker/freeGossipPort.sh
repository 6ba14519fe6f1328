# Runs after a host has left a swarm. If its peers are gone or leave at the same time, an engine may fail to close the port of the
# overlay networks' gossip (7946). In its next swarm, its containers then cannot find each other until the engine restarts.
# Seen with Docker 20.10: "timeout waiting for leave broadcast".
waited=0
while grep -qs ':1F0A 0*:0000 0A' /proc/net/tcp /proc/net/tcp6; do
  if [ $((waited += 1)) -gt 10 ]; then
    echo 'runbook: Docker has kept port 7946 of its former swarm open, and is restarted'
    systemctl reset-failed docker 2>/dev/null; systemctl restart docker || exit
    break
  fi
  sleep 1
done
