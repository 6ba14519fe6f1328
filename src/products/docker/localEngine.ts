import { embedScript } from '../../embed/script.ts'
import { quote } from '../../plan/quote.ts'

/**
 * Environment variables that make `docker` talk to the local engine, even if the user's shell selects a remote one.
 * Otherwise a command such as `swarm leave` could hit another machine.
 * Engines before 20.10 obey DOCKER_HOST, even if empty; later engines obey DOCKER_CONTEXT.
 */
export const LOCAL_ENGINE_ENV = { DOCKER_HOST: '', DOCKER_CONTEXT: 'default', DOCKER_TLS_VERIFY: '' }

/** Placeholder for the version of a stopped engine, if neither the docker CLI nor `dockerd --version` reports it. */
export const UNKNOWN_VERSION = 'unknown'

const HIDE_SOCKET = embedScript('products/docker/hideSocket.sh', { UNKNOWN_VERSION })

/**
 * Shell code that keeps runbook's read-only commands from starting a stopped Docker Engine by accident.
 * After `systemctl stop docker`, docker.socket still listens, and systemd would start the engine at the first request.
 * Source: systemd.socket(5)
 */
export const STOPPED_ENGINE_GUARD = `command -v docker >/dev/null || exit
set -- $(\${rb_timeout:+$rb_timeout 5} systemctl is-active docker.socket docker.service)
case $1.$2 in active.inactive | active.failed | active.deactivating) printf %s ${quote(HIDE_SOCKET)} ;; esac`
