import type { Op, Value } from '../../plan/step.ts'

/** Matches a fatal error in the log of the UCP or DTR installer, in key-value, terminal or JSON format. */
export const FATAL_LINE = String.raw`level=fatal|FATA(\x1b\[0m)?\[|"level":\s*"fatal"`

const POST_TIMEOUT_SECONDS = 60

/**
 * Sends a POST to the Docker Engine API, with the body on stdin to keep secrets out of process arguments.
 * The request counts as failed if the response contains an error message, whatever the HTTP status.
 */
export function postToEngineApi(path: string, body: Value, failsOn = String.raw`"message"\s*:`): Op {
  const argv = [
    ...['curl', '--silent', '--show-error', '--max-time', String(POST_TIMEOUT_SECONDS)],
    ...['--unix-socket', '/var/run/docker.sock', '--header', 'Content-Type: application/json'],
    ...['--data-binary', '@-', `http://localhost${path}`],
  ]
  return { exec: { argv, stdin: body }, timeoutSeconds: POST_TIMEOUT_SECONDS + 10, failsOn }
}

/** Builds a JSON object whose values may be references that are resolved at run time. */
export function buildJsonBody(members: { readonly [name: string]: Value | readonly Value[] }): Value {
  const parts: Value[] = []
  for (const [name, value] of Object.entries(members)) {
    parts.push(`${parts.length === 0 ? '{' : ','}${JSON.stringify(name)}:`)
    if (isList(value)) {
      parts.push('[')
      value.forEach((item, i) => parts.push(i === 0 ? '' : ',', { json: item }))
      parts.push(']')
    } else parts.push({ json: value })
  }
  parts.push(parts.length === 0 ? '{}' : '}')
  return { join: parts }
}

function isList(value: Value | readonly Value[]): value is readonly Value[] {
  return Array.isArray(value)
}
