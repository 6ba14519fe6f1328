# Defines a shell function that unlocks the swarm with `$key`, without putting the key in any process's arguments.
# It uses a timeout, because `docker swarm unlock` blocks until the swarm has a leader.
unlock() {
  i=0
  while [ -n "$key" ] && [ "$i" -lt 60 ]; do
    case $(docker info --format '{{.Swarm.LocalNodeState}}' 2>/dev/null) in
    locked)
      said=$(printf '%s\n' "$key" | timeout 30 docker swarm unlock 2>&1) ||
        case $said in *invalid*) printf '%s\n' "$said" >&2; return 1 ;; esac ;;
    active | inactive | error) return 0 ;;
    esac
    i=$((i + 1))
    sleep 1
  done
}
