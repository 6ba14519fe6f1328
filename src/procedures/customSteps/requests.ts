import { createFinding, type Finding } from '../../findings/finding.ts'
import type { ExpandedEntry } from './expansion.ts'

/**
 * Reports an error if the controller would send the same non-repeatable HTTP request, such as a POST, several times. A step runs
 * once per host, which is easy to forget if the request does not involve the hosts.
 */
export function checkRequestIsNotMultiplied({ name, path, steps }: ExpandedEntry): readonly Finding[] {
  const requests = steps.flatMap(({ run }) => run.filter(op => 'request' in op && op.isSentOnce))
  if (new Set(requests.map(op => JSON.stringify(op))).size === requests.length) return []
  const message = `'${name}' would send the same request from this machine once for each of its hosts`
  return [
    createFinding('RB0903', path, message, "add 'once: true', or 'repeatable: true' to its 'http' keys"),
  ]
}
