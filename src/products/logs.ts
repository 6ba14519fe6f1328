// Reads the logs of containers and units on the host that has them. `docker service logs` would hang while a node is down.
import { embedScript } from '../embed/script.ts'

/** A systemd unit, or the containers that a filter of `docker ps` finds. */
export type LogSource = { readonly unit: string } | { readonly filter: string }

export interface LogLine {
  /** The time in UTC as RFC 3339, with all digits that the host gives. */
  readonly at: string
  /** The task, container or unit. */
  readonly source: string
  readonly text: string
}

export const LOGS_SCRIPT_NAME = 'runbook-logs'

const SCRIPT = embedScript('products/logs.sh')

/** @param since the start time in Unix seconds. A negative value is relative to the host's clock: -60 means a minute ago. */
export function buildLogsCommand(source: LogSource, since: number, mostLines: number) {
  const [unit, filter] = 'unit' in source ? [source.unit, ''] : ['', source.filter]
  const args = [String(since), String(mostLines), unit, filter]
  return { argv: ['sh', '-c', SCRIPT, LOGS_SCRIPT_NAME, ...args], env: {} }
}

/**
 * When a command's output is too long, runbook drops its middle. The lines before and after that gap may be cut inside a secret,
 * and half a secret would not be masked. This pattern matches the gap with both lines, so that they can be removed.
 */
const GAP_WITH_CUT_LINES = /.*\n\[runbook: \d+ bytes left out\]\n.*\n?/
const SOURCE_TIME_AND_TEXT = /^(\S+) (?:(\d{4}-\d\d-\d\dT[\d:.]+)(?:Z|\+00:?00) ?)?(.*)$/s

const shortenSwarmIds = (name: string): string => name.replaceAll(/(\.[a-z\d]{12})[a-z\d]{13}\b/g, '$1')

/**
 * Parses the output of `buildLogsCommand`. A line without a timestamp continues the previous line of the same source. If it
 * follows no such line, it goes into `problems`, since it is typically an error message from Docker.
 */
export function parseLogs(stdout: string) {
  const intactOutput = stdout.replace(GAP_WITH_CUT_LINES, '')
  const wasTruncated = intactOutput !== stdout
  const [now = '', ...rows] = intactOutput.split('\n').filter(Boolean)
  const lines: LogLine[] = []
  const problems = wasTruncated ? ['the logs are longer than 4 MiB, so their middle is left out'] : []
  for (const row of rows) {
    const [, fullSource = '', time, text = ''] = SOURCE_TIME_AND_TEXT.exec(row) ?? []
    const source = shortenSwarmIds(fullSource)
    const previous = lines.at(-1)
    const timeOfContinuedLine = previous?.source === source ? previous.at : undefined
    const at = time ? `${time}Z` : timeOfContinuedLine
    if (at) lines.push({ at, source, text })
    else problems.push(`${source}: ${text}`)
  }
  return { nowSeconds: Number(now), lines, problems }
}
