import type { Exit } from '../../plan/fact.ts'
import type { HttpResponse, Shortcut } from '../../plan/shortcut.ts'
import type { Json } from '../../plan/step.ts'
import { getProperty, parseJson } from '../os/text.ts'

/**
 * Faster replacements ("shortcuts") for read-only `docker` commands, since starting the docker client costs about
 * 100 ms.
 * A shortcut calls the engine's API and prints what the client would have printed, so the same parser reads both
 * outputs.
 */

/**
 * Shell code that exits unless the docker client would talk to the standard socket.
 * A client that is a script, such as podman-docker, may talk to something else.
 * With curl before 7.40, which lacks --unix-socket, the request fails too.
 */
const REQUIRE_STANDARD_SOCKET = `[ -S /var/run/docker.sock ] && client=$(command -v docker) || exit 3
read -r first <"$client"
case $first in '#!'*) exit 3 ;; esac`

const CURL = 'curl -q --noproxy localhost --unix-socket /var/run/docker.sock'

const ENGINE_CURL = ['sh', '-c', `${REQUIRE_STANDARD_SOCKET}\nexec ${CURL} "$@"`, 'runbook-docker-api']

/**
 * Major versions of Docker Engine whose API responses are parsed directly.
 * Other versions are queried with the docker client.
 */
const KNOWN_ENGINES = { oldest: 17, newest: 29 }

/** Thrown if an API response lacks a field, or the field has an unexpected type. */
class UnexpectedResponse extends Error {}

/**
 * Builds a replacement for a `docker` command from GET requests to the engine's API.
 * The paths have no API version, so that no engine rejects them as too old or too new.
 * @param print returns the lines that the docker client would print, or undefined to fall back to the client
 */
export function engineShortcut(
  paths: readonly string[],
  print: (...bodies: readonly Json[]) => readonly string[] | undefined,
): Shortcut {
  return {
    curl: ENGINE_CURL,
    urls: paths.map(path => `http://localhost${path}`),
    toExit(responses) {
      if (!responses.every(isFromKnownEngine)) return undefined
      const failed = responses.find(({ status }) => status !== 200)
      if (failed) return toClientError(failed)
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
 * True if the response comes from a supported Docker Engine, judged by a header such as `Server: Docker/20.10.24
 * (linux)`.
 * Podman and the engine's "page not found" response lack that header.
 */
function isFromKnownEngine({ headers }: HttpResponse): boolean {
  const major = Number(/^Docker\/(\d+)\./.exec(headers.get('server') ?? '')?.[1])
  return major >= KNOWN_ENGINES.oldest && major <= KNOWN_ENGINES.newest
}

/**
 * Returns the error that the docker client prints for a missing object (404) or an unavailable swarm (500, 503).
 * For other failures, such as a rejected API version (400), the real client is run instead.
 */
function toClientError({ status, body }: HttpResponse): Exit | undefined {
  const message = getProperty(parseJson(body), 'message')
  if (typeof message !== 'string' || ![404, 500, 503].includes(status)) return undefined
  return { code: 1, stdout: '', stderr: `Error response from daemon: ${message}\n` }
}

/** Returns the query parameter for the client's `--filter KEY=VALUE`. */
export function filterParameter(filters: { readonly [key: string]: readonly string[] }): string {
  return `filters=${encodeURIComponent(JSON.stringify(filters))}`
}

/** Returns the member at a dotted path, or undefined if a part of the path is missing. */
export function memberAt(value: Json | undefined, path: string): Json | undefined {
  return path.split('.').reduce(getProperty, value)
}

/** Returns the string at a dotted path of an API response. Throws if the string is missing and `ifMissing` is not given. */
export function textAt(value: Json | undefined, path: string, ifMissing?: string): string {
  const text = memberAt(value, path) ?? ifMissing
  if (typeof text !== 'string') throw new UnexpectedResponse()
  return text
}

/** Returns the number at a dotted path of an API response. Throws if there is no number. */
export function numberAt(value: Json | undefined, path: string): number {
  const number = memberAt(value, path)
  if (typeof number !== 'number') throw new UnexpectedResponse()
  return number
}

/**
 * Returns the items of a list in an API response, and throws for other types.
 * Go encodes an empty list as `[]` or `null`.
 */
export function itemsOf(value: Json | undefined): readonly Json[] {
  if (value === null) return []
  if (!Array.isArray(value)) throw new UnexpectedResponse()
  return value as readonly Json[]
}

/**
 * Waits for a Docker event, then exits with 0. The output goes to /dev/full, so curl stops (exit 23) at the first byte.
 * Events of the last second count too, since they may have happened after the last poll.
 * Argument: the query parameter with the event filters.
 */
const AWAIT_EVENT_SCRIPT = `${REQUIRE_STANDARD_SOCKET}
${CURL} -sfN --max-time 10 -o /dev/full "http://localhost/events?since=$(($(date +%s) - 1))&$1"
[ $? = 23 ]`

function wakeOnEvent(filters: { readonly [key: string]: readonly string[] }): readonly string[] {
  return ['sh', '-c', AWAIT_EVENT_SCRIPT, 'runbook-docker-event', filterParameter(filters)]
}

/**
 * Returns a command that blocks until a container whose name begins with `prefix` changes state.
 * Routine health checks do not count.
 */
export function wakeOnContainerEvent(prefix: string): readonly string[] {
  const event = ['create', 'start', 'die', 'destroy', 'pause', 'unpause', 'health_status']
  return wakeOnEvent({ type: ['container'], event, ...(prefix !== '' && { container: [prefix] }) })
}

/** Command that blocks until any swarm node changes. Only managers report node events. */
export const WAKE_ON_NODE_EVENT = wakeOnEvent({ type: ['node'] })
