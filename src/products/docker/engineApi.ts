import { getProperty, parseJson } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import type { HttpResponse, Shortcut } from '../../plan/shortcut.ts'
import type { Json } from '../../plan/step.ts'

/**
 * Starting the docker CLI costs about 100 ms, so read-only `docker` commands have "shortcuts" that call the Engine API
 * directly. A shortcut prints what the CLI would have printed, so that one parser reads both outputs.
 */

/**
 * Shell code that exits unless `docker` would connect to the standard socket, /var/run/docker.sock.
 * If `docker` is a wrapper script, such as podman-docker, it may connect elsewhere.
 * While the engine is stopped, `STOPPED_ENGINE_GUARD` points DOCKER_HOST away from the socket, so this code exits then too.
 */
export const REQUIRE_STANDARD_SOCKET = `[ -z "$DOCKER_HOST" ] && [ -S /var/run/docker.sock ] && client=$(command -v docker) || exit 3
read -r first <"$client"
case $first in '#!'*) exit 3 ;; esac`

export const SOCKET_CURL = 'curl -q --noproxy localhost --unix-socket /var/run/docker.sock'

const ENGINE_CURL = ['sh', '-c', `${REQUIRE_STANDARD_SOCKET}\nexec ${SOCKET_CURL} "$@"`, 'runbook-docker-api']

/** Major versions of Docker Engine whose API responses are parsed directly. Other versions use the docker CLI. */
const KNOWN_ENGINES = { oldest: 17, newest: 29 }

class UnexpectedResponse extends Error {}

/**
 * Replaces a `docker` command with GET requests to the Engine API. Paths carry no API version, so every engine accepts them.
 * @param print returns the lines that the docker CLI would print, or undefined to fall back to the CLI
 */
export function createEngineApiShortcut(
  paths: readonly string[],
  print: (...bodies: readonly Json[]) => readonly string[] | undefined,
): Shortcut {
  return {
    curl: ENGINE_CURL,
    urls: paths.map(path => `http://localhost${path}`),
    convertResponsesToExit(responses) {
      if (!responses.every(isFromKnownEngine)) return undefined
      const failed = responses.find(({ status }) => status !== 200)
      if (failed) return toDockerCliError(failed)
      const bodies = responses.map(({ body }) => parseJson(body))
      if (!bodies.every(body => body !== undefined)) return undefined
      try {
        const lines = print(...bodies)
        return lines && { code: 0, stdout: lines.map(line => `${line}\n`).join(''), stderr: '' }
      } catch (error) {
        if (error instanceof UnexpectedResponse) return undefined
        throw error
      }
    },
  }
}

/**
 * Replaces `docker version`. Takes the version from the header of a ping, because for `/version` the engine starts runc and
 * docker-init to ask for their versions.
 */
export const versionShortcut: Shortcut = {
  curl: ENGINE_CURL,
  urls: ['http://localhost/_ping'],
  convertResponsesToExit([ping]) {
    if (ping?.status !== 200 || ping.body !== 'OK' || !isFromKnownEngine(ping)) return undefined
    const cliOutput = JSON.stringify({ Server: { Version: readEngineVersion(ping) } })
    return { code: 0, stdout: `${cliOutput}\n`, stderr: '' }
  },
}

/** Reads the version from a header such as `Server: Docker/20.10.24 (linux)`. Podman does not send that header. */
function readEngineVersion({ headers }: HttpResponse): string | undefined {
  return /^Docker\/(\d+\.\S+) \(/.exec(headers.get('server') ?? '')?.[1]
}

export function isFromKnownEngine(response: HttpResponse): boolean {
  const major = Number(readEngineVersion(response)?.split('.')[0])
  return major >= KNOWN_ENGINES.oldest && major <= KNOWN_ENGINES.newest
}

/** Returns the error that the docker CLI prints for HTTP 404, 500 and 503. For other failures, the real CLI must be run. */
function toDockerCliError({ status, body }: HttpResponse): Exit | undefined {
  const message = getProperty(parseJson(body), 'message')
  if (typeof message !== 'string' || ![404, 500, 503].includes(status)) return undefined
  return { code: 1, stdout: '', stderr: `Error response from daemon: ${message}\n`, httpStatus: status }
}

export function filterParameter(filters: { readonly [key: string]: readonly string[] }): string {
  return `filters=${encodeURIComponent(JSON.stringify(filters))}`
}

export function getNestedField(value: Json | undefined, dottedPath: string): Json | undefined {
  return dottedPath.split('.').reduce(getProperty, value)
}

export function requireStringField(
  response: Json | undefined,
  dottedPath: string,
  fallback?: string,
): string {
  const text = getNestedField(response, dottedPath) ?? fallback
  if (typeof text !== 'string') throw new UnexpectedResponse()
  return text
}

export function requireNumberField(response: Json | undefined, dottedPath: string): number {
  const number = getNestedField(response, dottedPath)
  if (typeof number !== 'number') throw new UnexpectedResponse()
  return number
}

/** Returns the items of a list in a Docker API response. Accepts `null`, which is how Go encodes an empty list. */
export function requireJsonArray(jsonArray: Json | undefined): readonly Json[] {
  if (jsonArray === null) return []
  if (!Array.isArray(jsonArray)) throw new UnexpectedResponse()
  return jsonArray as readonly Json[]
}

/**
 * Script that waits for a Docker event that matches the filter in $1.
 * It also asks for the events of the past second, so that none is missed between two calls.
 * To stop at the first event, curl writes to /dev/full: that write fails, and curl exits with code 23.
 */
const AWAIT_EVENT_SCRIPT = `${REQUIRE_STANDARD_SOCKET}
${SOCKET_CURL} -sfN --max-time 10 -o /dev/full "http://localhost/events?since=$(($(date +%s) - 1))&$1"
[ $? = 23 ]`

function wakeOnEvent(filters: { readonly [key: string]: readonly string[] }): readonly string[] {
  return ['sh', '-c', AWAIT_EVENT_SCRIPT, 'runbook-docker-event', filterParameter(filters)]
}

/** Returns a command that blocks until a container whose name begins with `prefix` changes its state or health. */
export function wakeOnContainerEvent(prefix: string): readonly string[] {
  const event = ['create', 'start', 'die', 'destroy', 'pause', 'unpause', 'health_status']
  return wakeOnEvent({ type: ['container'], event, ...(prefix !== '' && { container: [prefix] }) })
}

/** Command that blocks until any swarm node changes. Only managers report node events. */
export const WAKE_ON_NODE_EVENT = wakeOnEvent({ type: ['node'] })
