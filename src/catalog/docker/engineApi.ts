import type { Exit } from '../../plan/fact.ts'
import type { HttpResponse, Shortcut } from '../../plan/shortcut.ts'
import type { Json } from '../../plan/step.ts'
import { getProperty, parseJson } from '../os/text.ts'

/**
 * Shortcuts for probes that would start Docker's client, which costs some 100 ms each time. A shortcut asks the engine's
 * API and prints what the client would have printed, so each fact keeps its one parser.
 */

/**
 * Ends the script unless the client would talk to the standard socket. A client that is a script, such as podman-docker,
 * may talk to something else. curl before 7.40 refuses --unix-socket and so fails too.
 */
const REQUIRE_STANDARD_SOCKET = `[ -S /var/run/docker.sock ] && client=$(command -v docker) || exit 3
read -r first <"$client"
case $first in '#!'*) exit 3 ;; esac`

const CURL = 'curl -q --noproxy localhost --unix-socket /var/run/docker.sock'

const ENGINE_CURL = ['sh', '-c', `${REQUIRE_STANDARD_SOCKET}\nexec ${CURL} "$@"`, 'runbook-docker-api']

/** Major versions of Docker Engine whose responses the shortcuts can read. Other engines are asked by their client. */
const KNOWN_ENGINES = { oldest: 17, newest: 29 }

/** A response lacks a member, or has a member of another type than expected. */
class UnexpectedResponse extends Error {}

/**
 * Builds a shortcut from GET requests. Paths carry no API version, so each engine answers in its own version and has none
 * to refuse.
 * @param print returns the lines of the client's output, or undefined if only the client can tell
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

/** Checks the header `Server: Docker/20.10.24 (linux)`, which Podman and the engine's "page not found" lack. */
function isFromKnownEngine({ headers }: HttpResponse): boolean {
  const major = Number(/^Docker\/(\d+)\./.exec(headers.get('server') ?? '')?.[1])
  return major >= KNOWN_ENGINES.oldest && major <= KNOWN_ENGINES.newest
}

/**
 * Returns the client's report of a missing object (404) or of a swarm that cannot answer (500, 503). Other failures, such as a
 * refused API version (400), are left to the client.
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

/** For `print`: returns the text at a dotted path. Without `ifMissing`, a missing member ends the shortcut. */
export function textAt(value: Json | undefined, path: string, ifMissing?: string): string {
  const text = memberAt(value, path) ?? ifMissing
  if (typeof text !== 'string') throw new UnexpectedResponse()
  return text
}

/** For `print`: returns the number at a dotted path, or ends the shortcut. */
export function numberAt(value: Json | undefined, path: string): number {
  const number = memberAt(value, path)
  if (typeof number !== 'number') throw new UnexpectedResponse()
  return number
}

/** For `print`: returns the items of a list, or ends the shortcut. Go writes an empty list as `[]` or `null`. */
export function itemsOf(value: Json | undefined): readonly Json[] {
  if (value === null) return []
  if (!Array.isArray(value)) throw new UnexpectedResponse()
  return value as readonly Json[]
}

/**
 * Ends with 0 at the first event. curl cannot write to /dev/full and ends with 23 at the first byte. Events of the last
 * second count too, since they may have come after the last query. Argument: the query parameter with the filters.
 */
const AWAIT_EVENT_SCRIPT = `${REQUIRE_STANDARD_SOCKET}
${CURL} -sfN --max-time 10 -o /dev/full "http://localhost/events?since=$(($(date +%s) - 1))&$1"
[ $? = 23 ]`

function wakeOnEvent(filters: { readonly [key: string]: readonly string[] }): readonly string[] {
  return ['sh', '-c', AWAIT_EVENT_SCRIPT, 'runbook-docker-event', filterParameter(filters)]
}

/** Returns a probe's `wake` for containers whose names begin with `prefix`. Leaves out the events of each health check. */
export function wakeOnContainerEvent(prefix: string): readonly string[] {
  const event = ['create', 'start', 'die', 'destroy', 'pause', 'unpause', 'health_status']
  return wakeOnEvent({ type: ['container'], event, ...(prefix !== '' && { container: [prefix] }) })
}

/** A probe's `wake` for changes of any node. Only managers report these events. */
export const WAKE_ON_NODE_EVENT = wakeOnEvent({ type: ['node'] })
