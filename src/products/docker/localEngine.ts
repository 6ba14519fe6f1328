import { quote } from '../../plan/quote.ts'

/**
 * Environment variables that make `docker` talk to the local engine, even if the user's shell selects a remote one.
 * Otherwise a command such as `swarm leave` could hit another machine.
 * Engines before 20.10 obey DOCKER_HOST, even if empty; later engines obey DOCKER_CONTEXT.
 */
export const LOCAL_ENGINE_ENV = { DOCKER_HOST: '', DOCKER_CONTEXT: 'default', DOCKER_TLS_VERIFY: '' }

/** The version of a stopped engine that neither a client nor `dockerd` could tell. */
export const UNKNOWN_VERSION = 'unknown'

/**
 * Shell code that makes a read-only command fail as it would if nothing listened on the engine's socket.
 * DOCKER_HOST leads every client and library to a socket that does not exist. The two functions stop what ignores that
 * variable: a command that names the socket, and a `docker` that is a wrapper script, which may set the variable itself.
 */
const HIDE_SOCKET = `export DOCKER_HOST=unix:///run/docker-is-stopped.sock
! command -v curl >/dev/null || curl() {
  case $* in *run/docker.sock*) echo 'curl: (7) Docker Engine is stopped' >&2; return 7 ;; esac
  command curl "$@"
}
docker() {
  case $(head -c 2 "$(unset -f docker; command -v docker)")$* in
  '#!version'*json*) set -- "$(dockerd --version 2>/dev/null | sed -n 's/^Docker version \\([^,]*\\).*/\\1/p')"
    printf '{"Client":{"Version":"%s"},"Server":null}\\n' "\${1:-${UNKNOWN_VERSION}}" ;;
  '#!'* | *run/docker.sock*) ;;
  *) command docker "$@"; return ;;
  esac
  echo 'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?' >&2
  return 1
}`

/**
 * Guards all read-only commands. After `systemctl stop docker`, docker.socket still listens, and systemd would start the engine
 * at the first request [systemd.socket(5)].
 */
export const STOPPED_ENGINE_GUARD = `command -v docker >/dev/null || exit
set -- $(\${rb_timeout:+$rb_timeout 5} systemctl is-active docker.socket docker.service)
case $1.$2 in active.inactive | active.failed | active.deactivating) printf %s ${quote(HIDE_SOCKET)} ;; esac`
