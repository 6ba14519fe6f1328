# Makes a read-only command fail as it would if nothing listened on the engine's socket.
# DOCKER_HOST leads every client and library to a socket that does not exist. The two functions stop what ignores that
# variable: a command that names the socket, and a `docker` that is a wrapper script, which may set the variable itself.
export DOCKER_HOST=unix:///run/docker-is-stopped.sock
! command -v curl >/dev/null || curl() {
  case $* in *run/docker.sock*) echo 'curl: (7) Docker Engine is stopped' >&2; return 7 ;; esac
  command curl "$@"
}
docker() {
  case $(head -c 2 "$(unset -f docker; command -v docker)")$* in
  '#!version'*json*) set -- "$(dockerd --version 2>/dev/null | sed -n 's/^Docker version \([^,]*\).*/\1/p')"
    printf '{"Client":{"Version":"%s"},"Server":null}\n' "${1:-@UNKNOWN_VERSION@}" ;;
  '#!'* | *run/docker.sock*) ;;
  *) command docker "$@"; return ;;
  esac
  echo 'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?' >&2
  return 1
}
